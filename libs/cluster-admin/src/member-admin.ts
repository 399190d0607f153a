/** Reads and changes the membership of the cluster, through the admin port of any store node that answers. */
import type { RingMember } from '@app/contracts';
import type { ChangeStatus, HistoryEntry, MemberChange } from '@app/store';
import { CommandError } from '@app/terminal';
import { adminCall, type AdminCall } from './admin-call.js';
import type { ProcessRecord } from './cluster-file.js';

/** The part of a store node's GET /admin/members that is used here. */
export interface MembersState {
  readonly epoch: number;
  readonly phase: 'unknown' | 'stable' | 'joint';
  readonly survive: string | null;
  readonly members: readonly RingMember[];
  readonly next: readonly RingMember[] | null;
  /** Members that are known to have adopted this epoch. */
  readonly adopted: readonly string[];
  readonly slotsLeft: Readonly<Record<string, number>>;
  /** Absent in older releases. */
  readonly change?: ChangeStatus | null;
  readonly imbalances: readonly { readonly node: string; readonly share: number; readonly deviation: number }[];
  readonly history: readonly HistoryEntry[];
  readonly waiting: { readonly slots: number; readonly hints: number };
}

export interface StoreNodes {
  readonly stores: readonly ProcessRecord[];
  readonly adminTokenFile: string;
}

const ANSWER_TIMEOUT_MS = 15_000;
/** For asking all nodes at once, so that a node that hangs does not hold up the others' answers. */
const ALL_ANSWER_TIMEOUT_MS = 2_000;

/** The state of one store node, or else the latest epoch of all that answer. @throws CommandError if none does */
export async function readMembers(nodes: StoreNodes, name?: string): Promise<MembersState> {
  const asked = running(nodes).filter((store) => name === undefined || store.name === name);
  const best = latestOf(await statesAt(nodes, asked, name === undefined ? ALL_ANSWER_TIMEOUT_MS : ANSWER_TIMEOUT_MS));
  if (best === null) throw new CommandError(name === undefined ? 'no store node answers' : `${name} does not answer`);
  return best;
}

/** Whether a node has left, or will with the change in progress; false if no majority answers. */
export async function hasLeft(nodes: StoreNodes, name: string): Promise<boolean> {
  const asked = running(nodes);
  const states = await statesAt(nodes, asked, ALL_ANSWER_TIMEOUT_MS);
  const best = latestOf(states);
  if (best === null || 2 * states.length <= asked.length || best.phase === 'unknown') return false;
  return !(best.next ?? best.members).some(({ node }) => node === name);
}

async function statesAt(
  { adminTokenFile }: StoreNodes,
  stores: readonly ProcessRecord[],
  timeoutMs: number,
): Promise<MembersState[]> {
  const states = await Promise.all(
    stores.map((store) =>
      adminCall<MembersState>(adminTokenFile, store, { method: 'GET', path: 'members', timeoutMs }).catch(() => null),
    ),
  );
  return states.filter((state) => state !== null);
}

const latestOf = (states: readonly MembersState[]): MembersState | null =>
  states.toSorted((one, other) => other.epoch - one.epoch)[0] ?? null;

/** @param except a node not to ask, because the change is about it @throws CommandError with the reason */
export async function requestChange(nodes: StoreNodes, change: MemberChange, by: string, except: string | null): Promise<void> {
  await atAnyStore(nodes, except, (store) => call(nodes, store, 'POST', 'members', { change, by }));
}

export async function cancelChange(nodes: StoreNodes): Promise<void> {
  await atAnyStore(nodes, null, (store) => call(nodes, store, 'DELETE', 'members/change'));
}

/** Asks one after another until one answers, even with a refusal. */
async function atAnyStore(
  nodes: StoreNodes,
  except: string | null,
  ask: (store: ProcessRecord) => Promise<unknown>,
): Promise<void> {
  let failure: Error = new CommandError('no store node is running');
  for (const store of running(nodes)) {
    if (store.name === except) continue;
    try {
      await ask(store);
      return;
    } catch (error) {
      if (error instanceof CommandError) throw error;
      failure = error as Error;
    }
  }
  throw failure instanceof CommandError ? failure : new CommandError(`no store node answers: ${failure.message}`);
}

const running = ({ stores }: StoreNodes): ProcessRecord[] => stores.filter(({ state }) => state === 'running');

const call = (
  { adminTokenFile }: StoreNodes,
  store: ProcessRecord,
  method: AdminCall['method'],
  path: string,
  body?: object,
): Promise<unknown> =>
  adminCall(adminTokenFile, store, { method, path, timeoutMs: ANSWER_TIMEOUT_MS, ...(body !== undefined && { body }) });
