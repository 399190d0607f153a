/** Collects what the processes of a cluster report about themselves. The verdicts are pure functions of this survey. */
import type { CacheState } from '@app/cache';
import type { RingMember } from '@app/contracts';
import type { ProcessProblem } from '@app/metrics';
import type { Survival } from '@app/store';
import type { AdminConnection } from '../cluster-connection.js';
import type { ClusterRecord } from '../cluster-file.js';
import { pollProcesses } from '../poll-processes.js';

/** A feature is a capability of a newer release that older releases would misinterpret. */
export interface Features {
  readonly active: readonly string[];
  /** Inactive features, each with the members that do not support it yet. */
  readonly waiting: readonly { readonly feature: string; readonly for: readonly string[] }[];
}

/** Older releases omit the optional fields of these responses to `GET /admin/state`. */
interface ProcessReport {
  readonly release?: string | null;
  readonly draining?: boolean;
  readonly notReadyReason?: string | null;
  readonly problems?: readonly ProcessProblem[];
}

/** A host that is waiting for the cluster to bootstrap reports only `notReadyReason`. */
export interface StoreReport extends ProcessReport {
  readonly replicationFactor?: number;
  readonly storage?: { readonly state: string };
  readonly disk?: { readonly usedBytes: number; readonly freeBytes: number } | null;
  readonly lastBackupMs?: number | null;
  readonly store?: {
    readonly damagedRows: number;
    readonly slotSync: { readonly waitingSlots: number; readonly syncedSlots?: number; readonly rowsCompared?: number };
    readonly hints: { readonly targets: Readonly<Record<string, { readonly waitingCount: number }>> };
    readonly membership: ReportedMembership;
  };
  readonly peers?: Readonly<Record<string, { readonly state: string }>>;
}

export interface ReportedMembership {
  /** 0 until the node has learned the membership. */
  readonly epoch: number;
  readonly phase: string;
  readonly survive: Survival | null;
  readonly members: readonly RingMember[];
  readonly next: readonly RingMember[] | null;
  readonly features?: Features;
}

export interface GatewayReport extends ProcessReport {
  /** The code of the error with which the gateway rejects requests. */
  readonly obstacle?: string | null;
  readonly settingsVersion?: number | null;
  readonly drained?: boolean;
  readonly cache?: Pick<CacheState, 'zones' | 'writeOnly'> | null;
  readonly store?: { readonly nodes?: readonly { readonly node: string; readonly connection: string }[] };
}

export interface Survey {
  readonly record: ClusterRecord;
  /** The reports by process name. A process that is not running, or does not respond, has no report. */
  readonly stores: ReadonlyMap<string, StoreReport>;
  readonly gateways: ReadonlyMap<string, GatewayReport>;
}

/** Polls all processes in parallel, and waits at most POLL_TIMEOUT_MS for them. */
export async function surveyCluster(cluster: AdminConnection): Promise<Survey> {
  const record = await cluster.status();
  const reportsOf = async <T>(role: string): Promise<Map<string, T>> => {
    const processes = record.processes.filter((process) => process.role === role && process.state === 'running');
    const reports = await pollProcesses<T>(cluster, processes, 'state');
    return new Map(reports.flatMap((report, i) => (report === null ? [] : [[processes[i]!.name, report]])));
  };
  const [stores, gateways] = await Promise.all([reportsOf<StoreReport>('store'), reportsOf<GatewayReport>('gateway')]);
  return { record, stores, gateways };
}

/** Returns the membership with the highest epoch, or null if no store node reports one. */
export function membershipOf({ stores }: Survey): (ReportedMembership & { readonly replicationFactor: number }) | null {
  const known = [...stores.values()].flatMap(({ store, replicationFactor }) =>
    store?.membership.epoch && replicationFactor ? { ...store.membership, replicationFactor } : [],
  );
  return known.toSorted((a, b) => b.epoch - a.epoch)[0] ?? null;
}
