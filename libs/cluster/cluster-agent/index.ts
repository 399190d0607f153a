/** The cluster state, the agent that replicates it, and remote access to the admin API. */
export { type AdminCall, AdminClient, type AdminTarget, NoResponse } from './admin-client.js';
export { type AgentIdentity, createAgentDirectory, openState, readIdentity } from './agent-directory.js';
export { type AgentLog, type AgentOptions, agentOptionsOf } from './agent-options.js';
export { type AdminCaller, type AgentFiles, type AgentPorts, systemFiles, systemPorts } from './agent-ports.js';
export { type ApplicationCredential, readCredential } from './applications/credential.js';
export { enrollReplica } from './applications/enroll-replica.js';
export { UserDataRequest } from './applications/replica-messages.js';
export {
  type BackupRun,
  type BackupSchedule,
  isRestorePending,
  RESTORE_PENDING,
  type RestoreState,
  type ScheduleReport,
  SHORTEST_BACKUP_INTERVAL_MS,
} from './backup-state.js';
export { CLUSTER_AGENT, ClusterAgent } from './cluster-agent.js';
export { ClusterState } from './cluster-state.js';
export { exitWhenExpelled } from './exit-when-expelled.js';
export { neighborsOf } from './neighbors.js';
export { type JoinToken, readJoinToken } from './join-token.js';
export { type IssuedCertificate, writeTlsDirectory } from './managed-certificates.js';
export { processesIn, type StartedProcess, storesIn } from './principals.js';
export { acceptedSecrets, currentSecrets, keySourcesOf } from './process-keys.js';
export { createCluster, type HostRequest, type ProvisionedHost, redeem, redeemInvitation } from './provision.js';
export type { UnreachedRegion } from './regions/region-trust.js';
export type { CreatedCredential, DescribedCredential } from './routes/application-routes.js';
export type { ClusterDescription } from './routes/cluster-routes.js';
export type { CreatedInvitation, InvitationState } from './routes/invitation-routes.js';
export type { CommandCertificate } from './routes/operator-routes.js';
export type { RegisteredWorkers } from './routes/worker-route.js';
export { serveAdmin, storeAgentRoutes } from './serve-admin.js';
export type {
  AuditEntry,
  Grant,
  JoinRequest,
  NamedProcess,
  OperatorEntry,
  ProcessAddress,
  ProcessEntry,
  StateChanges,
  StateValues,
} from './state-keys.js';
export { change } from './state-keys.js';
export { readSavedKeys, saveKeys } from './saved-keys.js';
export { AUDIT_ENTRIES_MAX } from './cluster-state.js';
