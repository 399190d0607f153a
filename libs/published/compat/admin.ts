/** The exports of `@app/admin` from before it was split. New code should import the libraries below. */
export {
  ADMIN,
  ADMIN_HOST,
  adminServer,
  type AdminPage,
  type AdminPorts,
  type AdminHandler as AdminRoute,
  faultRoutes,
  type FaultLog,
  type InjectableFaults,
  type LoopDelay,
  loopDelayRoute,
  adminToken,
  clusterSecrets,
  type ClusterSecret,
} from '@app/admin-api';
export {
  PROBLEM_JSON,
  problemOf,
  PROBLEMS,
  refusalOf,
  refuse,
  requestInvalid,
  type ErrorLog,
  type Problem,
  type SchemaIssue,
  traceIds,
  type TraceIdOf,
} from '@app/http';
export { saveMemoryWhenIdle } from './idle-memory.js';
