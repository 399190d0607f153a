/** Reads the membership from the admin ports of the store nodes. */
import type { RingMember } from '@app/contracts';
import { type ChangeStatus, type HistoryEntry, hostsIn, latestFirst } from '@app/store';
import { CommandError } from '@app/terminal';
import type { AdminConnection } from '../admin-call.js';
import type { ProcessRecord } from '../cluster-file.js';
import { pollProcesses, runningProcesses } from '../poll-processes.js';

/** Part of a store node's response to `GET /admin/members`. */
export interface MembersState {
  /** The region of the responding node. Absent in older releases. */
  readonly region?: string;
  readonly epoch: number;
  readonly phase: 'unknown' | 'stable' | 'joint';
  readonly survive: string | null;
  readonly members: readonly RingMember[];
  readonly next: readonly RingMember[] | null;
  /** The members that are known to have adopted this epoch. */
  readonly adopted: readonly string[];
  /** Whether the responding node has accepted a proposal for the next epoch. Absent in older releases. */
  readonly hasVoted?: boolean;
  readonly slotsLeft: Readonly<Record<string, number>>;
  /** Absent in older releases. */
  readonly change?: ChangeStatus | null;
  readonly imbalances: readonly { readonly node: string; readonly share: number; readonly deviation: number }[];
  readonly history: readonly HistoryEntry[];
  readonly waiting: { readonly slots: number; readonly hints: number };
}

/** What the running store nodes report. */
export interface MembersPoll {
  /** The view with the highest epoch, or undefined if no node responds. */
  readonly latest: MembersState | undefined;
  /** The nodes that responded, those with the highest epoch first. */
  readonly responding: readonly ProcessRecord[];
  /** Whether most hosts responded. Otherwise `latest` may be outdated. */
  readonly hasMajority: boolean;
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

/** Returns whether a node is not a member, or is leaving in the current change. Returns false unless most members respond. */
export const hasLeft = ({ latest, hasMajority }: MembersPoll, name: string): boolean =>
  hasMajority && !includes(latest?.next ?? latest?.members, name);

/** Returns the first node of the host that the current change adds. */
export const newcomerIn = (state: MembersState | undefined): RingMember | undefined =>
  hostsIn(state?.next ?? []).find(({ node }) => !includes(state!.members, node));

export async function pollMembers(cluster: AdminConnection): Promise<MembersPoll> {
  const stores = await runningProcesses(cluster, 'store');
  const states = await pollProcesses<MembersState>(cluster, stores, 'members');
  const responses = latestFirst(
    states.flatMap((state, at) => (state === null ? [] : { epoch: state.epoch, state, store: stores[at]! })),
  );
  const [latest, responding] = [responses[0]?.state, responses.map(({ store }) => store)];
  const members = hostsIn(latest?.members ?? []);
  return {
    latest,
    responding,
    hasMajority: 2 * responding.filter(({ name }) => includes(members, name)).length > members.length,
  };
}

export const includes = (members: readonly RingMember[] | null | undefined, name: string): boolean =>
  members?.some(({ node }) => node === name) ?? false;
