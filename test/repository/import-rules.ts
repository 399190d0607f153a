/**
 * The import rules. Decision logic must be easy to read and simulate, so `core` imports only itself, and `node` uses ports but
 * not their adapters. Nest is confined to a removable outer layer, and no library imports an application.
 */
import path from 'node:path';
import ts from 'typescript';
import { readSource, type SourceFile } from './source-tree.js';

interface Import {
  readonly specifier: string;
  readonly typeOnly: boolean;
  /** The imported names as they are exported, or null if the whole module is imported. */
  readonly names: readonly string[] | null;
}

/** The folders of libs/, lowest first. A library may use only the libraries before it. */
export const LIBRARIES: readonly string[] = [
  'contracts',
  'platform',
  'history',
  'wire',
  'circuit',
  'cache',
  'client',
  'store',
  'services',
  'engines',
  'observability',
  'cluster',
  'nest',
  'films',
  'data-tools',
  'local-cluster',
  'published',
];

/** Which modules each module may use, by their names in `@app/NAME`. Apps may use all of them, and nothing may use an app. */
const MODULES: Readonly<Record<string, readonly string[]>> = {
  'admin-api': [
    'cache',
    'certificates',
    'contracts',
    'environment',
    'http',
    'metrics',
    'runtime',
    'settings',
    'store',
    'time',
    'wire',
  ],
  backup: [
    'admin-api',
    'cluster-admin',
    'cluster-agent',
    'contracts',
    'environment',
    'files',
    'list-store',
    'metrics',
    'privacy',
    'retention',
    'runtime',
    'store',
    'store-client',
    'terminal',
    'time',
    'wire',
  ],
  cache: ['caller-context', 'circuit', 'contracts', 'time', 'wire'],
  'caller-context': ['time'],
  'cassandra-driver': ['cassandra-store'],
  'cassandra-store': ['cache', 'caller-context', 'contracts', 'list-store', 'time'],
  certificates: ['contracts', 'files', 'terminal'],
  circuit: ['caller-context', 'contracts', 'http', 'time'],
  client: [],
  'cluster-agent': ['admin-api', 'certificates', 'contracts', 'environment', 'files', 'runtime', 'terminal', 'time'],
  'cluster-admin': [
    'admin-api',
    'cluster-agent',
    'http',
    'files',
    'certificates',
    'contracts',
    'environment',
    'runtime',
    'settings',
    'store',
    'terminal',
    'time',
    'wire',
  ],
  'console-server': ['admin-api', 'cluster-admin', 'contracts', 'http', 'store', 'terminal', 'time'],
  contracts: [],
  dns: ['admin-api', 'cluster-admin', 'contracts', 'environment', 'files', 'runtime', 'terminal', 'time'],
  engines: [
    'cache',
    'caller-context',
    'cassandra-driver',
    'cassandra-store',
    'contracts',
    'environment',
    'list-store',
    'migration',
    'privacy',
    'settings',
    'store-client',
    'time',
  ],
  environment: ['contracts', 'files', 'terminal'],
  files: [],
  films: ['caller-context', 'circuit', 'contracts', 'list-store', 'services', 'time'],
  followers: ['circuit', 'contracts', 'list-store', 'paced-scan', 'retention', 'time'],
  history: ['contracts'],
  host: [
    'admin-api',
    'certificates',
    'cluster-agent',
    'contracts',
    'environment',
    'files',
    'http',
    'logging',
    'runtime',
    'terminal',
    'time',
  ],
  http: ['contracts', 'runtime', 'time'],
  import: [
    'cassandra-store',
    'circuit',
    'contracts',
    'engines',
    'environment',
    'files',
    'list-store',
    'migration',
    'migration-control',
    'nest',
    'privacy',
    'retention',
    'runtime',
    'services',
    'settings',
    'terminal',
    'time',
  ],
  'list-store': ['contracts'],
  'local-cluster': [
    'admin-api',
    'backup',
    'cassandra-store',
    'engines',
    'list-store',
    'store-client',
    'certificates',
    'cluster-admin',
    'cluster-agent',
    'console-server',
    'contracts',
    'environment',
    'files',
    'metrics',
    'runtime',
    'store',
    'terminal',
    'time',
  ],
  logging: ['contracts', 'environment', 'time', 'wire'],
  metrics: ['contracts', 'logging', 'runtime', 'time', 'wire'],
  migration: ['circuit', 'contracts', 'list-store', 'paced-scan', 'settings', 'time'],
  'migration-control': [
    'cluster-admin',
    'circuit',
    'contracts',
    'engines',
    'environment',
    'files',
    'list-store',
    'migration',
    'privacy',
    'retention',
    'runtime',
    'settings',
    'store-client',
    'terminal',
    'time',
  ],
  nest: [
    'admin-api',
    'cache',
    'caller-context',
    'circuit',
    'cluster-agent',
    'contracts',
    'engines',
    'environment',
    'files',
    'host',
    'followers',
    'http',
    'list-store',
    'logging',
    'metrics',
    'migration',
    'privacy',
    'retention',
    'runtime',
    'services',
    'settings',
    'store',
    'store-client',
    'terminal',
    'time',
    'tracing',
    'wire',
  ],
  'paced-scan': ['circuit', 'contracts', 'list-store', 'time'],
  privacy: ['circuit', 'contracts', 'list-store', 'paced-scan', 'retention', 'time'],
  retention: ['caller-context', 'circuit', 'contracts', 'list-store', 'paced-scan', 'time'],
  published: [
    'caller-context',
    'circuit',
    'contracts',
    'list-store',
    'runtime',
    'services',
    'store',
    'store-client',
    'time',
    'wire',
  ],
  runtime: ['terminal', 'time'],
  services: ['cache', 'caller-context', 'circuit', 'contracts', 'list-store', 'retention', 'time', 'wire'],
  settings: ['circuit', 'contracts', 'list-store', 'time'],
  store: ['contracts', 'files', 'list-store', 'runtime', 'time', 'wire'],
  'store-client': ['circuit', 'contracts', 'list-store', 'runtime', 'store', 'time', 'wire'],
  terminal: ['time'],
  time: [],
  tracing: ['contracts', 'environment'],
  wire: ['caller-context', 'contracts', 'runtime', 'time'],
};

