/** Administers a running cluster through a `ClusterConnection`. */
export { adminCall, type AdminConnection } from './admin-call.js';
export { type BackedUpCluster, readRing, wireFailureReason } from './backup/backed-up-cluster.js';
export { type BackupReport, BACKUPS_FILE, type BackupState, readReport, writeReport } from './backup/backups-file.js';
export { injectFault, removeFault } from './injected-faults.js';
export type { ClusterConnection } from './cluster-connection.js';
export {
  type BuildsRecord,
  cellsOf,
  CLUSTER_FILE,
  CLUSTER_FORMAT,
  type ClusterRecord,
  type LayoutChanges,
  type MigrationOptions,
  type PlannedProcess,
  type ProcessRecord,
  type ProcessRole,
  type ProcessState,
  readClusterFile,
  writeClusterFile,
} from './cluster-file.js';
export {
  ADMIN_SOCKET,
  ADMIN_TOKEN_FILE,
  adminSocketIn,
  CERTIFICATES,
  certificatesIn,
  PRIVATE_KEY_FILE,
  ROTATION_LOCK,
  SECRET_FILE,
  secretFilesIn,
} from './directory-layout.js';
export { changeMembers } from './membership/change-members.js';
export { dropIndex } from './membership/drop-index.js';
export { finishUpgrade } from './membership/finish-upgrade.js';
export { localNodes, type StoreProcesses } from './membership/local-nodes.js';
export { listMembers, memberListLines } from './membership/member-list.js';
export { readMembers } from './membership/read-members.js';
export { POLL_TIMEOUT_MS, pollProcesses, runningProcesses, trustedGateways } from './poll-processes.js';
export { issueCertificates, OWN_CALLS } from './operator-network.js';
export { reasonCodeOf } from './reason-code.js';
export { gatewayNotReadyReason, membershipProblem, readFeatures, syncProgress } from './process-health.js';
export { certificateIssuer, replaceAuthority, retireTokenSecrets, rotateTokenSecret } from './rotation/rotate-keys.js';
export {
  backupKeyProblem,
  flagsFor,
  LEAVING_GUIDE,
  linesAfterRevocation,
  linesAfterRotation,
  openDeparture,
  readDepartures,
} from './rotation/remaining-secrets.js';
export { linkRegions, serveRegion } from './regions/link-regions.js';
export {
  type LinkView,
  readRegions,
  requireRegions,
  readRegionStatus,
  regionLines,
  regionStatusOf,
  type RegionsView,
} from './regions/read-regions.js';
export { setDrained, unlinkGoneRegion, unlinkRegion } from './regions/unlink-region.js';
export { risksOf, unknownApplicationsIn } from './settings/setting-risks.js';
export { changeSettings, readSettings, readSettingsHistory } from './settings/cluster-settings.js';
export { detailLines, historyLines, openByMistake, problemLines, problemsOf, type StatusReport } from './status-report.js';
export { cacheLines, cacheStatusOf, cacheZonesOf } from './status/cache-status.js';
export { invitationOf, rightsText, secretsWarning } from './status/credentials.js';
export { healthOf, lastBackupLine, lastBackupOf } from './status/process-table.js';
export { isAtReserve } from './status/process-faults.js';
export { type PurgeStatus, purgeStatusOf } from './status/purge-status.js';
export { type Survey, surveyCluster } from './status/survey.js';
export { isUnqualified, stopVerdict, survivalVerdict, type Verdict, verdictLines } from './status/verdicts.js';
export { waitForWorkers } from './status/wait-for-workers.js';
export { pendingOf } from './status/findings.js';
export { waitForVerdict } from './status/wait-for-verdict.js';
export {
  type Action,
  type ActionOutcome,
  ACTIONS,
  type MemberCommand,
  type ProcessControl,
  socketPathOf,
  type StreamedLine,
  type SupervisorApi,
  TOKEN_ROLES,
  type TokenRequest,
  type UpgradeCommand,
} from './supervisor-protocol.js';
export { type ClusterChoice, connectCluster, dataDirectoryOf, describeChoice, openCluster } from './open-cluster.js';
export { Contexts } from './remote/contexts.js';
export { addContext } from './remote/credentials.js';
export { followerLine, followerStatusOf } from './status/follower-status.js';
export { usageLines, usageStatusOf } from './status/usage-status.js';
