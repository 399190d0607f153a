/**
 * What a local cluster consists of: a pure function from a layout to processes, names and ports.
 *
 * The ports are one block from a base upwards: round robin, gateways, store nodes, admin ports of the store nodes, admin ports of the
 * gateways, the console, metrics ports of the round robin, the gateways and the store nodes, then three for each node that joined later.
 * Port 0 chooses a free block (free-ports.ts). The processes cannot choose their own ports, because every store node must know the others'
 * before it starts.
 */
import path from 'node:path';
import { assert, nodeId, zoneId, type RingMember, type ZoneId } from '@app/contracts';
import type { Survival } from '@app/store';

/** A `cassandra` is a node of Apache Cassandra, in place of store nodes. */
export type ProcessRole = 'gateway' | 'store' | 'cassandra' | 'round-robin';
/** Processes start in this order and stop in the reverse. */
export const START_ORDER: readonly ProcessRole[] = ['store', 'cassandra', 'gateway', 'round-robin'];

export const REGION = 'local';
export const HOST = '127.0.0.1';
const COPIES_WANTED = 3;

export interface ClusterLayout {
  /** 1 to 26: each is named by a letter. */
  readonly zones: number;
  /** Store nodes in each zone, 1 to 99. */
  readonly nodesPerZone: number;
}

/** Changes since the founding: store nodes that joined, in that order, and the names of those that left. */
export interface LayoutChanges {
  readonly added: readonly { readonly name: string; readonly zone: ZoneId }[];
  readonly removed: readonly string[];
}

export const NO_CHANGES: LayoutChanges = { added: [], removed: [] };

export interface PlannedProcess {
  readonly name: string;
  readonly role: ProcessRole;
  /** Null for the round robin, which stands in for a load balancer in front of the zones. */
  readonly zone: ZoneId | null;
  readonly region: string;
  readonly host: string;
  /** HTTP, the wire protocol for a store node, or CQL for one of Cassandra. */
  readonly port: number;
  /** For admin calls, on loopback; null if it takes none. */
  readonly adminPort: number | null;
  /** For metrics and health checks, read-only. */
  readonly metricsPort: number;
  /** Absolute path; null if it stores nothing. */
  readonly dataDirectory: string | null;
}

export interface ClusterPlan {
  readonly layout: ClusterLayout;
  readonly replicationFactor: number;
  readonly survive: Survival;
  readonly processes: readonly PlannedProcess[];
  /** Reserved for the console, whether or not it is served. */
  readonly consolePort: number;
}

/** Copies of each row: three, or as many as there are nodes. */
export function replicationFactorOf({ zones, nodesPerZone }: ClusterLayout): number {
  return Math.min(COPIES_WANTED, zones * nodesPerZone);
}

/** Why the cluster cannot serve at QUORUM after losing its fullest zone, which holds ceil(copies / zones), or null if it can. */
export function zoneLossProblem(layout: ClusterLayout): string | null {
  const copies = replicationFactorOf(layout);
  const quorum = Math.floor(copies / 2) + 1;
  const left = copies - Math.ceil(copies / layout.zones);
  if (left >= quorum) return null;
  const count = (number: number, noun: string) => `${number} ${noun}${number === 1 ? '' : 's'}`;
  return (
    `${count(layout.zones, 'zone')} of ${count(layout.nodesPerZone, 'store node')} cannot survive losing a zone: ` +
    `${left} of ${count(copies, 'copy').replace('copys', 'copies')} would remain, and a quorum is ${quorum}; use three zones or more`
  );
}

export function strongestSurvival(layout: ClusterLayout): Survival {
  if (zoneLossProblem(layout) === null) return 'zone';
  const copies = replicationFactorOf(layout);
  return copies - 1 > copies / 2 ? 'node' : 'nothing';
}

/** The size of the port block. The ports of a node that left stay reserved. */
export function portCountOf({ zones, nodesPerZone }: ClusterLayout, { added }: LayoutChanges = NO_CHANGES): number {
  return 3 + 3 * zones + 3 * zones * nodesPerZone + 3 * added.length;
}

