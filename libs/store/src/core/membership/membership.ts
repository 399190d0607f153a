/**
 * The cluster's membership, one immutable value per epoch, and the transitions between epochs.
 *
 * A change passes through a **joint** epoch: old -> joint -> new. In the joint epoch, every quorum needs a majority of both
 * member sets (row model, F18). Operations in consecutive epochs therefore always share a replica, and rows never change owners
 * abruptly. The joint epoch ends only when the nodes that gain rows have received them. Only one change runs at a time.
 *
 * Only an administrator changes the member list; a node that is down remains a member.
 * Sources: Ongaro and Ousterhout, Raft (2014), 6, for joint consensus; DeCandia et al., Dynamo (SOSP 2007), 4.8.1, for explicit
 * changes with a persisted history.
 */
import type { NodeId, ReasonCode, RingMember } from '@app/contracts';
import { checkLayout, type Survival } from '../ring/check-layout.js';
import { FORMAT_9_FEATURE, WORKERS_FEATURE } from './features.js';
import { hostOf, hostsIn, withWorkers, type Worker, workersIn } from './hosts.js';

/**
 * A change that an administrator can request. It names a host by its first node, and applies to all of the host's workers. A
 * weight of 0 drains a node: it gives up its rows but remains a member.
 */
export type MemberChange = {
  /** Other members that the administrator declares permanently lost. The change does not wait for them. */
  readonly gone?: readonly NodeId[];
} & (
  | { readonly kind: 'join'; readonly member: RingMember; readonly workers?: readonly Worker[] }
  | { readonly kind: 'leave'; readonly node: NodeId }
  /** `member` takes the place of `node` on the ring. The rows of `node` move to `member`, and no other rows move. */
  | { readonly kind: 'replace'; readonly node: NodeId; readonly member: RingMember; readonly workers?: readonly Worker[] }
  | { readonly kind: 'weigh'; readonly node: NodeId; readonly weight: number }
  /** Sets the further workers of a host. The host's weight stays the same. */
  | { readonly kind: 'workers'; readonly node: NodeId; readonly workers: readonly Worker[] }
);

export type ChangeOutcome = 'under-way' | 'done' | 'cancelled';

export interface HistoryEntry {
  /** The joint epoch that started the change, or 1 for the bootstrap. */
  readonly epoch: number;
  /** For example "b3 joins zone-b with weight 1". */
  readonly what: string;
  readonly by: string;
  /** Wall time on the node that received the request, in ms since 1970. Informational only. */
  readonly beganAtMs: number;
  readonly outcome: ChangeOutcome;
  readonly endedAtMs: number | null;
}

export interface Membership {
  /** Increases by one with each membership, starting at 1. */
  readonly epoch: number;
  readonly replicationFactor: number;
  /** The loss that the cluster must survive. A change that would violate this is rejected. */
  readonly survive: Survival;
  /** Sorted by node id. During a change, the old set. */
  readonly members: readonly RingMember[];
  /** The new set during a change, otherwise null. */
  readonly next: readonly RingMember[] | null;
  /** Oldest first, at most HISTORY_MAX entries. */
  readonly history: readonly HistoryEntry[];
  /** The active features (features.ts), sorted. Absent if there are none. */
  readonly features?: readonly string[];
  /** Absent until the feature `regions` is active. */
  readonly regions?: Regions;
}

export interface Regions {
  /** False while a new region is still copying the others (G9). */
  readonly isServing: boolean;
  /** Sorted by name. */
  readonly links: readonly RegionLink[];
}

export interface RegionLink {
  readonly name: string;
  readonly clusterId: string;
  /** The nodes to ask for the region's ring. At least one. */
  readonly contacts: readonly Contact[];
}

export type Contact = Pick<RingMember, 'node' | 'host' | 'port'>;

/** Limits the history to about 50 kB. The history is sent only when the epoch changes. */
export const HISTORY_MAX = 200;

export interface ChangeRejection {
  readonly ok: false;
  readonly reasonCode: ReasonCode;
  /** The explanation for the administrator. */
  readonly reason: string;
}

export type ChangeVerdict = { readonly ok: true; readonly membership: Membership } | ChangeRejection;

/**
 * Returns the first epoch. It needs no vote, because all initial members have the same configuration. The history entry is part
 * of the hash that nodes compare, so its wording must not change between releases.
 */
export function initialMembership(
  members: readonly RingMember[],
  replicationFactor: number,
  survive: Survival,
  atMs = 0,
): Membership {
  const what = `founded with ${members
    .map(({ node }) => node)
    .sort()
    .join(', ')}`;
  const entry: HistoryEntry = { epoch: 1, what, by: 'configuration', beganAtMs: atMs, outcome: 'done', endedAtMs: atMs };
  return { epoch: 1, replicationFactor, survive, members: sorted(members), next: null, history: [entry] };
}

