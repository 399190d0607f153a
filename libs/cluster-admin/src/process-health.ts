/**
 * Checks whether gateways and store nodes are fully serving, which shows whether it is safe to stop the processes of another
 * zone. See docs/operate/upgrade.md.
 */
import { commandTo } from '@app/terminal';
import type { AdminConnection } from './cluster-connection.js';
import type { ProcessRecord } from './cluster-file.js';
import { POLL_TIMEOUT_MS, pollProcesses, runningProcesses } from './poll-processes.js';

/** A feature is a capability of a newer release that older releases would misinterpret. */
export interface Features {
  readonly active: readonly string[];
  /** Inactive features, each with the members that do not support it yet. */
  readonly waiting: readonly { readonly feature: string; readonly for: readonly string[] }[];
}

/** Part of a store node's response to `GET /admin/state`. Older releases omit the optional fields. */
interface StoreState {
  readonly notReadyReason?: string | null;
  readonly storage: { readonly state: string };
  readonly store: {
    readonly damagedRows: number;
    readonly slotSync: { readonly waitingSlots: number; readonly syncedSlots?: number; readonly rowsCompared?: number };
    readonly hints: { readonly targets: Readonly<Record<string, { readonly waitingCount: number }>> };
    readonly membership: {
      readonly epoch: number;
      readonly phase: string;
      readonly members: readonly { readonly node: string }[];
      readonly features?: Features;
    };
  };
  readonly peers: Readonly<Record<string, { readonly state: string }>>;
}

/**
 * Returns why one of the processes is not fully serving, such as `a1 still has to fetch 12 slots of the ring`, or null if all are.
 * Connections and hints are checked only among the given store nodes.
 */
export async function notServingReason(cluster: AdminConnection, processes: readonly ProcessRecord[]): Promise<string | null> {
  const down = processes.find(({ state }) => state !== 'running');
  if (down !== undefined) return `${down.name} is not running`;
  const stores = processes.filter(({ role }) => role === 'store');
  const states = new Map((await pollProcesses<StoreState>(cluster, stores, 'state')).map((state, i) => [stores[i]!.name, state]));
  for (const process of processes) {
    const reason = process.role === 'store' ? storeProblem(process.name, states) : await gatewayProblem(process);
    if (reason !== null) return reason;
  }
  return null;
}

function storeProblem(name: string, states: ReadonlyMap<string, StoreState | null>): string | null {
  const own = states.get(name);
  if (!own) return `${name} does not respond`;
  const { storage, store } = own;
  if (storage.state !== 'open') return `the storage of ${name} is ${storage.state}`;
  if (store.slotSync.waitingSlots > 0) return `${name} still has to fetch ${store.slotSync.waitingSlots} slots of the ring`;
  if (store.damagedRows > 0) return `${name} has ${store.damagedRows} damaged rows`;
  for (const [peer, state] of states) {
    if (peer === name) continue;
    if (state === null) return `${peer} does not respond`;
    if (state.peers[name]?.state !== 'up') return `${peer} cannot reach ${name} yet`;
    const hints = state.store.hints.targets[name]?.waitingCount ?? 0;
    if (hints > 0) return `${peer} still has ${hints} hints for ${name}`;
  }
  return own.notReadyReason ? `${name} is not ready: ${own.notReadyReason}` : null;
}

async function gatewayProblem(gateway: ProcessRecord): Promise<string | null> {
  const reason = await gatewayNotReadyReason(gateway, AbortSignal.timeout(POLL_TIMEOUT_MS));
  return reason === null ? null : `${gateway.name} is not ready${reason && `: ${reason}`}`;
}

/** Returns null if the gateway is ready. Otherwise returns the reason that it gives, or '' if it gives none. */
export async function gatewayNotReadyReason({ host, port }: ProcessRecord, signal: AbortSignal): Promise<string | null> {
  try {
    const response = await fetch(`http://${host}:${port}/health/ready`, { signal });
    const text = await response.text();
    return response.ok ? null : ((JSON.parse(text) as { detail?: string }).detail ?? '');
  } catch {
    return '';
  }
}

/** Describes the progress of the row comparison that follows a restore or a lost disk. Returns null if none is running. */
export async function syncProgress(cluster: AdminConnection): Promise<string | null> {
  const stores = await readStores(cluster);
  const sum = (key: keyof StoreState['store']['slotSync']): number =>
    stores.reduce((total, { slotSync }) => total + (slotSync[key] ?? 0), 0);
  if (sum('waitingSlots') === 0) return null;
  const percent = Math.floor((100 * sum('syncedSlots')) / (sum('syncedSlots') + sum('waitingSlots')));
  return `store nodes are comparing their rows: ${percent}%, ${sum('rowsCompared')} rows compared individually`;
}

/** Returns null if no store node responds. */
export async function readFeatures(cluster: AdminConnection): Promise<Features | null> {
  const reports = (await readStores(cluster)).map(({ membership }) => membership.features);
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
  const members = views.toSorted((a, b) => b.epoch - a.epoch)[0]?.members.map(({ node }) => node) ?? [];
  // An interrupted `add` or `remove` can leave a store node that is not a member. Members do not connect to such a node, so it
  // would never count as serving.
  const stray = (await cluster.status()).processes.find(({ role, name }) => role === 'store' && !members.includes(name));
  return members.length > 0 && stray ? `${stray.name} is not a member: run ${commandTo('members', 'remove', stray.name)}` : null;
}

async function readStores(cluster: AdminConnection): Promise<StoreState['store'][]> {
  const states = await pollProcesses<StoreState>(cluster, await runningProcesses(cluster, 'store'), 'state');
  return states.flatMap((state) => state?.store ?? []);
}
