import { type AdminRoute, faultRoutes, isForOperators, keysRoute, loopDelayRoute, openApiRoute } from '@app/admin-api';
import { storeAgentRoutes } from '@app/cluster-agent';
import { expect, it } from 'vitest';
import { adminState as storeState } from '../../apps/favorites-service/src/admin/admin-state.js';
import { markRoutes } from '../../apps/favorites-service/src/admin/mark-route.js';
import { memberRoutes } from '../../apps/favorites-service/src/admin/member-routes.js';
import { possibleLossRoute } from '../../apps/favorites-service/src/admin/possible-loss-route.js';
import { regionRoutes } from '../../apps/favorites-service/src/admin/region-routes.js';
import { rowRoutes } from '../../apps/favorites-service/src/admin/row-route.js';
import { restoreRoutes } from '../../apps/favorites-service/src/backup/restore-routes.js';
import { scheduleRoutes } from '../../apps/favorites-service/src/backup/schedule-routes.js';
import { adminState as gatewayState } from '../../apps/gateway/src/admin/admin-state.js';
import { servicesState } from '../../apps/gateway/src/admin/services-state.js';
import { catalogRoutes } from '../../apps/gateway/src/admin/catalog-routes.js';
import { settingsRoutes } from '../../apps/gateway/src/admin/settings-routes.js';
import { typescriptFiles } from '../repository/source-tree.js';
import { adminApiPage } from './admin-api-page.js';

type RouteFactory = (...dependencies: never[]) => AdminRoute | AdminRoute[];

const GATEWAY = [gatewayState, servicesState, settingsRoutes, catalogRoutes, keysRoute, loopDelayRoute, faultRoutes];
const STORE = [
  storeState,
  memberRoutes,
  regionRoutes,
  rowRoutes,
  possibleLossRoute,
  markRoutes,
  scheduleRoutes,
  restoreRoutes,
  keysRoute,
  loopDelayRoute,
  faultRoutes,
];

/** No handler is called, so empty objects can stand in for the dependencies. */
const routesOf = (factories: readonly RouteFactory[]): AdminRoute[] =>
  factories.flatMap((factory) => factory(...Array.from({ length: factory.length }, () => ({}) as never))).filter(isForOperators);

const sources = typescriptFiles('apps', 'libs/cluster/admin-api').filter(({ path }) => !/spec\.ts$|\/testing\//.test(path));
const factoryNames = new Set(
  sources.flatMap(({ text }) => [...text.matchAll(/^export function (\w+)\([^;]*?\): AdminRoute/gm)].map(([, name]) => name!)),
);

it.each([
  ['apps/gateway/', GATEWAY],
  ['apps/favorites-service/', STORE],
])('the reference includes every route that %s serves', (folder, factories) => {
  const { text } = sources.find((file) => file.path.startsWith(folder) && file.text.includes('serveAdmin('))!;
  const served = [...factoryNames].filter((name) => text.includes(`${name}(`));
  expect(factories.map(({ name }) => name).sort()).toEqual(served.sort());
});

it('the admin API reference is up to date (npm run docs)', async () => {
  await expect(
    adminApiPage(routesOf([...GATEWAY, openApiRoute]), routesOf([...STORE, storeAgentRoutes, openApiRoute])),
  ).toMatchFileSnapshot('../../docs/reference/admin-api.md');
});
