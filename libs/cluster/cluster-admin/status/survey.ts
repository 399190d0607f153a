/** Collects what the processes of a cluster report about themselves. The verdicts are pure functions of this survey. */
import {
  ADMIN_API,
  type AdminEndpoint,
  type CommonState,
  type GatewayReport,
  type ReportedMembership,
  type StoreReport,
} from '@app/admin-api';
import { latestFirst } from '@app/store';
import type { AdminConnection } from '../admin-call.js';
import type { ClusterRecord, ProcessRecord } from '../cluster-file.js';
import { pollProcesses } from '../poll-processes.js';
import { risksOf, type SettingRisk } from '../settings/setting-risks.js';
import { checkedReplicaReport } from './replica-report.js';

export interface Survey {
  readonly record: ClusterRecord;
  /** The reports by process name. A process that is not running, or does not respond, has no report. */
  readonly stores: ReadonlyMap<string, StoreReport>;
  readonly gateways: ReadonlyMap<string, GatewayReport>;
  /** The offset of each process's clock from this machine's. */
  readonly clocks?: ReadonlyMap<string, ClockOffset>;
  /** The risks of the runtime settings. Null if settings have been changed, but no gateway reports them. */
  readonly risks?: readonly SettingRisk[] | null;
}

/** Bounds in ms, positive if the process is ahead. They differ by the duration of the request that read the clock. */
export interface ClockOffset {
  readonly leastMs: number;
  readonly mostMs: number;
}

const GATEWAYS_ASKED = 3;

/** Polls all processes in parallel, and waits at most POLL_TIMEOUT_MS for them. Then reads any changed settings. */
export async function surveyCluster(cluster: AdminConnection): Promise<Survey> {
  const record = await cluster.status();
  const clocks = new Map<string, ClockOffset>();
  const poll = async <T extends Partial<CommonState>>(process: ProcessRecord, from: AdminEndpoint<T>): Promise<T | null> => {
    const sentAtMs = Date.now();
    const [report = null] = await pollProcesses(cluster, [process], from);
    if (process.replicaOf === undefined && report?.wallMs !== undefined)
      clocks.set(process.name, { leastMs: report.wallMs - Date.now(), mostMs: report.wallMs - sentAtMs });
    return report;
  };
  const reportsOf = async <T>(
    role: ProcessRecord['role'],
    read: (process: ProcessRecord) => Promise<T | null>,
  ): Promise<Map<string, T>> => {
    const processes = record.processes.filter((process) => process.role === role && process.state === 'running');
    const reports = await Promise.all(processes.map(read));
    return new Map(reports.flatMap((report, i) => (report === null ? [] : [[processes[i]!.name, report]])));
  };
  const [stores, gateways] = await Promise.all([
    reportsOf('store', (store) => poll(store, ADMIN_API.storeState)),
    reportsOf('gateway', async (gateway) => {
      const report = await poll(gateway, ADMIN_API.gatewayState);
      return gateway.replicaOf === undefined ? report : checkedReplicaReport(report);
    }),
  ]);
  return { record, stores, gateways, clocks, risks: await readRisks(cluster, { record, stores, gateways }) };
}

/** Asks the gateways with the latest settings, because an isolated one may have missed a change. */
async function readRisks(cluster: AdminConnection, { record, gateways }: Survey): Promise<SettingRisk[] | null> {
  const versionOf = ({ name, replicaOf }: ProcessRecord): number => (replicaOf ? 0 : (gateways.get(name)?.settingsVersion ?? 0));
  const latest = Math.max(0, ...record.processes.map(versionOf));
  if (latest === 0) return [];
  for (const gateway of record.processes.filter((one) => versionOf(one) === latest).slice(0, GATEWAYS_ASKED)) {
    const [response] = await pollProcesses(cluster, [gateway], ADMIN_API.settings);
    if (!response) continue;
    const set = Object.fromEntries(response.settings.map(({ name, value }) => [name, value]));
    return (await risksOf(cluster, set, record.replicationFactor)).filter(({ effect }) => effect !== 'unknown');
  }
  return null;
}

/** Returns the membership with the highest epoch, or null if no store node reports one. */
export function membershipOf({ stores }: Survey): (ReportedMembership & { readonly replicationFactor: number }) | null {
  const known = [...stores.values()].flatMap(({ store, replicationFactor }) =>
    store?.membership.epoch && replicationFactor ? { ...store.membership, replicationFactor } : [],
  );
  return latestFirst(known)[0] ?? null;
}