/**
 * A layer of libs/store/src, with the folders, packages and built-in modules that it may import. From the folders in `typesOf` it
 * may import only types.
 */
interface Layer {
  readonly own: readonly string[];
  readonly typesOf?: readonly string[];
  readonly others: readonly string[];
  readonly builtins: Readonly<Record<string, readonly string[] | null>>;
}
const LAYERS: Readonly<Record<string, Layer>> = {
  core: {
    own: ['core'],
    others: ['@app/contracts'],
    builtins: { 'node:zlib': ['crc32'], 'node:crypto': ['hash'], 'node:buffer': null },
  },
  ports: { own: ['ports'], typesOf: ['core'], others: ['@app/contracts', '@app/time', 'rxjs'], builtins: {} },
  node: { own: ['node', 'core', 'ports'], others: ['@app/contracts', '@app/time', 'rxjs'], builtins: {} },
};
/** The other layers may import everything except the layers named here. */
const ABOVE: Readonly<Record<string, readonly string[]>> = {
  adapters: ['server', 'nest', 'testing'],
  server: ['nest', 'testing'],
  testing: ['nest'],
  nest: ['testing'],
};
/**
 * Values of @app/contracts that these layers may use: errors, ids, levels, limits, tables, list names, positions and the merging of items.
 * They may use all of its types.
 */
const VOCABULARY =
  /^(TriptychError|InvariantViolation|assert|ERRORS|ID_PATTERN|nodeId|zoneId|CONSISTENCY_LEVELS|LEVEL_ALIASES|PATTERNS|STORED_TABLES|SYSTEM_TABLE|USER_TABLES|DECLARED_LIST_TABLES|LIST_NAME_PATTERN|FOLLOWER_PARTS|PART_LEAVES|WRITE_BUDGET|listOfRow|isBuiltInList|isOverflowRow|followedName|fieldsOfValue|withFields|replacesItem|refreshOf|KEEP_DATE|checkUpdate|isJsonField|fractionBetween|POSITION_DIGITS|[A-Z_]+_(?:MAX|MS))$/;

/** Maps each alias in tsconfig.json, such as `@app/store`, to its entry file. */
const ALIASES: Readonly<Record<string, string>> = Object.fromEntries(
  Object.entries(
    (JSON.parse(readSource('tsconfig.json').text) as { compilerOptions: { paths: Record<string, string[]> } }).compilerOptions
      .paths,
  ).map(([face, [index = '']]) => [face, index.replace('./', '')]),
);

export const ENTRY_POINTS = Object.fromEntries(Object.entries(ALIASES).filter(([alias]) => !alias.endsWith('*')));

