/**
 * Every route of the admin API, as `endpoint(method, path)<Response, Body>()`. Servers and callers both use this table, so a change
 * on one side fails to compile on the other. A route's permission, input validation and description are beside its handler.
 *
 * Responses are not validated against these types, because `status` must still work with processes of other releases. Instead, a
 * field that the previous release omits is optional. An older release rejects an unknown route with 404.
 */
import type { HeldRow } from '@app/contracts';
import type { ChangedSettings } from '@app/settings';
import { type AdminCall, endpoint } from './admin-endpoint.js';
import type { CommonState, GatewayReport, StoreReport } from './admin-state.js';
import type * as agent from './messages/agent-messages.js';
import type * as backup from './messages/backup-messages.js';
import type * as cluster from './messages/cluster-messages.js';
import type * as process from './messages/process-messages.js';
import type * as store from './messages/store-messages.js';

type Empty = Record<string, never>;

export const ADMIN_API = {
  // Every process. The response to `state` depends on the role of the process.
  state: endpoint('GET', 'state')<Partial<CommonState>>(),
  storeState: endpoint('GET', 'state')<StoreReport>(),
  gatewayState: endpoint('GET', 'state')<GatewayReport>(),
  keys: endpoint('GET', 'keys')<process.ProcessKeys>(),
  loopDelay: endpoint('POST', 'loop-delay')<process.LoopDelay>(),
  openApi: endpoint('GET', 'openapi.json')<object>(),
  faults: endpoint('GET', 'faults')<{ faults: process.ListedFault[] }>(),
  injectFault: endpoint('POST', 'faults')<{ id: string }, process.FaultRequest>(),
  renewFaults: endpoint('PUT', 'faults/lease')<{ renewed: string[] }, { ids: string[]; leaseMs: number }>(),
  removeFault: endpoint('DELETE', 'faults/:id')<{ lifted: readonly string[] }>(),
  removeFaults: endpoint('DELETE', 'faults')<{ lifted: readonly string[] }>(),
  /** No release serves this route. Its rejection is a small response, which proves that the request has arrived. */
  mtuProbe: endpoint('GET', 'mtu-probe')<never>(),

  // Gateways.
  services: endpoint('GET', 'services')<process.ServicesReport>(),
  drain: endpoint('POST', 'drain')<{ isDrained: boolean }>(),
  settings: endpoint('GET', 'settings')<process.GatewaySettings>(),
  settingsAt: endpoint('GET', 'settings/at/:time')<process.GatewaySettings>(),
  settingsHistory: endpoint('GET', 'settings/history')<process.SettingsHistory>(),
  changeSettings: endpoint('POST', 'settings')<ChangedSettings, process.SettingsRequest>(),
  film: endpoint('GET', 'catalog/films/:filmId')<process.CatalogFilm>(),
  putFilm: endpoint('PUT', 'catalog/films/:filmId')<process.EditedFilm, Record<string, unknown>>(),
  removeFilm: endpoint('DELETE', 'catalog/films/:filmId')<{ result: 'removed' | 'absent' }>(),

  // Store nodes: members, rows and regions.
  members: endpoint('GET', 'members')<store.MembersState>(),
  changeMembers: endpoint('POST', 'members')<{ epoch: number }, store.MembersRequest>(),
  cancelChange: endpoint('DELETE', 'members/change')<{ epoch: number }>(),
  finishUpgrade: endpoint('POST', 'upgrade/finish')<{ epoch: number }>(),
  dropIndex: endpoint('DELETE', 'indexes/:list')<{ epoch: number }>(),
  row: endpoint('GET', 'rows/:table/:row')<HeldRow>(),
  acceptRow: endpoint('POST', 'rows/:table/:row/accept')<HeldRow>(),
  dismissPossibleLoss: endpoint('DELETE', 'possible-loss')<{ dismissed: object | null }>(),
  regions: endpoint('GET', 'regions')<store.RegionsReport>(),
  linkRegion: endpoint('POST', 'regions/link')<store.RegionsReport, store.LinkRequest>(),
  unlinkRegion: endpoint('POST', 'regions/unlink')<store.RegionsReport, { name: string; by?: string }>(),
  serveRegion: endpoint('POST', 'regions/serve')<store.RegionsReport, { force?: boolean; by?: string }>(),

  // Store nodes: backups and restores.
  backupSchedule: endpoint('GET', 'backup-schedule')<backup.ScheduleReport>(),
  setBackupSchedule: endpoint('PUT', 'backup-schedule')<{ unchecked: string[] }, backup.NewSchedule>(),
  endBackupSchedule: endpoint('DELETE', 'backup-schedule')<Empty>(),
  probeBackupLocation: endpoint('POST', 'backup-schedule/probe')<{ failure: string | null }, backup.LocationProbe>(),
  directoryOrigin: endpoint('GET', 'backup-schedule/origin')<{ isCopy: boolean }>(),
  restore: endpoint('GET', 'restore')<backup.RestoreState | { state: null }>(),
  changeRestore: endpoint('PUT', 'restore')<{ pending: string[] }, backup.RestoreRequest>(),
  tokenSecrets: endpoint('GET', 'token-secrets')<{ secrets: readonly string[] }>(),

  // Store nodes: the cluster state.
  cluster: endpoint('GET', 'cluster')<cluster.ClusterDescription>(),
  removeProcess: endpoint('DELETE', 'processes/:name')<Empty>(),
  audit: endpoint('GET', 'audit')<{ entries: cluster.AuditEntry[] }>(),
  addAuditNote: endpoint('POST', 'audit')<Empty, cluster.AuditNote>(),
  invite: endpoint('POST', 'invitations')<cluster.CreatedInvitation, cluster.InvitationRequest>(),
  invitation: endpoint('GET', 'invitations/:id')<cluster.InvitationState>(),
  accessControl: endpoint('GET', 'access-control')<{ variables: Record<string, string>; isOfHosts: boolean }>(),
  setAccessControl: endpoint('PUT', 'access-control')<Empty, { variables: Record<string, string> }>(),
  operators: endpoint('GET', 'operators')<{
    operators: { name: string; role: cluster.OperatorRole; key: string }[];
    /** Absent in 0.4.0. */
    departures?: cluster.Departure[];
  }>(),
  revokeOperator: endpoint('DELETE', 'operators/:name')<Empty>(),
  replaceOperatorKey: endpoint('PUT', 'credential')<Empty, { key: string }>(),
  issueCommandCertificate: endpoint('POST', 'certificates')<cluster.CommandCertificate>(),
  createCredential: endpoint('POST', 'applications/:name/credentials')<cluster.CreatedCredential, cluster.CredentialRequest>(),
  revokeCredential: endpoint('DELETE', 'applications/:name/credentials/:id')<{ revoked: string[] }>(),
  rotateTokenSecrets: endpoint('POST', 'token-secrets')<{ ids: string[] }, cluster.StageRequest>(),
  rotateAuthorities: endpoint('POST', 'authorities')<{ ids: string[] }, cluster.StageRequest>(),
  trustRegion: endpoint('POST', 'regions/trust')<Empty, cluster.TrustRequest>(),
  distrustRegion: endpoint('DELETE', 'regions/trust/:name')<Empty>(),
  retireRegionSecrets: endpoint('DELETE', 'regions/secrets')<Empty>(),
  announceKeys: endpoint('POST', 'regions/announce')<{ unreached: cluster.UnreachedRegion[] }>(),

  // Between agents.
  enroll: endpoint('POST', 'cluster/enroll')<agent.Enrolled, { applicant: agent.Applicant; proof: string }>(),
  sync: endpoint('POST', 'cluster/sync')<agent.SyncReply, agent.SyncRequest>(),
  pushEntries: endpoint('POST', 'cluster/entries')<Empty, { entries: agent.StateEntries }>(),
  claimAddress: endpoint('POST', 'cluster/claim')<
    agent.ClaimReply,
    agent.AddressClaim & { program?: cluster.Program; zone?: string }
  >(),
  checkRival: endpoint('POST', 'cluster/rival')<agent.ClaimReply, agent.AddressClaim & { remoteAddress?: string }>(),
  renewCertificate: endpoint('POST', 'cluster/certificate')<cluster.IssuedCertificate>(),
  registerWorkers: endpoint('POST', 'cluster/workers')<agent.RegisteredWorkers, { keys: string[] }>(),
  regionKeys: endpoint('POST', 'regions/keys')<agent.RegionKeysReply, agent.RegionKeysRequest>(),
  regionKeysChanged: endpoint('POST', 'regions/keys/changed')<Empty>(),
  enrollReplica: endpoint('POST', 'replicas/enroll')<agent.EnrolledReplica, agent.ReplicaClaim>(),
  reportReplica: endpoint('POST', 'replicas/report')<agent.ReportReply, agent.ReplicaReport>(),
  /** The response depends on the action. delegated-user-data.ts in libs/nest both writes and reads it. */
  userData: endpoint('POST', 'cluster/user-data')<object, agent.UserDataRequest>(),
  relayUserData: endpoint('POST', 'replicas/user-data')<object, { pass: agent.ReplicaPass; request: agent.UserDataRequest }>(),
} as const;

/** A store node forwards any of the routes above to the named process. */
export const FORWARDING_PATTERN = 'processes/:name/*';

export const forwardedTo = <Response>(name: string, call: AdminCall<Response>): AdminCall<Response> => ({
  ...call,
  path: `processes/${name}/${call.path}`,
});

export const isForwardedCall = ({ path }: AdminCall): boolean => /^processes\/[^/]+\//.test(path);
