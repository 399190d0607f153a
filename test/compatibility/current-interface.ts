/** Lists the names in the manual of this checkout, in the form in which test/compatibility/releases records them. */
import { openApiRoute, TOKEN_CALLER } from '@app/admin-api';
import { plainOutput } from '@app/terminal';
import { programOf } from '../../apps/cli/src/program.js';
import { testGateway } from '../../apps/gateway/src/testing/test-gateway.js';
import manifest from '../../package.json' with { type: 'json' };
import { LIBRARY_SOURCES } from '../../scripts/library-sources.mjs';
import { ADMIN_ROUTES } from '../repository/reference/admin-routes.js';
import { configurationPage, PROGRAMS } from '../repository/reference/configuration-page.js';
import { readEntryPoint } from '../repository/exported-names.js';
import { filesBelow, readSource } from '../repository/source-tree.js';
import { type CommandShapes, commandShapes } from './command-shapes.js';
import { type RouteShape, routeShapes } from './route-shapes.js';
import { inlined } from '../support/inlined-description.js';

export interface CurrentInterface {
  /** One line for each variable and runtime setting. Sorted. */
  readonly settings: readonly string[];
  /** One line for each entry point of the package, and one for each of its exports, such as `./store type Item`. */
  readonly exports: readonly string[];
  readonly routes: Readonly<Record<string, RouteShape>>;
  /** By role and route, such as `store GET /admin/members`. */
  readonly adminRoutes: Readonly<Record<string, RouteShape>>;
  readonly commands: CommandShapes;
}

export async function currentInterface(): Promise<CurrentInterface> {
  const gateway = await testGateway();
  const routes = routeShapes(inlined((await gateway.ask('GET', '/docs/json')).body));
  await gateway.close();
  const adminRoutes = Object.entries(ADMIN_ROUTES).flatMap(([role, served]) =>
    Object.entries(routeShapes(openApiRoute(() => served).handle(undefined, {}, TOKEN_CALLER))).map(
      ([route, shape]) => [`${role} ${route}`, shape] as const,
    ),
  );
  return {
    settings: settings(),
    exports: packageExports(),
    routes,
    adminRoutes: Object.fromEntries(adminRoutes),
    commands: commandShapes(programOf({ environment: {}, output: plainOutput(() => {}), build: 'dist', exitCode: 0 })),
  };
}

function settings(): string[] {
  const pages = filesBelow('docs').filter((at) => at.endsWith('.md'));
  const runtime = configurationPage().split('\n## Runtime settings')[1]!;
  const lines = [
    // packaged-docs.spec.ts checks that the programs have each variable that a page names.
    ...pages.flatMap((at) =>
      [...readSource(at).text.matchAll(/`(TRIPTYCH_\w*[A-Z\d])[`=]/g)].map(([, name]) => `variable ${name}`),
    ),
    ...Object.entries(PROGRAMS).flatMap(([program, schema]) =>
      Object.keys(schema).map((name) => `variable ${name} of ${program}`),
    ),
    ...[...runtime.matchAll(/^\| `([^`]+)`/gm)].map(([, name]) => `setting ${name}`),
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
