/** The cluster state, the agent that replicates it, and remote access to the admin API. */
export { AdminClient, type AdminTarget, NoResponse } from './admin-client.js';
export { type AgentIdentity, createAgentDirectory, openState, readIdentity } from './agent-directory.js';
export { type AgentLog, type AgentOptions, agentOptionsOf } from './agent-options.js';
export { type AdminCaller, type AgentFiles, type AgentPorts, systemFiles, systemPorts } from './agent-ports.js';
export { type ApplicationCredential, readCredential } from './applications/credential.js';
export { enrollReplica } from './applications/enroll-replica.js';
export { UserDataRequestSchema } from './applications/replica-messages.js';
export {
  APPLICATIONS_FILE_VARIABLE,
  DAMAGE_FOUND,
  FOREVER_MS,
  isRestorePending,
  RESTORE_PENDING,
  rightsOf,
  SHORTEST_BACKUP_INTERVAL_MS,
} from './backup-state.js';
export { CLUSTER_AGENT, type ClusterAgent } from './cluster-agent.js';
export { GatewayAgent } from './gateway-agent.js';
export { openAgent } from './open-agent.js';
export { StoreAgent } from './store-agent.js';
export { ClusterState } from './cluster-state.js';
export { exitWhenExpelled } from './exit-when-expelled.js';
export { unknownZoneReason } from './unknown-zone.js';
export { neighborsOf } from './neighbors.js';
export { type JoinToken, readJoinToken } from './join-token.js';
export { writeTlsDirectory } from './managed-certificates.js';
export { accessRecordIn, credentialsIn, processesIn, removedProcessesIn, storesIn } from './principals.js';
export { acceptedSecrets, currentSecrets, keySourcesOf } from './process-keys.js';
export { createCluster, type HostRequest, type ProvisionedHost, redeem, redeemInvitation } from './provision.js';
export { serveAdmin, storeAgentRoutes } from './serve-admin.js';
export type { OperatorEntry, StateChanges, StateValues } from './state-keys.js';
export { change } from './state-keys.js';
export { readSavedKeys, saveKeys } from './saved-keys.js';
export { AUDIT_ENTRIES_MAX } from './cluster-state.js';
