export { type AdminListener, listenAdmin } from './admin-listener.js';
export {
  accessOf,
  type AdminHandler,
  adminRoute,
  type AdminRoute,
  authorOf,
  type Caller,
  isAllowed,
  TOKEN_CALLER,
} from './admin-route.js';
export { ADMIN, ADMIN_HOST, type AdminPage, type AdminPorts, adminServer, type AuditedCall } from './admin-server.js';
export type {
  CommonState,
  Current,
  Features,
  GatewayReport,
  GatewayState,
  ReportedMembership,
  StoreNodeState,
  StoreReport,
  WaitingState,
} from './admin-state.js';
export { isForOperators, openApiRoute, templateOf } from './openapi-route.js';
export { faultRoutes, type InjectableFaults, type FaultLog } from './fault-routes.js';
export { type LoopDelay, loopDelayRoute } from './loop-delay.js';
export { applyKeyStage, type KeyList, keysRoute, KeyStage, OTHER_ROTATION, type ProcessKeys } from './key-stages.js';
export {
  adminToken,
  clusterSecrets,
  type ClusterSecret,
  newSecret,
  reloaded,
  reloadedAdminToken,
  secretOf,
  secretsIn,
} from './secret-file.js';