/** Returns the first epoch of a new cluster, which has the latest data format from the start. */
export const inLatestFormat = (first: Membership): Membership => ({ ...first, features: [FORMAT_9_FEATURE] });

/** @param advertised returns a member with its current address, which may differ from the recorded one */
export function beginChange(
  now: Membership,
  change: MemberChange,
  by: string,
  atMs: number,
  advertised = (member: RingMember): RingMember => member,
): ChangeVerdict {
  const underWay = now.history.at(-1);
  if (now.next !== null)
    return rejected(
      'change-in-progress',
      `a change has been in progress since epoch ${underWay?.epoch ?? now.epoch} (${underWay?.what}): only one can run at a time`,
    );
  const stranger = change.gone?.find((gone) => !now.members.some(({ node }) => node === gone));
  if (stranger !== undefined) return rejected('not-a-member', `${stranger} is not a member`);
  const after = membersAfter(now.members, change, advertised);
  if (!Array.isArray(after)) return after;
  const layout = checkLayout(rowHolders(after), now.replicationFactor, now.survive);
  if (!layout.ok) return rejected('invalid-layout', `the remaining members cannot hold the data: ${layout.reason}`);
  const hasWorkers = after.some(({ workerOf }) => workerOf !== undefined);
  // Only the rule of one replica per zone keeps two replicas of a row off the same host.
  if (hasWorkers && new Set(rowHolders(after).map(({ zone }) => zone)).size < now.replicationFactor)
    return rejected(
      'invalid-layout',
      `hosts can have several workers only in a cluster of ${now.replicationFactor} or more zones`,
    );
  const features = hasWorkers && { features: [...new Set([...(now.features ?? []), WORKERS_FEATURE])].sort() };
  const epoch = now.epoch + 1;
  const entry: HistoryEntry = {
    epoch,
    what: `${describeChange(change)}${change.gone?.length ? `, and ${change.gone.join(', ')} will not come back` : ''}`,
    by,
    beganAtMs: atMs,
    outcome: 'under-way',
    endedAtMs: null,
  };
  const history = [...now.history, entry].slice(-HISTORY_MAX);
  return { ok: true, membership: { ...now, epoch, next: sorted(after), history, ...features } };
}

export function endChange(joint: Membership, outcome: 'done' | 'cancelled', atMs: number): Membership {
  const history = joint.history.map((entry): HistoryEntry =>
    entry.outcome === 'under-way' ? { ...entry, outcome, endedAtMs: atMs } : entry,
  );
  return {
    ...joint,
    epoch: joint.epoch + 1,
    members: outcome === 'done' ? (joint.next ?? joint.members) : joint.members,
    next: null,
    history,
  };
}

/** Returns the next epoch, which has the same members and activates `features`. `by` is the node that proposes the activation. */
export function beginFeatures(now: Membership, features: readonly string[], by: string, atMs: number): Membership {
  const what = `${features.join(', ')} ${features.length === 1 ? 'is' : 'are'} in use`;
  return { ...withEntry(now, what, by, atMs), features: [...(now.features ?? []), ...features].sort() };
}

/** Returns the next epoch, with the same members and a history entry for a step that completes at once. */
export function withEntry(now: Membership, what: string, by: string, atMs: number): Membership {
  const epoch = now.epoch + 1;
  const entry: HistoryEntry = { epoch, what, by, beganAtMs: atMs, outcome: 'done', endedAtMs: atMs };
  return { ...now, epoch, history: [...now.history, entry].slice(-HISTORY_MAX) };
}

export const rowHolders = (members: readonly RingMember[]): RingMember[] => members.filter(({ weight }) => weight > 0);

/** Returns the members sorted by node id, including those of both sets during a change. */
export function allMembers({ members, next }: Membership): readonly RingMember[] {
  if (next === null) return members;
  const after = new Map(next.map((member) => [member.node, member]));
  return sorted([...members.filter(({ node }) => !after.has(node)), ...next]);
}

export const electorates = ({ members, next }: Membership): readonly (readonly NodeId[])[] =>
  (next === null ? [members] : [members, next]).map((set) => hostsIn(set).map(({ node }) => node));

export const isMajorityOfEach = (sets: readonly (readonly NodeId[])[], voters: ReadonlySet<NodeId>): boolean =>
  sets.every((set) => 2 * set.filter((node) => voters.has(node)).length > set.length);

