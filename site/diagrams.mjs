/** Draws Mermaid diagrams during the build, so that an invalid one fails the build, and a browser only has to load an image. */
import path from 'node:path';
import mermaid from 'mermaid';

const BLOCK = /^( *)```mermaid\n([^]*?)^\1```$/gm;
const THEMES = { light: 'default', dark: 'dark' };
/** Mermaid's default spacing is too wide for a phone. */
const layoutOf = (source) => ({
  // In a narrow subgraph, the arrows would cross the title.
  flowchart: { nodeSpacing: 20, rankSpacing: 40, wrappingWidth: 220, minNodeWidth: source.includes('subgraph') ? 120 : 60 },
  sequence: { width: 110, height: 40, actorMargin: 20, diagramMarginX: 12, mirrorActors: false },
  themeVariables: { actorLineColor: '#8886' },
});
/** A diagram shrinks to fit a narrow screen, but scrolls instead if its text would become unreadable. */
const SMALLEST_SCALE = 0.6;

/**
 * Replaces each Mermaid block with a light and a dark image. The style sheet shows the image for the current theme.
 * @param {string} page the page's path in the site
 * @param {(file: string, text: string) => void} write writes a file of the site
 */
export async function drawDiagrams(page, text, write) {
  let result = text;
  for (const [index, { 0: block, 1: indent, 2: source, index: offset }] of [...text.matchAll(BLOCK)].entries()) {
    const section = [...text.slice(0, offset).matchAll(/^#+ (.*)$/gm)].at(-1)[1].replace(/[`[\]]/g, '');
    const images = [];
    for (const [name, theme] of Object.entries(THEMES)) {
      const { svg, width, height } = await mermaid
        .render('diagram', source, { config: { ...layoutOf(source), theme } })
        .catch((error) => {
          throw new Error(`${page}: diagram ${index + 1} is invalid: ${error.message}`);
        });
      const file = page.replace(/\.md$/, `-${index + 1}-${name}.svg`);
      write(file, svg);
      const size = `width=${Math.ceil(width)} height=${Math.ceil(height)} style=min-width:${Math.ceil(width * SMALLEST_SCALE)}px`;
      images.push(`![Diagram: ${section}](./${path.posix.basename(file)}){:.diagram-${name} ${size}:}`);
    }
    result = result.replace(block, () => `\n${indent}${images.join('')}\n`);
  }
  return result;
}
