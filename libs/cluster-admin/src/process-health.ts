/** Whether gateways and store nodes serve in full, so that others may stop. Asks their admin ports; docs/OPERATIONS.md describes the same for people. */
import { commandTo } from '@app/terminal';
import { adminCall } from './admin-call.js';
import type { ProcessRecord } from './cluster-file.js';
import type { StoreNodes } from './member-admin.js';

/** Features are what a newer release adds and an older one would misunderstand. */
export interface Features {
  readonly active: readonly string[];
  /** Not in use yet, because some members do not know them. */
  readonly waiting: readonly { readonly feature: string; readonly for: readonly string[] }[];
}

/** The part of a store node's GET /admin/state that is used here. */
interface StoreState {
  /** Absent in older releases. */
  readonly notReadyReason?: string | null;
  readonly storage: { readonly state: string };
  readonly store: {
    readonly damagedRows: number;
    readonly slotSync: { readonly waitingSlots: number; readonly syncedSlots?: number; readonly rowsCompared?: number };
    readonly hints: { readonly targets: Readonly<Record<string, { readonly waitingCount: number }>> };
    /** Older releases have no features. */
    readonly membership: {
      readonly epoch: number;
      readonly phase: string;
      readonly members: readonly { readonly node: string }[];
      readonly features?: Features;
    };
  };
  readonly peers: Readonly<Record<string, { readonly state: string }>>;
}

const ANSWER_TIMEOUT_MS = 2_000;

/**
 * Why some of the processes do not serve in full yet, for example `a1 still has to fetch 12 slots of the ring`; null if all do.
 * Store nodes are only asked about each other.
 */
export async function obstacleAmong(processes: readonly ProcessRecord[], adminTokenFile: string): Promise<string | null> {
  const idle = processes.find(({ state }) => state !== 'running');
  if (idle !== undefined) return `${idle.name} is not running`;
  const states = await statesOf({ stores: processes.filter(({ role }) => role === 'store'), adminTokenFile });
  for (const process of processes) {
    const obstacle = process.role === 'store' ? storeObstacle(process.name, states) : await gatewayObstacle(process);
    if (obstacle !== null) return obstacle;
  }
  return null;
}

function storeObstacle(name: string, states: ReadonlyMap<string, StoreState | null>): string | null {
  const own = states.get(name);
  if (!own) return `${name} does not answer`;
  const { storage, store } = own;
  if (storage.state !== 'open') return `the storage of ${name} is ${storage.state}`;
  if (store.slotSync.waitingSlots > 0) return `${name} still has to fetch ${store.slotSync.waitingSlots} slots of the ring`;
  if (store.damagedRows > 0) return `${name} has ${store.damagedRows} damaged rows`;
  for (const [peer, state] of states) {
    if (peer === name) continue;
    if (state === null) return `${peer} does not answer`;
    if (state.peers[name]?.state !== 'up') return `${peer} does not reach ${name} yet`;
    const hints = state.store.hints.targets[name]?.waitingCount ?? 0;
    if (hints > 0) return `${peer} still has ${hints} hints for ${name}`;
  }
  return own.notReadyReason ? `${name} is not ready: ${own.notReadyReason}` : null;
}

async function gatewayObstacle(gateway: ProcessRecord): Promise<string | null> {
  const obstacle = await readinessObstacle(gateway, AbortSignal.timeout(ANSWER_TIMEOUT_MS));
  return obstacle === null ? null : `${gateway.name} is not ready${obstacle && `: ${obstacle}`}`;
}

/** Why a gateway is not ready, in its own words, or '' if it does not say; null if it is ready. */
export async function readinessObstacle(
  { host, port }: Pick<ProcessRecord, 'host' | 'port'>,
  signal: AbortSignal,
): Promise<string | null> {
  try {
    const answer = await fetch(`http://${host}:${port}/health/ready`, { signal });
    const text = await answer.text();
    return answer.ok ? null : ((JSON.parse(text) as { detail?: string }).detail ?? '');
  } catch {
    return '';
  }
}

/** How far the store nodes have compared their rows, which they do after a start from copies or lost disks; null if none has to. */
export async function comparisonAmong(nodes: StoreNodes): Promise<string | null> {
  const told = [...(await statesOf(nodes)).values()].flatMap((state) => (state === null ? [] : [state.store.slotSync]));
  const sum = (countOf: (sync: StoreState['store']['slotSync']) => number | undefined): number =>
    told.reduce((total, sync) => total + (countOf(sync) ?? 0), 0);
  const waiting = sum(({ waitingSlots }) => waitingSlots);
  if (waiting === 0) return null;
  const synced = sum(({ syncedSlots }) => syncedSlots);
  return `store nodes compare their rows: ${Math.floor((100 * synced) / (synced + waiting))}%, ${sum(({ rowsCompared }) => rowsCompared)} rows one by one`;
}

/** As the store nodes that answer know them; null if none does. */
export async function readFeatures(nodes: StoreNodes): Promise<Features | null> {
  const told = [...(await statesOf(nodes)).values()].flatMap((state) =>
    state === null ? [] : [state.store.membership.features],
  );
  if (told.length === 0) return null;
  // A node that was away may not know yet that a feature is active.
  const active = new Set(told.flatMap((features) => features?.active ?? []));
  const waiting = new Map(told.flatMap((features) => features?.waiting ?? []).map((one) => [one.feature, one]));
  return { active: [...active].sort(), waiting: [...waiting.values()].filter(({ feature }) => !active.has(feature)) };
}

/** Why the members do not allow that zones restart, and how to go on; null if they do. */
export async function membershipObstacle(nodes: StoreNodes): Promise<string | null> {
  const told = [...(await statesOf(nodes)).values()].flatMap((state) => (state === null ? [] : [state.store.membership]));
  if (told.some(({ phase }) => phase === 'joint')) return 'a membership change is in progress: wait until it ends, or cancel it';
  const members = told.toSorted((one, other) => other.epoch - one.epoch)[0]?.members ?? [];
  // Left by an `add` or a `remove` that was cut off. The members do not connect to it, so it would never count as serving.
  const outsider = members.length === 0 ? undefined : nodes.stores.find(({ name }) => !members.some(({ node }) => node === name));
  return outsider === undefined
    ? null
    : `${outsider.name} is not a member: run ${commandTo('members', `remove ${outsider.name}`)}`;
}

/** By name; null for a node that does not answer. */
async function statesOf({ stores, adminTokenFile }: StoreNodes): Promise<ReadonlyMap<string, StoreState | null>> {
  const ask = (store: ProcessRecord): Promise<StoreState | null> =>
    store.state === 'running'
      ? adminCall<StoreState>(adminTokenFile, store, { method: 'GET', path: 'state', timeoutMs: ANSWER_TIMEOUT_MS }).catch(
          () => null,
        )
      : Promise.resolve(null);
  return new Map(await Promise.all(stores.map(async (store) => [store.name, await ask(store)] as const)));
}
