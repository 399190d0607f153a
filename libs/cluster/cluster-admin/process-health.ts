/** Reads what the supervisor of a local cluster waits for: readiness, the comparison of rows, features and the membership. */
import { ADMIN_API, type Features, type StoreReport } from '@app/admin-api';
import type { ReasonCode } from '@app/contracts';
import { latestFirst } from '@app/store';
import { commandTo } from '@app/terminal';
import type { AdminConnection } from './admin-call.js';
import type { ProcessRecord } from './cluster-file.js';
import { pollProcesses, runningProcesses } from './poll-processes.js';
import { reasonCodeOf } from './reason-code.js';
import { isStoreLost } from './status/process-faults.js';

type StoreStats = NonNullable<StoreReport['store']>;

export interface NotReadyReason {
  /** Empty if the gateway gives no reason. */
  readonly message: string;
  readonly reasonCode?: ReasonCode | undefined;
}

/** Returns null if the gateway is ready. */
export async function gatewayNotReadyReason({ host, port }: ProcessRecord, signal: AbortSignal): Promise<NotReadyReason | null> {
  try {
    const response = await fetch(`http://${host}:${port}/health/ready`, { signal });
    const text = await response.text();
    if (response.ok) return null;
    const { detail: message = '', reasonCode } = JSON.parse(text) as { detail?: string; reasonCode?: string };
    return { message, reasonCode: reasonCodeOf({ reasonCode }) };
  } catch {
    return { message: '' };
  }
}

/** Describes the progress of the row comparison that follows a restore or a lost disk. Returns null if none is running. */
export async function syncProgress(cluster: AdminConnection): Promise<string | null> {
  const reports = await readReports(cluster);
  if (reports.some(isStoreLost)) return `store nodes have lost their data directories: run ${commandTo('status')}`;
  const stores = reports.flatMap(({ store }) => store ?? []);
  const sum = (key: keyof StoreStats['slotSync']): number => stores.reduce((total, { slotSync }) => total + slotSync[key], 0);
  if (sum('waitingSlots') === 0) return null;
  const percent = Math.floor((100 * sum('syncedSlots')) / (sum('syncedSlots') + sum('waitingSlots')));
  return `store nodes are comparing their rows: ${percent}%, ${sum('rowsCompared')} rows compared individually`;
}

/** Returns null if no store node responds. */
export async function readFeatures(cluster: AdminConnection): Promise<Features | null> {
  return featuresOf((await readStores(cluster)).map((store) => ({ store })));
}

export function featuresOf(stores: readonly StoreReport[]): Features | null {
  const reports = stores.map(({ store }) => store?.membership.features);
  if (reports.length === 0) return null;
  // A node that was down may not know yet that a feature is active.
  const active = new Set(reports.flatMap((features) => features?.active ?? []));
  const waiting = new Map(reports.flatMap((features) => features?.waiting ?? []).map((one) => [one.feature, one]));
  return { active: [...active].sort(), waiting: [...waiting.values()].filter(({ feature }) => !active.has(feature)) };
}

/** Returns null if the membership allows a rolling restart. Otherwise returns the reason and the remedy. */
export async function membershipProblem(cluster: AdminConnection): Promise<string | null> {
  const views = (await readStores(cluster)).map(({ membership }) => membership);
  if (views.some(({ phase }) => phase === 'joint')) return 'a membership change is in progress: wait until it ends, or cancel it';
  const members: string[] = latestFirst(views)[0]?.members.map(({ node }) => node) ?? [];
  // An interrupted `add` or `remove` can leave a store node that is not a member. Members do not connect to such a node, so it
  // would never count as serving.
  const stray = (await cluster.status()).processes.find(({ role, name }) => role === 'store' && !members.includes(name));
  return members.length > 0 && stray ? `${stray.name} is not a member: run ${commandTo('members', 'remove', stray.name)}` : null;
}

async function readReports(cluster: AdminConnection): Promise<StoreReport[]> {
  const states = await pollProcesses(cluster, await runningProcesses(cluster, 'store'), ADMIN_API.storeState);
  return states.flatMap((state) => state ?? []);
}

async function readStores(cluster: AdminConnection): Promise<StoreStats[]> {
  return (await readReports(cluster)).flatMap(({ store }) => store ?? []);
}