/** The modules of libs/nest are imported by file, because an index would load Nest into the libraries that do not need it. */
export function aliasedFile(specifier: string): string | undefined {
  const [, prefix, rest] = /^(@app\/[^/]+\/)?(.*)/.exec(specifier)!;
  return ENTRY_POINTS[specifier] ?? ALIASES[`${prefix}*`]?.replace('*', rest!);
}

/**
 * The only modules that may use libs/films: the importers, the launcher of the film example, and the released entry points. Every
 * other module of a library is the platform.
 */
const FILM_USERS = ['libs/data-tools/import', 'libs/local-cluster', 'libs/published'];

/** Specs, their helpers, and benchmarks. They may import anything, and no production code may import them. */
const TEST_FILE = /[.-](spec|bench)\.ts$|-contract\.ts$|\/testing\/|^(test|bench)\//;

/** Packages that only some files and tests may import, so that each can be replaced in one place. */
const CONFINED: readonly (readonly [packages: RegExp, to: RegExp])[] = [
  [/^(vitest|fast-check|supertest|@nestjs\/testing)$/, TEST_FILE],
  [/^@nestjs\//, /^(apps|examples)\/|\/nest\//],
  [/^(fastify|@fastify\/.*)$/, /^apps\/|^libs\/(nest|platform\/http|cluster\/admin-api|local-cluster\/console-server)\//],
  [/^opossum$/, /^libs\/circuit\/src\/opossum-circuit\.ts$/],
  [/^@opentelemetry\//, /^libs\/observability\/tracing\/opentelemetry\//],
  [/^@(aws-sdk|smithy)\//, /^libs\/(data-tools\/backup\/storage\/s3|cluster\/dns\/route53\/sdk)\//],
  [/^@exodus\/bytes\//, /^libs\/(platform\/files\/decode-text|data-tools\/import\/sources\/text-file)\.ts$/],
  [/^@peculiar\//, /^libs\/cluster\/certificates\/authority\.ts$/],
  [/^undici$/, /^libs\/services\/src\/transports\/adapters\//],
  [/^jose$/, /^libs\/nest\/src\/access\/|^libs\/local-cluster\/src\/access\/local-issuer\.ts$|^examples\/book-shop\//],
  [/^cassandra-driver$/, /^libs\/engines\/cassandra-driver\//],
  [/^lmdb$/, /^libs\/store\/src\/adapters\//],
  [/^msgpackr$/, /^libs\/wire\/|^apps\//],
];

/**
 * What a walk over the table needs, and the files of libs/store/src that may import it besides those of node/walk. All others use
 * `TableWalker`. The scrubber must distrust the token index and see stray keys, and `row-tree.ts` reads a leaf in one step. The code of
 * backups reads copies of the table, `node-parts.ts` only asks whether a table has a row, and `follower-lags.ts` lists a few system rows.
 */
const WALKING: readonly (readonly [names: RegExp, to: RegExp])[] = [
  [/^(ROWS_START|tokenRange)$/, /^node\/repair\/scrubber\.ts$/],
  [/^rowOfTokenIndexKey$/, /^node\/(repair\/scrubber\.ts$|backup\/)/],
  [/^rowOfRecordKey$/, /^node\/(repair\/(scrubber|stream-page)\.ts$|backup\/)|^adapters\/(merge-chains|row-replay)\.ts$/],
  [/^(KeyCursor|tokenCursor)$/, /^node\/repair\/row-tree\.ts$/],
  [/^rowsIn$/, /^node\/(node-parts\.ts$|backup\/)|^adapters\/(restored-rows|stopped-node)\.ts$|^server\/follower-lags\.ts$/],
];

/** The device client may import neither packages nor Node modules, and its core must be simulatable. */
const CLIENT = 'libs/client/src/';

export const isTest = (at: string) => TEST_FILE.test(at);
/** Returns the module or app of a path, such as `libs/store`, `libs/platform/time`, `apps/gateway` or `test`. */
const packageOf = (at: string) => /^libs\/[^/]+\/(?!src\/)[^/]+(?=\/)|^(libs|apps)\/[^/]+|^[^/]+/.exec(at)?.[0] ?? at;
const storeLayerOf = (at: string) => /^libs\/store\/src\/(\w+)\//.exec(at)?.[1] ?? null;
const moduleOf = (specifier: string) => specifier.split('/')[1] ?? '';
const levelOf = (at: string) => LIBRARIES.indexOf(at.split('/')[1] ?? '');

/** Returns one line for each import of `file` that breaks a rule. */
export function forbiddenImports(file: SourceFile): string[] {
  return importsOf(file).flatMap((imported) => {
    const fault = faultOf(file.path, imported);
    return fault === null ? [] : [`${file.path}: ${imported.specifier}: ${fault}`];
  });
}

function faultOf(from: string, imported: Import): string | null {
  const { specifier } = imported;
  const home = packageOf(from);
  const confined = CONFINED.find(([packages]) => packages.test(specifier));
  if (confined && !confined[1].test(from) && !isTest(from)) return 'only a few files may import this package';

  if (isSecondWalker(from, imported)) return 'walk the table with TableWalker';

  const target = specifier.startsWith('.') ? path.posix.join(path.posix.dirname(from), specifier) : null;
  if (target !== null && target !== 'package.json' && packageOf(target) !== home) {
    // System tests and benchmarks may import any file, because nothing depends on them.
    if (home === 'test' || home === 'bench') return null;
    // The tests of a library may drive it through the command line.
    if (isTest(from) && /^apps\/cli\//.test(target)) return null;
    // The tests of the Nest modules run them in the built-in gateway.
    if (from.startsWith('libs/nest/') && from.endsWith('spec.ts') && target.startsWith('apps/gateway/')) return null;
    if (packageOf(target).startsWith('apps/')) return 'an app must not be imported';
    const isSupport = packageOf(target) === 'test' || target.includes('/testing/');
    return isTest(from) && isSupport ? null : 'import another package by name, not by path';
  }
  if (target !== null && !isTest(from) && /\/testing\//.test(target)) return 'production code must not import testing/';
  if (from.startsWith(CLIENT) && !isTest(from)) {
    if (target === null) return 'the device client has no dependencies';
    const isAboveCore = from.startsWith(`${CLIENT}core/`) && !target.startsWith(`${CLIENT}core/`) && !imported.typeOnly;
    return isAboveCore ? 'core/ may import only types from the files above it' : null;
  }

  if (specifier.startsWith('@app/')) {
    const file = aliasedFile(specifier);
    if (file === undefined) return 'import a library through one of its entry points';
    if (specifier === '@app/drill' && home !== 'apps/cli') return 'only the command line may import the drill';
    if (['@app/gateway', '@app/favorites-service'].includes(specifier) && home !== 'apps/server')
      return 'only the server may import a gateway or a store node';
    if (/\/testing(\/|$)/.test(specifier) && !isTest(from)) return 'production code must not import testing/';
    if (home.startsWith('libs/') && !isTest(from)) {
      if (file.startsWith('libs/films/')) return FILM_USERS.includes(home) ? null : 'the platform must not import films';
      if (levelOf(file) > levelOf(from)) return `${home} must not use a library above its own`;
      if (!MODULES[path.posix.basename(home)]?.includes(moduleOf(specifier))) return `${home} must not use this module`;
    }
  }
  return isTest(from) && storeLayerOf(from) !== 'testing' ? null : layerFaultOf(from, imported, target);
}

function isSecondWalker(from: string, { specifier, typeOnly, names }: Import): boolean {
  const at = /^libs\/store\/src\/(.*)/.exec(from)?.[1];
  if (at === undefined || at.startsWith('node/walk/') || typeOnly || isTest(from)) return false;
  if (names === null) return /\/(row-keys|token-index|key-cursor|token-cursor|rows-in)\.js$/.test(specifier);
  return WALKING.some(([taken, to]) => names.some((name) => taken.test(name)) && !to.test(at));
}

function layerFaultOf(from: string, { specifier, typeOnly, names }: Import, target: string | null): string | null {
  const name = storeLayerOf(from);
  if (name === null) return null;
  const targetLayer = target === null ? null : storeLayerOf(target);
  const layer = LAYERS[name];
  if (layer === undefined) {
    return targetLayer !== null && ABOVE[name]?.includes(targetLayer) ? `${name}/ must not import ${targetLayer}/` : null;
  }
  if (target !== null) {
    if (targetLayer !== null && layer.own.includes(targetLayer)) return null;
    if (targetLayer !== null && typeOnly && layer.typesOf?.includes(targetLayer)) return null;
    return `${name}/ must not import ${targetLayer === null ? 'the files above it' : `${targetLayer}/`}`;
  }
  if (specifier in layer.builtins) {
    const allowed = layer.builtins[specifier] ?? null;
    return allowed === null || names?.every((taken) => allowed.includes(taken))
      ? null
      : `${name}/ may import only ${allowed.join(', ')}`;
  }
  if (!layer.others.includes(specifier)) return `${name}/ must not import this package`;
  const vocabulary = specifier !== '@app/contracts' || typeOnly || (names?.every((taken) => VOCABULARY.test(taken)) ?? false);
  return vocabulary ? null : `${name}/ may import only its errors, ids, limits and types`;
}

/**
 * Returns the files of one import cycle, with the first repeated at the end, or null. Type imports count too: they are harmless
 * at run time, but files that need each other's types cannot be read or moved separately.
 */
export function importCycle(files: readonly SourceFile[]): string[] | null {
  const targets = new Map(
    files.map((file) => [file.path, importsOf(file).map(({ specifier }) => targetOf(file.path, specifier))]),
  );
  const done = new Set<string>();
  const cycleFrom = (at: string, path: readonly string[]): string[] | null => {
    if (path.includes(at)) return [...path.slice(path.indexOf(at)), at];
    if (done.has(at)) return null;
    for (const target of targets.get(at) ?? []) {
      const cycle = cycleFrom(target, [...path, at]);
      if (cycle !== null) return cycle;
    }
    done.add(at);
    return null;
  };
  for (const { path: at } of files) {
    const cycle = cycleFrom(at, []);
    if (cycle !== null) return cycle;
  }
  return null;
}

/** Returns the path of the imported file, or the package name. */
const targetOf = (from: string, specifier: string): string =>
  specifier.startsWith('.')
    ? path.posix.join(path.posix.dirname(from), specifier).replace(/\.js$/, '.ts')
    : (aliasedFile(specifier) ?? specifier);

/** Parsing all files takes seconds, and several rules need it. */
const parsedImports = new WeakMap<SourceFile, readonly Import[]>();

/** Returns all imports and re-exports, including dynamic ones. Type names in a mixed import are omitted. */
export function importsOf(file: SourceFile): readonly Import[] {
  const known = parsedImports.get(file);
  if (known !== undefined) return known;
  const found: Import[] = [];
  parsedImports.set(file, found);
  const visit = (node: ts.Node): void => {
    if (ts.isImportDeclaration(node) && ts.isStringLiteral(node.moduleSpecifier)) {
      found.push(importOf(node.moduleSpecifier.text, node.importClause));
    } else if (ts.isExportDeclaration(node) && node.moduleSpecifier && ts.isStringLiteral(node.moduleSpecifier)) {
      const named = node.exportClause && ts.isNamedExports(node.exportClause) ? node.exportClause.elements : null;
      found.push(taken(node.moduleSpecifier.text, node.isTypeOnly, named));
    } else if (ts.isCallExpression(node) && node.expression.kind === ts.SyntaxKind.ImportKeyword) {
      const [argument] = node.arguments;
      found.push({
        specifier: argument && ts.isStringLiteral(argument) ? argument.text : '(computed)',
        typeOnly: false,
        names: null,
      });
    } else if (ts.isImportTypeNode(node) && ts.isLiteralTypeNode(node.argument) && ts.isStringLiteral(node.argument.literal)) {
      found.push({ specifier: node.argument.literal.text, typeOnly: true, names: null });
    }
    ts.forEachChild(node, visit);
  };
  visit(parse(file));
  return found;
}

function importOf(specifier: string, clause: ts.ImportClause | undefined): Import {
  if (clause === undefined) return { specifier, typeOnly: false, names: null };
  const bindings = clause.namedBindings;
  const named = clause.name === undefined && bindings && ts.isNamedImports(bindings) ? bindings.elements : null;
  return taken(specifier, clause.phaseModifier === ts.SyntaxKind.TypeKeyword, named);
}

function taken(
  specifier: string,
  typeOnly: boolean,
  elements: readonly (ts.ImportSpecifier | ts.ExportSpecifier)[] | null,
): Import {
  if (typeOnly || elements === null) return { specifier, typeOnly, names: elements === null ? null : elements.map(nameOf) };
  const values = elements.filter((element) => !element.isTypeOnly);
  return { specifier, typeOnly: values.length === 0 && elements.length > 0, names: values.map(nameOf) };
}

const nameOf = (element: ts.ImportSpecifier | ts.ExportSpecifier) => (element.propertyName ?? element.name).text;

export const parse = ({ path: at, text }: SourceFile): ts.SourceFile =>
  ts.createSourceFile(at, text, ts.ScriptTarget.Latest, true, ts.ScriptKind.TS);
