export { adminCall, type AdminCall } from './admin-call.js';
export {
  type Action,
  type ActionOutcome,
  ACTIONS,
  type AdminTarget,
  readClusterFeatures,
  readClusterMembers,
  readStatus,
  readToken,
  sendAction,
  sendMemberCommand,
  sendTls,
  sendUpgrade,
  serveAdmin,
  type TlsCommand,
} from './admin-socket.js';
export { loadCatalog } from './catalog-loader.js';
export { changeLines } from './change-lines.js';
export {
  type BuildsRecord,
  cellsOf,
  CLUSTER_FILE,
  CLUSTER_FORMAT,
  type ClusterRecord,
  type ProcessRecord,
  type ProcessState,
  readClusterFile,
  writeClusterFile,
} from './cluster-file.js';
export {
  type ClusterLayout,
  type ClusterPlan,
  HOST,
  type LayoutChanges,
  nextNameIn,
  NO_CHANGES,
  planCluster,
  type PlanDetails,
  type PlannedProcess,
  portCountOf,
  type ProcessRole,
  ringMembersOf,
  START_ORDER,
  strongestSurvival,
  zoneLossProblem,
} from './cluster-plan.js';
export {
  ADMIN_SOCKET,
  ADMIN_TOKEN_FILE,
  adminSocketIn,
  CERTIFICATES,
  certificatesIn,
  PRIVATE_KEY_FILE,
  SECRET_FILE,
  secretFilesIn,
} from './directory-layout.js';
export { type MembersState, readMembers, type StoreNodes } from './member-admin.js';
export { changeMembers, type MemberCommand, type MemberHost } from './member-commands.js';
export { migrationEnvironmentFor, type MigrationOptions } from './migrating-cluster.js';
export { certify, type Named, networkFor, OWN_CALLS } from './operator-network.js';
export { comparisonAmong, type Features, readFeatures, readinessObstacle } from './process-health.js';
export { problemLines, readProblems } from './process-problems.js';
export { describeCluster, historyLines } from './status-lines.js';
export { changeSettings, readSettings, readSettingsHistory } from './settings/settings-command.js';
export { changeTls, type TlsHost } from './tls-change.js';
export { TOKEN_ROLES, type TokenRequest } from './token-request.js';
export { buildsAtStart, upgrade, type UpgradeCommand, type UpgradeHost } from './upgrade.js';
export { type RestartLimits, type ZonedCluster } from './zone-restart.js';
export { environmentOfCluster } from './client-variables.js';
export { type ClusterConnection, connectCluster, dataDirectoryOf } from './cluster-connection.js';