export interface PlanDetails {
  readonly changes?: LayoutChanges;
  readonly survive?: Survival;
}

/** @param dataDirectory absolute path of the cluster's directory   @param basePort first port of the block, > 0 */
export function planCluster(
  layout: ClusterLayout,
  basePort: number,
  dataDirectory: string,
  { changes = NO_CHANGES, survive = 'nothing' }: PlanDetails = {},
): ClusterPlan {
  const { zones, nodesPerZone } = layout;
  assert(zones >= 1 && zones <= 26 && nodesPerZone >= 1 && nodesPerZone <= 99, 'a layout is within its limits');
  assert(basePort > 0 && basePort + portCountOf(layout, changes) <= 65_536, 'the block of ports exists');
  const stores = zones * nodesPerZone;
  const gatewayPort = basePort + 1;
  const wirePort = gatewayPort + zones;
  const storeAdminPort = wirePort + stores;
  const gatewayAdminPort = storeAdminPort + stores;
  const metricsPort = gatewayAdminPort + zones + 1;
  const common = { region: REGION, host: HOST };

  const processes: PlannedProcess[] = [
    {
      name: 'round-robin',
      role: 'round-robin',
      zone: null,
      ...common,
      port: basePort,
      adminPort: null,
      metricsPort,
      dataDirectory: null,
    },
  ];
  for (let zone = 0; zone < zones; zone++) {
    processes.push({
      name: `gateway-${letter(zone)}`,
      role: 'gateway',
      zone: zoneNamed(zone),
      ...common,
      port: gatewayPort + zone,
      adminPort: gatewayAdminPort + zone,
      metricsPort: metricsPort + 1 + zone,
      dataDirectory: null,
    });
  }
  const store = (
    name: string,
    zone: ZoneId,
    ports: Pick<PlannedProcess, 'port' | 'adminPort' | 'metricsPort'>,
  ): PlannedProcess => {
    return { name, role: 'store', zone, ...common, ...ports, dataDirectory: path.join(dataDirectory, name, 'data') };
  };
  for (let index = 0; index < stores; index++) {
    const zone = Math.floor(index / nodesPerZone);
    processes.push(
      store(`${letter(zone)}${(index % nodesPerZone) + 1}`, zoneNamed(zone), {
        port: wirePort + index,
        adminPort: storeAdminPort + index,
        metricsPort: metricsPort + 1 + zones + index,
      }),
    );
  }
  const firstAdded = basePort + portCountOf(layout);
  changes.added.forEach(({ name, zone }, i) => {
    const port = firstAdded + 3 * i;
    processes.push(store(name, zone, { port, adminPort: port + 1, metricsPort: port + 2 }));
  });
  const left = processes.filter(({ name }) => !changes.removed.includes(name));
  return {
    layout,
    replicationFactor: replicationFactorOf(layout),
    survive,
    processes: left,
    consolePort: gatewayAdminPort + zones,
  };
}

/** A name for a new store node that no earlier node of the zone had. */
export function nextNameIn(zone: ZoneId, { zones, nodesPerZone }: ClusterLayout, { added }: LayoutChanges): string {
  const index = Array.from({ length: zones }, (_, i) => zoneNamed(i)).indexOf(zone);
  assert(index >= 0, 'the zone is one of the layout');
  return `${letter(index)}${nodesPerZone + added.filter((one) => one.zone === zone).length + 1}`;
}

/** The ring that store nodes and gateways start with. */
export function ringMembersOf({ processes }: ClusterPlan): RingMember[] {
  return processes.flatMap(({ name, role, zone, region, host, port }) =>
    role === 'store' && zone !== null ? [{ node: nodeId(name), zone, region, host, port, weight: 1 }] : [],
  );
}

const letter = (index: number) => String.fromCharCode('a'.charCodeAt(0) + index);
const zoneNamed = (index: number) => zoneId(`zone-${letter(index)}`);
