/** The docs ship in the package, so everything that they link to or name must be in the package too. */
import { plainOutput } from '@app/terminal';
import { describe, expect, it } from 'vitest';
import { programOf } from '../../apps/cli/src/program.js';
import { LIBRARY_SOURCES } from '../../scripts/library-sources.mjs';
import { brokenLinks } from './doc-links.js';
import { unknownCommands, unknownImports, unknownNames } from './doc-names.js';
import { readEntryPoint } from './exported-names.js';
import { filesBelow, readSource, typescriptFiles } from './source-tree.js';

const manifest = JSON.parse(readSource('package.json').text);
const included = [...manifest.files, 'README.md', 'LICENSE', 'package.json'];
const packaged = filesBelow().filter((at) => included.some((entry) => at === entry || at.startsWith(`${entry}/`)));
const pages = packaged.filter((at) => at.endsWith('.md')).map(readSource);
/** The internals are for readers who have a clone. The two references name OpenAPI schemas, and types that exports refer to. */
const forUsers = pages.filter(({ path }) => !/^docs\/(internals\/|reference\/(rest-api|typescript)\.md)/.test(path));

const libraries = new Map(
  Object.entries(LIBRARY_SOURCES).map(([name, source]) => {
    const { names } = readEntryPoint(readSource(source), readSource);
    return [`${manifest.name}/${name}`, names.map((one) => one.replace('type ', ''))];
  }),
);
const sources = [
  ...typescriptFiles('apps', 'libs').filter(({ path }) => !path.endsWith('spec.ts')),
  ...packaged.filter((at) => /^(scripts|deploy|monitoring)\//.test(at)).map(readSource),
];
const check = {
  links: (page: (typeof pages)[0]) => brokenLinks(page, packaged, (at) => readSource(at).text),
  imports: (page: (typeof pages)[0]) => unknownImports(page, manifest.name, libraries),
  names: unknownNames(sources, [...libraries.values()].flat()),
  commands: unknownCommands(programOf({ environment: {}, output: plainOutput(() => {}), build: 'dist', exitCode: 0 })),
};

describe('the packaged docs', () => {
  it('link only to files and headings in the package', () => {
    expect(pages.length).toBeGreaterThan(25);
    expect(pages.flatMap(check.links)).toEqual([]);
  });

  it('import only what the package exports', () => expect(pages.flatMap(check.imports)).toEqual([]));

  it('name only code and variables that a user of the package has', () => expect(forUsers.flatMap(check.names)).toEqual([]));

  it('use only current commands and flags', () => {
    expect(pages.filter(({ path }) => path !== 'CHANGELOG.md').flatMap(check.commands)).toEqual([]);
  });
});

it.each([
  ['links', '[a](../apps/cli/src/main.ts) [b](../README.md)', ['../apps/cli/src/main.ts']],
  ['imports', "import { type Film, nothing } from '@triptych-queue/triptych/gateway';", ['nothing']],
  [
    'names',
    '`GuardedCircuit` `noSuchName()` `TRIPTYCH_NOTHING` `defineEndpoint`',
    ['GuardedCircuit', 'noSuchName', 'TRIPTYCH_NOTHING'],
  ],
  ['commands', '`triptych cluster status` `triptych members add a --key k` `triptych status --json`', ['cluster', '--key']],
] as const)('the check of %s reports what the package lacks', (kind, text, lacking) => {
  expect(check[kind]({ path: 'docs/page.md', text })).toEqual(lacking.map((name) => expect.stringContaining(name)));
});
