/** Reads the membership from the admin ports of the store nodes. */
import { ADMIN_API, type MembersState } from '@app/admin-api';
import type { RingMember } from '@app/contracts';
import { hostsIn, latestFirst } from '@app/store';
import { CommandError } from '@app/terminal';
import type { AdminConnection } from '../admin-call.js';
import type { ProcessRecord } from '../cluster-file.js';
import { pollProcesses, runningProcesses } from '../poll-processes.js';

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
  const states = await pollProcesses(cluster, stores, ADMIN_API.members);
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