function membersAfter(
  members: readonly RingMember[],
  change: MemberChange,
  advertised: (member: RingMember) => RingMember,
): RingMember[] | ChangeRejection {
  const named = change.kind === 'join' ? undefined : members.find(({ node }) => node === change.node);
  if (named?.workerOf !== undefined)
    return rejected('not-a-member', `${named.node} is a worker of ${named.workerOf}: change that host, or its number of workers`);
  const hosts = hostsAfter(hostsIn(members), change, advertised);
  if (!Array.isArray(hosts)) return hosts;
  const changed = 'member' in change ? change.member.node : change.node;
  const former = named === undefined ? [] : workersIn(members, named.node);
  const workers = change.kind === 'weigh' || change.kind === 'leave' ? former : (change.workers ?? []);
  const after = hosts.flatMap((host) =>
    host.node === changed ? withWorkers(host, workers, former) : members.filter((member) => hostOf(member) === host.node),
  );
  for (const member of after.filter((one) => hostOf(one) === changed)) {
    const rest = after.filter((other) => other !== member);
    const stays = members.some((held) => held.node === member.node && hostOf(held) === changed);
    // A node that stays can clash only with a second entry for itself.
    const problem = stays ? clashOf(member, rest, []) : clashOf(member, members, rest.map(advertised));
    if (problem !== null) return problem;
  }
  return after;
}

/** @param rest the other members after the change */
function clashOf(member: RingMember, before: readonly RingMember[], rest: readonly RingMember[]): ChangeRejection | null {
  if ([...before, ...rest].some(({ node }) => node === member.node))
    return rejected('already-a-member', `${member.node} is already a member`);
  const sameAddress = rest.find(({ host, port }) => host === member.host && port === member.port);
  if (sameAddress === undefined) return null;
  return rejected('address-in-use', `${member.host}:${member.port} is already the address of ${sameAddress.node}`);
}

/** @param members one for each host */
function hostsAfter(
  members: readonly RingMember[],
  change: MemberChange,
  advertised: (member: RingMember) => RingMember,
): RingMember[] | ChangeRejection {
  const rest = change.kind === 'join' ? [...members] : members.filter(({ node }) => node !== change.node);
  if (change.kind !== 'join' && rest.length === members.length) return rejected('not-a-member', `${change.node} is not a member`);
  if (change.kind === 'leave') return rest;
  if (change.kind === 'workers') return [...members];
  if (change.kind === 'weigh') {
    const held = members.find(({ node }) => node === change.node)!;
    if (!(change.weight >= 0 && Number.isFinite(change.weight)))
      return rejected('invalid-weight', `weight ${change.weight} must be a non-negative number`);
    if (held.weight === change.weight) return rejected('invalid-weight', `${change.node} already has weight ${change.weight}`);
    return [...rest, { ...held, weight: change.weight }];
  }
  const { member } = change;
  const clash = clashOf(member, members, rest.map(advertised));
  if (clash !== null) return clash;
  if (!(member.weight > 0 && Number.isFinite(member.weight)))
    return rejected('invalid-weight', `weight ${member.weight} of node ${member.node} must be positive`);
  if (change.kind === 'join') return [...rest, { ...member, ...freePlace(rest, member.node) }];
  const replaced = members.find(({ node }) => node === change.node)!;
  if (replaced.zone !== member.zone)
    return rejected(
      'zone-mismatch',
      `${member.node} is in ${member.zone}, but ${replaced.node} is in ${replaced.zone}: a replacement must be in the same zone`,
    );
  return [...rest, { ...member, weight: replaced.weight, place: placeOf(replaced) }];
}

const placeOf = ({ place, node }: RingMember): NodeId => place ?? node;

/**
 * A node's place on the ring defaults to its name, and a replacement inherits that place. If a node joins under the name of a
 * replaced member, the place may therefore be taken. Returns a new place in that case.
 */
function freePlace(members: readonly RingMember[], node: NodeId): { place?: NodeId } {
  const taken = new Set(members.map(placeOf));
  if (!taken.has(node)) return {};
  let number = 2;
  while (taken.has(`${node}.${number}` as NodeId)) number++;
  return { place: `${node}.${number}` as NodeId };
}

function describeChange(change: MemberChange): string {
  const count = 1 + (('workers' in change && change.workers?.length) || 0);
  const workers = count === 1 ? '' : `, with ${count} workers`;
  switch (change.kind) {
    case 'join':
      return `${change.member.node} joins ${change.member.zone} with weight ${change.member.weight}${workers}`;
    case 'leave':
      return `${change.node} leaves`;
    case 'replace':
      return `${change.member.node} replaces ${change.node}${workers}`;
    case 'weigh':
      return change.weight === 0 ? `${change.node} is drained` : `${change.node} gets weight ${change.weight}`;
    case 'workers':
      return `${change.node} gets ${count === 1 ? '1 worker' : `${count} workers`}`;
  }
}

/** Returns whether a change in the history concerns the node, whatever its outcome. */
export const isInHistory = (history: readonly HistoryEntry[], node: string): boolean =>
  history.some(({ what }) => what.startsWith(`${node} `) || what.split(', ')[0]!.endsWith(` replaces ${node}`));

const sorted = (members: readonly RingMember[]): RingMember[] => members.toSorted((a, b) => (a.node < b.node ? -1 : 1));
export const rejected = (reasonCode: ReasonCode, reason: string): ChangeRejection => ({ ok: false, reasonCode, reason });
