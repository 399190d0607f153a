/** Administers a running cluster through a `ClusterConnection`. */
export { adminCall, type AdminCall } from './admin-call.js';
export { injectFault, removeFault } from './injected-faults.js';
export { loadCatalog } from './catalog-loader.js';
export {
  type AdminConnection,
  type ClusterConnection,
  connectCluster,
  dataDirectoryOf,
  supervisorOf,
} from './cluster-connection.js';
export * from './cluster-file.js';
export * from './directory-layout.js';
export { changeMembers, type StoreProcesses } from './membership/change-members.js';
export { readMembers } from './membership/read-members.js';
export { issueCertificates, OWN_CALLS } from './operator-network.js';
export { gatewayNotReadyReason, membershipProblem, notServingReason, readFeatures, syncProgress } from './process-health.js';
export { changeSettings, readSettings, readSettingsHistory } from './settings/cluster-settings.js';
export { describeCluster, historyLines, problemLines, readProblems } from './status-report.js';
export * from './supervisor-protocol.js';
