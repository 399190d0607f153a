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
export { loopDelayRoute } from './loop-delay.js';
export { applyKeyStage, type KeyList, keysRoute, KeyStage, OTHER_ROTATION } from './key-stages.js';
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
export { type AdminCall, type AdminEndpoint, callTo } from './admin-endpoint.js';
export { ADMIN_API, forwardedTo, FORWARDING_PATTERN, isForwardedCall } from './route-table.js';
export type {
  BackupRun,
  BackupSchedule,
  NewSchedule,
  RestoreRequest,
  RestoreState,
  ScheduleReport,
} from './messages/backup-messages.js';
export type {
  ApplicationRights,
  AuditEntry,
  AuditNote,
  ClusterDescription,
  CommandCertificate,
  CreatedCredential,
  CreatedInvitation,
  CredentialRequest,
  Departure,
  DescribedCredential,
  Grant,
  InvitationRequest,
  InvitationState,
  IssuedCertificate,
  JoinRequest,
  NamedProcess,
  OperatorRole,
  ProcessAddress,
  ProcessEntry,
  ProcessRole,
  Program,
  RegionKeys,
  Replica,
  StartedProcess,
  UnreachedRegion,
} from './messages/cluster-messages.js';
export type {
  Applicant,
  ClaimReply,
  Enrolled,
  EnrolledReplica,
  RegionKeysReply,
  RegisteredWorkers,
  ReplicaClaim,
  ReplicaPass,
  ReplicaReport,
  ReportReply,
  SavedKeys,
  StateEntries,
  StateEntry,
  SyncReply,
  SyncRequest,
  UserDataRequest,
} from './messages/agent-messages.js';
export type {
  EditedFilm,
  FaultRequest,
  LoopDelay,
  MachineFaultRequest,
  ProcessKeys,
  ServiceFaultRequest,
  ServicesReport,
} from './messages/process-messages.js';
export type { MembersState, RegionsReport } from './messages/store-messages.js';
