export {
  ADMIN_HOST,
  type AdminHandler,
  type AdminPage,
  type AdminRoute,
  adminServer,
  ADMIN,
  type AdminPorts,
} from './admin-server.js';
export { faultRoutes, type InjectableFaults, type FaultLog } from './fault-routes.js';
export { type LoopDelay, loopDelayRoute } from './loop-delay.js';
export { adminToken, clusterSecrets, type ClusterSecret } from './secret-file.js';
