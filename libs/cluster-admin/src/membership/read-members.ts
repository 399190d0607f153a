/** Reads the membership from the admin ports of the store nodes. */
import type { RingMember } from '@app/contracts';
import type { ChangeStatus, HistoryEntry } from '@app/store';
import { CommandError } from '@app/terminal';
import type { AdminConnection } from '../cluster-connection.js';
import { pollProcesses, runningProcesses } from '../poll-processes.js';

/** Part of a store node's response to `GET /admin/members`. */
export interface MembersState {
  readonly epoch: number;
  readonly phase: 'unknown' | 'stable' | 'joint';
  readonly survive: string | null;
  readonly members: readonly RingMember[];
  readonly next: readonly RingMember[] | null;
  /** The members that are known to have adopted this epoch. */
  readonly adopted: readonly string[];
  readonly slotsLeft: Readonly<Record<string, number>>;
  /** Absent in older releases. */
  readonly change?: ChangeStatus | null;
  readonly imbalances: readonly { readonly node: string; readonly share: number; readonly deviation: number }[];
  readonly history: readonly HistoryEntry[];
  readonly waiting: { readonly slots: number; readonly hints: number };
}

/**
 * Asks every store node for its view of the membership, and returns the view with the highest epoch.
 * @throws CommandError if no node responds
 */
export async function readMembers(cluster: AdminConnection): Promise<MembersState> {
  const { latest } = await pollMembers(cluster);
  if (latest === undefined) throw new CommandError('no store node responds');
  return latest;
}

/** Returns whether a node has left, or is leaving in the current change. Returns false unless most running nodes respond. */
export async function hasLeft(cluster: AdminConnection, name: string): Promise<boolean> {
  const { latest, hasMajority } = await pollMembers(cluster);
  if (latest === undefined || !hasMajority || latest.phase === 'unknown') return false;
  return !(latest.next ?? latest.members).some(({ node }) => node === name);
}

async function pollMembers(cluster: AdminConnection): Promise<{ latest: MembersState | undefined; hasMajority: boolean }> {
  const stores = await runningProcesses(cluster, 'store');
  const states = (await pollProcesses<MembersState>(cluster, stores, 'members')).filter((state) => state !== null);
  return { latest: states.toSorted((a, b) => b.epoch - a.epoch)[0], hasMajority: 2 * states.length > stores.length };
}
