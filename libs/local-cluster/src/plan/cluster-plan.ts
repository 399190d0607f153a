/**
 * Pure functions that derive the processes, names and ports of a local cluster from its layout.
 *
 * Ports are assigned in advance, because each store node must know the ports of the others when it starts. They form one block,
 * in this order: round-robin proxy, gateways, store nodes, admin ports of store nodes and then of gateways, console, metrics
 * ports (proxy, gateways, store nodes), caches if there are any, and three ports for each node that joined later.
 */
import path from 'node:path';
import type { LayoutChanges, PlannedProcess, ProcessRole } from '@app/cluster-admin';
import { assert, nodeId, zoneId, type RingMember, type ZoneId } from '@app/contracts';
import type { Survival } from '@app/store';
import { counted } from '@app/terminal';

/** Processes start in this order, and stop in reverse order. */
export const START_ORDER: readonly ProcessRole[] = ['store', 'cassandra', 'cache', 'gateway', 'round-robin'];

/** The region of a cluster that was created without `--regions`. */
const DEFAULT_REGION = 'local';
export const HOST = '127.0.0.1';
const COPIES_WANTED = 3;

export interface ClusterLayout {
  /** 1 to 26, because zones are named by letters. */
  readonly zones: number;
  /** Store nodes in each zone, 1 to 99. */
  readonly nodesPerZone: number;
  /** Whether each zone runs memcached. Unlike the other fields, this can differ from one run to the next. */
  readonly hasCache?: boolean | undefined;
}

export const NO_CHANGES: LayoutChanges = { added: [], removed: [] };

export interface ClusterPlan {
  readonly layout: ClusterLayout;
  readonly region: string;
  readonly replicationFactor: number;
  readonly survive: Survival;
  readonly processes: readonly PlannedProcess[];
  /** Reserved even if the console is off. */
  readonly consolePort: number;
}

/** Returns 3, or the number of store nodes if that is lower. */
export function replicationFactorOf({ zones, nodesPerZone }: ClusterLayout): number {
  return Math.min(COPIES_WANTED, zones * nodesPerZone);
}

/**
 * Checks whether a quorum would remain after losing the zone that has the most copies. Returns null if so, and otherwise an
 * explanation.
 */
export function zoneLossProblem(layout: ClusterLayout): string | null {
  const copies = replicationFactorOf(layout);
  const quorum = Math.floor(copies / 2) + 1;
  const left = copies - Math.ceil(copies / layout.zones);
  if (left >= quorum) return null;
  return (
    `${counted(layout.zones, 'zone')} of ${counted(layout.nodesPerZone, 'store node')} cannot survive losing a zone: ` +
    `${left} of ${counted(copies, 'copy', 'copies')} would remain, and a quorum is ${quorum}; use three zones or more`
  );
}

export function strongestSurvival(layout: ClusterLayout): Survival {
  if (zoneLossProblem(layout) === null) return 'zone';
  const copies = replicationFactorOf(layout);
  return copies - 1 > copies / 2 ? 'node' : 'nothing';
}

/** Returns the size of the port block. The ports of nodes that have left remain reserved. */
export function portCountOf({ zones, nodesPerZone, hasCache }: ClusterLayout, { added }: LayoutChanges = NO_CHANGES): number {
  return 3 + 3 * zones + 3 * zones * nodesPerZone + (hasCache ? zones : 0) + 3 * added.length;
}

export interface PlanDetails {
  readonly changes?: LayoutChanges;
  readonly survive?: Survival;
  readonly region?: string | undefined;
}

/**
 * @param basePort the first port of the block, above 0
 * @param dataDirectory an absolute path
 */
export function planCluster(
  layout: ClusterLayout,
  basePort: number,
  dataDirectory: string,
  { changes = NO_CHANGES, survive = 'nothing', region = DEFAULT_REGION }: PlanDetails = {},
): ClusterPlan {
  const { zones, nodesPerZone } = layout;
  assert(zones >= 1 && zones <= 26 && nodesPerZone >= 1 && nodesPerZone <= 99, 'a layout is within its limits');
  assert(basePort > 0 && basePort + portCountOf(layout, changes) <= 65_536, 'the block of ports exists');
  const stores = zones * nodesPerZone;
  const firstWirePort = basePort + 1 + zones;
  const firstGatewayAdminPort = firstWirePort + 2 * stores;
  const consolePort = firstGatewayAdminPort + zones;
  const processes: PlannedProcess[] = [];
  const add = (
    name: string,
    role: ProcessRole,
    zone: ZoneId | null,
    port: number,
    adminPort: number | null,
    metricsPort: number = consolePort + 1 + processes.length,
  ): void => {
    const data = role === 'store' ? path.join(dataDirectory, name, 'data') : null;
    processes.push({ name, role, zone, region, host: HOST, port, adminPort, metricsPort, dataDirectory: data });
  };
  add('round-robin', 'round-robin', null, basePort, null);
  for (let i = 0; i < zones; i++)
    add(`gateway-${letter(i)}`, 'gateway', zoneNamed(i), basePort + 1 + i, firstGatewayAdminPort + i);
  for (let i = 0; i < stores; i++) {
    const zone = Math.floor(i / nodesPerZone);
    add(`${letter(zone)}${(i % nodesPerZone) + 1}`, 'store', zoneNamed(zone), firstWirePort + i, firstWirePort + stores + i);
  }
  const firstCachePort = basePort + portCountOf({ zones, nodesPerZone });
  for (const [i, name] of layout.hasCache ? cacheNamesOf(layout).entries() : []) {
    const place = { zone: zoneNamed(i), region, host: HOST, port: firstCachePort + i };
    processes.push({ name, role: 'cache', ...place, adminPort: null, dataDirectory: null });
  }
  changes.added.forEach(({ name, zone }, i) => {
    const port = basePort + portCountOf(layout) + 3 * i;
    add(name, 'store', zone, port, port + 1, port + 2);
  });
  const current = processes.filter(({ name }) => !changes.removed.includes(name));
  return { layout, region, replicationFactor: replicationFactorOf(layout), survive, processes: current, consolePort };
}

export const cacheNamesOf = ({ zones }: ClusterLayout): string[] => Array.from({ length: zones }, (_, i) => `cache-${letter(i)}`);

/** Returns a name for a new store node. Names are never reused. */
export function nextNameIn(zone: ZoneId, { zones, nodesPerZone }: ClusterLayout, { added }: LayoutChanges): string {
  const index = Array.from({ length: zones }, (_, i) => zoneNamed(i)).indexOf(zone);
  assert(index >= 0, 'the zone is one of the layout');
  return `${letter(index)}${nodesPerZone + added.filter((one) => one.zone === zone).length + 1}`;
}

/** Returns the initial members that store nodes and gateways are configured with. */
export function ringMembersOf({ processes }: ClusterPlan): RingMember[] {
  return processes.flatMap(({ name, role, zone, region, host, port }) =>
    role === 'store' && zone !== null ? [{ node: nodeId(name), zone, region, host, port, weight: 1 }] : [],
  );
}

const letter = (index: number) => String.fromCharCode('a'.charCodeAt(0) + index);
const zoneNamed = (index: number) => zoneId(`zone-${letter(index)}`);
