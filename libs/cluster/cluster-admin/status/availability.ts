/**
 * Decides whether a cluster would serve every list without some of its processes. The decision uses the replica sets of the
 * actual ring. Counting nodes per zone would give wrong results during a membership change, and in a cluster that has more zones
 * than replicas.
 *
 * The check is conservative: if a store node cannot vote for some of its rows, it does not count toward any quorum.
 */
import type { GatewayReport } from '@app/admin-api';
import { nodeId, type RingMember } from '@app/contracts';
import { replicaSets, replicasRequired, ringOf } from '@app/store';
import type { ClusterRecord } from '../cluster-file.js';
import { apiGatewaysOf, applicationsOf } from './applications.js';
import { gatewayFault, storeFault } from './process-faults.js';
import { membershipOf, type Survey } from './survey.js';

/** The replica sets of a range of the ring. During a membership change there are two, and each needs a quorum (F18). */
type Range = readonly (readonly string[])[];

/**
 * Returns why the cluster would fail some requests without the `stopped` processes, or null if it would serve all lists.
 * @param serving the gateways that can receive the requests. Default: those that serve the REST API.
 */
export type OutageCheck = (stopped: ReadonlySet<string>, serving?: readonly string[]) => string | null;

/** The caller must first check that the survey has a membership, unless the lists are in Cassandra. */
export function outageCheckOf(survey: Survey): OutageCheck {
  const { record, stores, gateways } = survey;
  const membership = membershipOf(survey);
  const cassandra = cassandraRingOf(record);
  const ranges = [membership, cassandra].flatMap((ring) => (ring === null ? [] : rangesOf(ring)));
  const voters = new Set([
    ...[...stores].flatMap(([name, report]) => (storeFault(name, report) === null ? name : [])),
    ...record.processes.flatMap(({ name, role, state }) => (role === 'cassandra' && state === 'running' ? name : [])),
  ]);
  const ready = [...gateways].filter(([name, report]) => gatewayFault(name, report) === null);
  const unchecked = applicationsOf(survey).flatMap(({ processes, isUnchecked }) => (isUnchecked ? processes : []));
  const areLinked = (a: string, b: string): boolean => a === b || !(isCutOff(survey, a, b) || isCutOff(survey, b, a));
  const needsAll = survey.risks?.some(({ effect }) => effect === 'needs-all');
  const quorumOf = (set: readonly string[]): number => replicasRequired(needsAll ? 'ALL' : 'QUORUM', set.length);

  return (stopped, serving = apiGatewaysOf(survey)) => {
    // A request needs a coordinator: a replica that can reach a quorum of each replica set of the range.
    const lostRange = (isReached: (node: string) => boolean): Range | undefined => {
      const counts = (node: string): boolean => voters.has(node) && !stopped.has(node) && isReached(node);
      const coordinates = (range: Range, node: string): boolean =>
        counts(node) && range.every((set) => set.filter((peer) => counts(peer) && areLinked(node, peer)).length >= quorumOf(set));
      return ranges.find((range) => !range.flat().some((node) => coordinates(range, node)));
    };
    const lost = lostRange(() => true);
    if (lost !== undefined)
      return `the lists on ${[...new Set(lost.flat())].join(', ')} would ${needsAll ? 'lack a replica' : 'have no quorum'}`;
    if (serving.length === 0 || unchecked.some((name) => serving.includes(name) && !stopped.has(name))) return null;
    const remaining = ready.filter(([name]) => serving.includes(name) && !stopped.has(name));
    if (remaining.length === 0) return 'no gateway would be ready';
    const serves = remaining.some(([, report]) => lostRange((node) => !unreachedBy(report).includes(node)) === undefined);
    return serves ? null : 'no gateway would reach a quorum of every list';
  };
}

/** Applications that embed `TriptychModule` need not be among the processes, so a working cluster can have no gateways. */
export const hasGateways = ({ record }: Survey): boolean => record.processes.some(({ role }) => role === 'gateway');

/** Returns whether the store node `from` reports that it cannot reach `to`. A suspect peer is only slow. */
export function isCutOff({ stores }: Survey, from: string, to: string): boolean {
  const peers = stores.get(from)?.peers;
  return peers !== undefined && (peers[to]?.state ?? 'down') === 'down';
}

/** Returns the store nodes to which a gateway has lost its connection. */
export const unreachedBy = ({ store }: GatewayReport): string[] =>
  (store?.nodes ?? []).flatMap(({ node, connection }) => (connection === 'up' || connection === 'idle' ? [] : node));

export interface Ring {
  readonly members: readonly RingMember[];
  readonly next: readonly RingMember[] | null;
  readonly replicationFactor: number;
}

/**
 * Returns the ring of the Cassandra nodes, or null if there are none. A local cluster runs one Cassandra node per zone, so the
 * built-in ring algorithm yields the same replica sets as Cassandra does.
 */
export function cassandraRingOf({ processes, replicationFactor }: ClusterRecord): Ring | null {
  const members = processes.flatMap(({ name, role, zone, region, host, port }) =>
    role === 'cassandra' && zone !== null ? { node: nodeId(name), zone, region, host, port, weight: 1 } : [],
  );
  return members.length === 0 ? null : { members, next: null, replicationFactor: Math.min(replicationFactor, members.length) };
}

/** Returns each distinct combination of replica sets once. */
function rangesOf({ members, next, replicationFactor }: Ring): Range[] {
  const rings = (next === null ? [members] : [members, next]).map((set) => replicaSets(ringOf(set, replicationFactor)));
  const ranges = new Map<string, Range>();
  for (const slot of rings[0]!.setOfSlot.keys()) {
    const key = rings.map(({ setOfSlot }) => setOfSlot[slot]).join();
    if (ranges.has(key)) continue;
    const range = rings.map(({ sets, setOfSlot }) => sets[setOfSlot[slot]!]!.nodes);
    ranges.set(key, range);
  }
  return [...ranges.values()];
}
