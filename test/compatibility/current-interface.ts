/** Describes the public interface of this checkout, in the form in which test/compatibility/releases records it. */
import { openApiRoute, TOKEN_CALLER } from '@app/admin-api';
import { plainOutput } from '@app/terminal';
import ts from 'typescript';
import { programOf } from '../../apps/cli/src/program.js';
import { testGateway } from '../../apps/gateway/src/testing/test-gateway.js';
import { SIZE_OPTIONS } from '../../bench/bench-size.js';
import manifest from '../../package.json' with { type: 'json' };
import { LIBRARY_SOURCES } from '../../scripts/library-sources.mjs';
import { ADMIN_ROUTES } from '../repository/reference/admin-routes.js';
import { configurationPage, PROGRAMS } from '../repository/reference/configuration-page.js';
import { readEntryPoint } from '../repository/exported-names.js';
import { parse } from '../repository/import-rules.js';
import { readSource, type SourceFile, typescriptFiles } from '../repository/source-tree.js';
import { type CommandShapes, commandShapes } from './command-shapes.js';
import { type RouteShape, routeShapes } from './route-shapes.js';

export interface CurrentInterface {
  /** One line for each variable, runtime setting, admin call, and flag of an npm script. Sorted. */
  readonly names: readonly string[];
  /** One line for each entry point of the package, and one for each of its exports, such as `./store type Item`. */
  readonly exports: readonly string[];
  readonly routes: Readonly<Record<string, RouteShape>>;
  /** By role and route, such as `store GET /admin/members`. */
  readonly adminRoutes: Readonly<Record<string, RouteShape>>;
  readonly commands: CommandShapes;
}

export async function currentInterface(): Promise<CurrentInterface> {
  const gateway = await testGateway();
  const routes = routeShapes((await gateway.ask('GET', '/docs/json')).body);
  await gateway.close();
  const adminRoutes = Object.entries(ADMIN_ROUTES).flatMap(([role, served]) =>
    Object.entries(routeShapes(openApiRoute(() => served).handle(undefined, {}, TOKEN_CALLER))).map(
      ([route, shape]) => [`${role} ${route}`, shape] as const,
    ),
  );
  return {
    names: names(),
    exports: packageExports(),
    routes,
    adminRoutes: Object.fromEntries(adminRoutes),
    commands: commandShapes(programOf({ environment: {}, output: plainOutput(() => {}), build: 'dist', exitCode: 0 })),
  };
}

function names(): string[] {
  const sources = typescriptFiles('apps', 'libs', 'bench', 'test/simulation/store').filter(
    (file) => !/spec\.ts$|\/testing\//.test(file.path),
  );
  const settings = configurationPage().split('\n## Runtime settings')[1]!;
  const lines = [
    ...variablesAndFlagsIn(sources),
    // A mention in the source does not prove that a program still reads the variable, but an entry in its schema does.
    ...Object.entries(PROGRAMS).flatMap(([program, schema]) =>
      Object.keys(schema).map((name) => `variable ${name} of ${program}`),
    ),
    ...[...settings.matchAll(/^\| `([^`]+)`/gm)].map(([, name]) => `setting ${name}`),
    ...SIZE_OPTIONS.map((flag) => `flag npm run bench ${flag}`),
    ...Object.values(ADMIN_ROUTES).flatMap((routes) => routes.map(({ method, path }) => `admin ${method} /admin/${path}`)),
  ];
  return [...new Set(lines)].sort();
}

function packageExports(): string[] {
  return Object.keys(manifest.exports).flatMap((entry) => {
    const source = (LIBRARY_SOURCES as Readonly<Record<string, string>>)[entry.slice('./'.length)];
    const exported = source === undefined ? [] : readEntryPoint(readSource(source), readSource).names;
    return [entry, ...exported.map((name) => `${entry} ${name}`)];
  });
}

/** The npm script that a file's flags belong to, by the file's folder. */
const SCRIPTS: Readonly<Record<string, string>> = { 'bench/': 'npm run bench', 'test/simulation/store/': 'npm run sim' };

/** Returns one line for each environment variable that the files name, and for each flag of an npm script. */
export function variablesAndFlagsIn(files: readonly SourceFile[]): string[] {
  const lines: string[] = [];
  for (const file of files.filter(({ text }) => /TRIPTYCH_|parseArgs/.test(text))) {
    const script = Object.entries(SCRIPTS).find(([folder]) => file.path.startsWith(folder))?.[1];
    const visit = (node: ts.Node): void => {
      const text = mayNameVariable(node) ? node.text : '';
      if (/^TRIPTYCH_[A-Z0-9_]*[A-Z0-9]$/.test(text)) lines.push(`variable ${text}`);
      if (script !== undefined && ts.isObjectLiteralExpression(node))
        lines.push(...flagsOf(node).map((flag) => `flag ${script} --${flag}`));
      ts.forEachChild(node, visit);
    };
    visit(parse(file));
  }
  return lines;
}

/** Accepts keys and strings, but not constants such as the injection token `TRIPTYCH_OPTIONS`. */
function mayNameVariable(node: ts.Node): node is ts.Identifier | ts.StringLiteral {
  const { parent } = node;
  if (!ts.isIdentifier(node)) return ts.isStringLiteral(node);
  return (
    ts.isBindingElement(parent) ||
    ((ts.isPropertyAccessExpression(parent) || ts.isPropertyAssignment(parent)) && parent.name === node)
  );
}

const property = (object: ts.ObjectLiteralExpression, name: string): ts.Expression | undefined =>
  object.properties.filter(ts.isPropertyAssignment).find((each) => each.name.getText().replaceAll("'", '') === name)?.initializer;

/** Keys of `options` in the argument of `parseArgs`. */
function flagsOf(node: ts.ObjectLiteralExpression): string[] {
  const isArgument = ts.isCallExpression(node.parent) && node.parent.expression.getText() === 'parseArgs';
  const options = isArgument ? property(node, 'options') : undefined;
  if (options === undefined || !ts.isObjectLiteralExpression(options)) return [];
  return options.properties.flatMap(({ name }) => (name === undefined ? [] : [name.getText().replaceAll("'", '')]));
}

/**
 * Lists the flags in command lines of `triptych`, in the form of `CurrentInterface.names`.
 * @param commandLines one per line; apps/cli/src/aliases.spec.ts checks that each still parses
 */
export function flagsIn(commandLines: string): string[] {
  return commandLines.split('\n').flatMap((line) => {
    const [command] = line.split(' ');
    return (line.match(/--[a-z-]+/g) ?? []).map((flag) => `flag npm ${command === 'start' ? 'start' : `run ${command}`} ${flag}`);
  });
}
