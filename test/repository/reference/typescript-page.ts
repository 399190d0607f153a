/** Renders docs/reference/typescript.md: each export of the package with the first sentence of its doc comment, and its members. */
import path from 'node:path';
import ts from 'typescript';
import manifest from '../../../package.json' with { type: 'json' };
import { LIBRARY_SOURCES } from '../../../scripts/library-sources.mjs';
import { anchorOf } from '../doc-links.js';
import { readSource, ROOT } from '../source-tree.js';
import { row } from './openapi-schemas.js';
import { detailsOf } from './typescript-members.js';

type EntryPoint = keyof typeof LIBRARY_SOURCES;

const PURPOSES: Readonly<Record<EntryPoint, string>> = {
  client: 'The [device client](../use/client.md).',
  'client/offline': 'The device client with an [offline queue](../use/offline.md).',
  nest: 'The Nest modules and decorators for [your gateway](../extend/gateway.md) or an [existing application](../extend/nest-applications.md).',
  'nest/microservices': 'Hosts a [remote service](../extend/remote-services.md) as a Nest microservice.',
  'nest/testing': '[Tests](../extend/testing.md) of Nest modules without a cluster.',
  gateway: '[Endpoints](../extend/endpoints.md) that a gateway loads from files.',
  'gateway/testing': '[Tests](../extend/testing.md) of endpoints in virtual time.',
  services: 'Hosts or calls a [remote service](../extend/remote-services.md) without Nest.',
  circuit: '[Circuit breakers](../extend/circuits.md) and related operators for Observables.',
  cache: 'The [zone-aware cache](../extend/cache.md) over memcached.',
  store: 'Embeds a store node, or connects to store nodes, as a [library](../extend/libraries.md).',
};

const INTRODUCTION = `# TypeScript exports

<!-- Generated from the doc comments by \`npm run docs\`. Do not edit. -->

This page lists what each entry point of \`${manifest.name}\` exports, followed by the [signatures and members](#signatures-and-members).
Your editor and the documentation site also show the complete comments.
`;

export function typescriptPage(): string {
  const entryPoints = Object.keys(PURPOSES) as EntryPoint[];
  const program = programOf(Object.values(LIBRARY_SOURCES));
  const checker = program.getTypeChecker();
  const details = new Map<ts.Symbol, string>();
  const sections = entryPoints.map((name) => {
    const module = checker.getSymbolAtLocation(program.getSourceFile(path.join(ROOT, LIBRARY_SOURCES[name]))!)!;
    const exported = checker.getExportsOfModule(module).map((symbol) => exportOf(symbol, checker));
    const rows = exported
      .toSorted((a, b) => Number(a.kind === 'type') - Number(b.kind === 'type') || a.name.localeCompare(b.name, 'en'))
      .map((one) => row(`\`${one.name}\``, one.kind, one.summary));
    for (const { name: title, symbol, summary } of exported) {
      const text = details.has(symbol) || summary.startsWith('Deprecated') ? '' : detailsOf(title, symbol, checker);
      if (text) details.set(symbol, `### \`${title}\` (${name})\n\n${text}\n`);
    }
    const introduction = `${PURPOSES[name]} Import from \`${manifest.name}/${name}\`.`;
    return [`## \`${name}\``, '', introduction, '', '| Export | Kind | Description |', '|---|---|---|', ...rows, ''].join('\n');
  });
  const overview = entryPoints.map((name) => row(`[\`${name}\`](#${anchorOf(name)})`, PURPOSES[name]));
  sections.push('## Signatures and members\n', ...[...details.values()].toSorted((a, b) => a.localeCompare(b, 'en')));
  return [INTRODUCTION, '| Entry point | Purpose |', '|---|---|', ...overview, '', ...sections].join('\n');
}

/** Reads only the repository's own files and utility types such as `Pick`, because loading the packages' types takes seconds. */
export function programOf(sources: readonly string[]): ts.Program {
  const { compilerOptions } = JSON.parse(readSource('tsconfig.json').text);
  const options = {
    ...ts.convertCompilerOptionsFromJson(compilerOptions, ROOT).options,
    pathsBasePath: ROOT,
    lib: ['lib.es5.d.ts'],
    types: [],
  };
  const host = ts.createCompilerHost(options);
  const fileExists = (file: string): boolean => !path.relative(ROOT, file).includes('node_modules') && host.fileExists(file);
  return ts.createProgram(
    sources.map((source) => path.join(ROOT, source)),
    options,
    { ...host, fileExists },
  );
}

function exportOf(
  exported: ts.Symbol,
  checker: ts.TypeChecker,
): { name: string; kind: string; summary: string; symbol: ts.Symbol } {
  const symbol = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
  const deprecated = [exported, symbol].flatMap((one) => one.getJsDocTags(checker)).find(({ name }) => name === 'deprecated');
  const comment = ts.displayPartsToString(deprecated?.text ?? symbol.getDocumentationComment(checker));
  // A comment that begins with a list has no first sentence.
  const text = comment.startsWith('- ') ? '' : comment || commentOfFile(symbol);
  const sentence = text.replace(/\s+/g, ' ').split(/(?<=\.) (?=[A-Z`-])/)[0]!;
  return { symbol, name: exported.name, kind: kindOf(symbol), summary: deprecated ? `Deprecated: ${sentence}` : sentence };
}

/** The comment at the top of a file describes the export that the file is named after. */
function commentOfFile({ name, declarations }: ts.Symbol): string {
  const { fileName, text } = declarations![0]!.getSourceFile();
  if (path.basename(fileName, '.ts').replace(/[-.]/g, '') !== name.toLowerCase()) return '';
  return (/^\/\*\*([^]*?)\*\//.exec(text)?.[1] ?? '').replace(/^ \*/gm, '').trim();
}

function kindOf({ flags, valueDeclaration: value }: ts.Symbol): string {
  if (flags & ts.SymbolFlags.Class) return 'class';
  if (value === undefined) return 'type';
  const isArrow = ts.isVariableDeclaration(value) && value.initializer !== undefined && ts.isArrowFunction(value.initializer);
  return flags & ts.SymbolFlags.Function || isArrow ? 'function' : 'constant';
}
