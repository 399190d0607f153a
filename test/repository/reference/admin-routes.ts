/** Lists the admin routes that operators can call, without starting a process. */
import { type AdminRoute, faultRoutes, isForOperators, keysRoute, loopDelayRoute, openApiRoute } from '@app/admin-api';
import { storeAgentRoutes } from '@app/cluster-agent';
import { adminState as gatewayState } from '@app/nest/admin/admin-state';
import { servicesState } from '@app/nest/admin/services-state';
import { drainRoute } from '@app/nest/admin/drain-route';
import { catalogRoutes } from '../../../apps/gateway/src/films/catalog-routes.js';
import { settingsRoutes } from '@app/nest/admin/settings-routes';
import { adminState as storeState } from '../../../apps/favorites-service/src/admin/admin-state.js';
import { memberRoutes } from '../../../apps/favorites-service/src/admin/member-routes.js';
import { possibleLossRoute } from '../../../apps/favorites-service/src/admin/possible-loss-route.js';
import { regionRoutes } from '../../../apps/favorites-service/src/admin/region-routes.js';
import { rowRoutes } from '../../../apps/favorites-service/src/admin/row-route.js';
import { restoreRoutes } from '../../../apps/favorites-service/src/backup/restore-routes.js';
import { scheduleRoutes } from '../../../apps/favorites-service/src/backup/schedule-routes.js';
import { userDataRoute } from '@app/nest/privacy/delegated-user-data';

type RouteFactory = (...dependencies: never[]) => AdminRoute | AdminRoute[];

export const GATEWAY = [
  gatewayState,
  servicesState,
  settingsRoutes,
  catalogRoutes,
  keysRoute,
  loopDelayRoute,
  drainRoute,
  userDataRoute,
  faultRoutes,
];
export const STORE = [
  storeState,
  memberRoutes,
  regionRoutes,
  rowRoutes,
  possibleLossRoute,
  scheduleRoutes,
  restoreRoutes,
  keysRoute,
  loopDelayRoute,
  faultRoutes,
];

/** No handler is called, so empty objects can stand in for the dependencies. */
const routesOf = (factories: readonly RouteFactory[]): AdminRoute[] =>
  factories.flatMap((factory) => factory(...Array.from({ length: factory.length }, () => ({}) as never))).filter(isForOperators);

export const ADMIN_ROUTES: Readonly<Record<'gateway' | 'store', readonly AdminRoute[]>> = {
  gateway: routesOf([...GATEWAY, openApiRoute]),
  store: routesOf([...STORE, storeAgentRoutes, openApiRoute]),
};
