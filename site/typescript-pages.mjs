/** Generates the full TypeScript reference with TypeDoc: one Markdown page for each entry point of the package. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { Application, ReflectionKind, TSConfigReader } from 'typedoc';
import manifest from '../package.json' with { type: 'json' };
import { LIBRARY_SOURCES } from '../scripts/library-sources.mjs';
import { root } from '../scripts/setup.mjs';

const OPTIONS = {
  plugin: [fileURLToPath(import.meta.resolve('typedoc-plugin-markdown'))],
  logLevel: 'Warn',
  // `npm run typecheck` checks the types faster.
  skipErrorChecking: true,
  excludeExternals: true,
  excludeProtected: true,
  disableSources: true,
  readme: 'none',
  groupOrder: ['Functions', 'Classes', 'Variables', 'Interfaces', 'Type Aliases', '*'],
  router: 'module',
  hidePageHeader: true,
  hidePageTitle: true,
  hideBreadcrumbs: true,
  useCodeBlocks: true,
  useCustomAnchors: true,
  expandParameters: true,
  parametersFormat: 'table',
  interfacePropertiesFormat: 'table',
  classPropertiesFormat: 'table',
  typeAliasPropertiesFormat: 'table',
  typeDeclarationFormat: 'table',
  propertyMembersFormat: 'table',
  tableColumnSettings: { hideInherited: true, hideModifiers: true, hideOverrides: true },
};

const fileNameOf = (entryPoint) => `${entryPoint.replaceAll('/', '-')}.md`;

/**
 * @param {string} scratch a folder for intermediate files
 * @returns {Promise<{ entryPoint: string, fileName: string, text: string }[]>}
 */
export async function typescriptPages(scratch) {
  const entryPoints = Object.keys(LIBRARY_SOURCES);
  const files = Object.values(LIBRARY_SOURCES).map((source) => path.join(root, source));
  const [tsconfig, out] = ['tsconfig.json', 'pages'].map((name) => path.join(scratch, name));
  const compilerOptions = { types: ['node'], incremental: false, tsBuildInfoFile: null };
  mkdirSync(scratch, { recursive: true });
  writeFileSync(tsconfig, JSON.stringify({ extends: path.join(root, 'tsconfig.json'), compilerOptions, include: [], files }));

  const app = await Application.bootstrapWithPlugins({ ...OPTIONS, entryPoints: files, tsconfig, out }, [new TSConfigReader()]);
  const project = await app.convert();
  if (project === undefined) throw new Error('TypeDoc could not read the sources; see its output above');
  for (const module of project.children) {
    const file = project.getSymbolIdFromReflection(module).fileName;
    module.name = path.basename(fileNameOf(entryPoints[files.indexOf(path.normalize(file))]), '.md');
  }
  // An inherited member is described once, in the type that the page links to under "Extends".
  const members = project.getReflectionsByKind(ReflectionKind.SomeMember);
  for (const member of members.filter(({ inheritedFrom }) => inheritedFrom?.reflection)) project.removeReflection(member);
  await app.generateOutputs(project);
  if (app.logger.hasErrors()) throw new Error('TypeDoc failed; see its output above');

  return entryPoints.map((entryPoint) => {
    const fileName = fileNameOf(entryPoint);
    const text = `# \`${manifest.name}/${entryPoint}\`\n\n${simplified(readFileSync(path.join(out, fileName), 'utf8'))}`;
    return { entryPoint, fileName, text };
  });
}

/** Removes HTML, which the site shows as text, and keeps only exports and their members as headings, for the sake of the search. */
function simplified(text) {
  return text
    .replace(/^## References$/m, '## Shared with other entry points')
    .replace(/^### .*\n\nRe-exports (.*)\s*(\*\*\*\s*)?/gm, '- $1\n')
    .replace(/<a id="[^"]*"><\/a> ?|^\*\*\*$/gm, '')
    .replace(/<br ?\/?>/g, ' ')
    .replace(/\[([^\]]*)\]\([\w.-]*#(?:property|constructor)\b[^)]*\)/g, '$1')
    .replace(/^#{4,} ([^{\n]*)$/gm, '**$1**')
    .replace(/^### `abstract` /gm, '### ')
    .replace(/^#{5,} /gm, '#### ')
    .replace(/ \{(#[^}]+)\}$/gm, ' {:$1:}');
}

/** Turns the names in docs/reference/typescript.md into links to `pages`, which are in the folder `typescript` beside it. */
export function linkExports(overview, pages) {
  // The pages replace the overview's own list of members.
  return overview
    .replace(/, followed by the \[signatures.*\)|^## Signatures and members[^]*/gm, '')
    .split(/^(?=## )/m)
    .map((section) => {
      const page = pages.find(({ entryPoint }) => section.startsWith(`## \`${entryPoint}\``));
      return page
        ? section.replace(/^\| `(\w+)` /gm, (_, name) => `| [\`${name}\`](typescript/${targetOf(name, page)}) `)
        : section;
    })
    .join('');
}

/** An export that several entry points share is described on one page, to which the others refer. */
function targetOf(name, { fileName, text }) {
  // TypeDoc escapes an underscore in a heading, but not in a link.
  const escaped = name.replaceAll('_', String.raw`\\?_`);
  const anchor = new RegExp(String.raw`^### (?:~~)?${escaped}(?:\(\))?(?:~~)? \{:(#.+):\}`, 'm').exec(text)?.[1];
  const target = anchor ? fileName + anchor : new RegExp(String.raw`^- \[${escaped}\]\((.+)\)$`, 'm').exec(text)?.[1];
  if (target === undefined) throw new Error(`TypeDoc did not describe ${name} in ${fileName}`);
  return target;
}
