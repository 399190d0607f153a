/**
 * Collects the site's Markdown pages in one folder. The pages of docs/ keep their paths. Any other file or folder of the repository
 * that a page links to becomes a page too, so the same links work in the repository and in the site.
 */
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { root } from '../scripts/setup.mjs';
import { drawDiagrams } from './diagrams.mjs';
import { linkExports } from './typescript-pages.mjs';

const { posix } = path;
/** The first two alternatives match code, which stays as it is. */
const LINK_OR_COMMENT = /^ *```[^]*?^ *```|`[^`\n]+`|\]\(([^)\s]+)\)|(<!--[^]*?-->)/gm;
const NOT_SOURCE = /^(node_modules|dist|\.triptych.*)$/;
const LANGUAGES = { '.ts': 'ts', '.js': 'js', '.mjs': 'js', '.json': 'json', '.yml': 'yaml', '.yaml': 'yaml', '.service': 'ini' };

/** Returns the paths of the pages below docs/. */
export const manualPages = () =>
  readdirSync(path.join(root, 'docs'), { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('.md'));

/** Writes all pages and their images to `folder`. */
export async function writePages(folder, typescript) {
  const write = (file, text) => {
    mkdirSync(path.dirname(path.join(folder, file)), { recursive: true });
    writeFileSync(path.join(folder, file), text);
  };
  cpSync(path.join(root, 'docs/images'), path.join(folder, 'images'), { recursive: true });
  for (const { fileName, text } of typescript) write(`reference/typescript/${fileName}`, text);
  // The loop also visits the sources that `relinked` adds.
  const sources = new Set([...manualPages().map((page) => `docs/${page}`), 'CHANGELOG.md']);
  for (const source of sources) {
    const page = placeOf(source);
    let text = relinked(source, markdownOf(source), sources);
    if (page === 'index.md') text = withEntryPoints(text);
    if (page === 'reference/typescript.md') text = linkExports(text, typescript);
    write(page, await drawDiagrams(page, text, write));
  }
}

/** Makes each list item of the form `**[Reader](page):** text` one link, which the style sheet shows as a card. */
const withEntryPoints = (text) =>
  text.replace(
    /^- \*\*\[(.+?)\]\((.+?)\):\*\* (.)(.*)$/gm,
    (_, reader, page, initial, rest) => `- [**${reader}** ${initial.toUpperCase()}${rest}](${page}){:.entry-point:}`,
  );

const isFolder = (source) => statSync(path.join(root, source)).isDirectory();

/** Maps a path in the repository to a path in the site. The site's build would skip a name that starts with a dot. */
function placeOf(source) {
  if (source === 'CHANGELOG.md') return 'changelog.md';
  if (source.startsWith('docs/') && !isFolder(source)) return source.slice('docs/'.length);
  return `files/${source.replaceAll('.', '-')}${isFolder(source) ? '/index' : ''}.md`;
}

function markdownOf(source) {
  if (isFolder(source)) {
    const names = readdirSync(path.join(root, source)).filter((name) => !NOT_SOURCE.test(name));
    return `# \`${source}/\`\n\n${names.map((name) => `- [\`${name}\`](${name})\n`).join('')}`;
  }
  const text = readFileSync(path.join(root, source), 'utf8');
  return source.endsWith('.md')
    ? text
    : `# \`${source}\`\n\n\`\`\`\`${LANGUAGES[path.extname(source)] ?? ''}\n${text.trimEnd()}\n\`\`\`\`\n`;
}

/** Points the links at their places in the site, adds their targets to `sources`, and removes the comments. */
function relinked(source, text, sources) {
  if (!source.endsWith('.md') && !isFolder(source)) return text;
  return text.replace(LINK_OR_COMMENT, (found, link, comment) => {
    if (comment !== undefined) return '';
    if (link === undefined || /^([a-z]+:|#)/.test(link)) return found;
    const [file, anchor] = link.split('#');
    const target = posix.join(isFolder(source) ? source : posix.dirname(source), file).replace(/\/$/, '');
    if (target.startsWith('..') || !existsSync(path.join(root, target))) throw new Error(`${source}: broken link to ${link}`);
    if (!target.startsWith('docs/images/')) sources.add(target);
    return `](./${posix.relative(posix.dirname(placeOf(source)), placeOf(target))}${anchor === undefined ? '' : `#${anchor}`})`;
  });
}
