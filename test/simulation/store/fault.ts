/** The interface of a fault, and functions that faults share. */
import type { TriptychError } from '@app/contracts';
import type { SimMessage, TestCluster } from '@app/store/testing';
import type { SeededRandom } from '@app/time';

export interface FaultScene {
  readonly cluster: TestCluster;
  readonly random: SeededRandom;
  readonly profile?: { readonly hasLimits?: boolean };
  /** Names of the gateways, with the zone letter of each. */
  readonly clients: readonly { readonly name: string; readonly zone: string }[];
  readonly users: readonly string[];
  readonly films: readonly string[];
  /** False once recovery has begun: delayed faults must then do nothing. */
  readonly isHarming: boolean;
  /** Counts a fault that took effect after `begin` had returned. */
  recordFault(fault: string): void;
  /**
   * Passes each message to the trap for `withinMs`, or until the trap triggers. A triggered trap is recorded as the fault `name`.
   */
  trap(name: string, withinMs: number, trap: Trap): void;
  /**
   * Returns whether this node may lose acknowledged data now. If so, no other node may until this one has recovered. The
   * guarantees hold while fewer than W replicas of a row have lost data. That allows one of three, and the simulator keeps to one
   * with five replicas too.
   */
  mayLoseDataAt(name: string, loses?: 'a record' | 'more'): boolean;
  /**
   * Returns whether these nodes may lose unsynced data simultaneously. This matters only for a `periodic` table, which
   * acknowledges writes before it syncs them.
   */
  mayLosePowerAt(...names: readonly string[]): boolean;
  /**
   * Returns whether the membership may change now: no other change is in progress, no replica is being rebuilt (some seeds allow
   * a single row), and all gateways know the last change. A gateway that misses the replacement of every node it knows needs new
   * seeds from an administrator.
   */
  mayChangeMembers(): boolean;
}

/** Called for each arriving message. Returns null if the trap does not trigger, and otherwise the fate of the message. */
export type Trap = (message: SimMessage) => 'delivered' | 'lost' | null;

export interface Fault {
  readonly name: string;
  /** Shortest and longest time until the fault is undone, ms; [0, 0] if it is instantaneous. */
  readonly lastsMs: readonly [number, number];
  /** Injects the fault into `victim`, a node that is up. Returns a function that undoes it, or null if nothing has happened (yet). */
  readonly begin: (scene: FaultScene, victim: string) => (() => void) | null;
}

export const between = (random: SeededRandom, [least, most]: readonly [number, number]): number =>
  least + (most - least) * random.fraction();

export const allProcesses = ({ cluster, clients }: FaultScene): { name: string; zone: string }[] => [
  ...cluster.nodes.map((name) => ({ name, zone: name[0]! })),
  ...clients,
];

/** Returns false if the machine was discarded after its node left the cluster. */
export const isPresent = (cluster: TestCluster, name: string): boolean => cluster.nodes.includes(name);

/** Returns whether the node is a member, including while it joins or leaves. A node whose join was rejected is not. */
export const isMember = ({ membership: { members, next } }: TestCluster, name: string): boolean =>
  [...members, ...(next ?? [])].some(({ node }) => node === name);

/** Returns whether all members know this node's latest log position, and none remembers a later one. */
export function isWitnessed(cluster: TestCluster, name: string): boolean {
  const { witness } = cluster.node(name).stats();
  const { members, next } = cluster.membership;
  const names = new Set([...members, ...(next ?? [])].map(({ node }) => node as string));
  names.delete(name);
  return witness.standing !== 'unknown' && witness.toldPeers === names.size;
}

const START_AGAIN_MS = 500;

/** Starts the node if it is down. If its disk fails, retries later, as a supervisor would. */
export function startIfDown(cluster: TestCluster, name: string): void {
  if (!isPresent(cluster, name) || cluster.isUp(name)) return;
  try {
    cluster.start(name);
  } catch (error) {
    // A directory that may have lost acknowledged writes is set aside, and the node starts with an empty one.
    if ((error as TriptychError).code === 'STORE_RECORD_CORRUPT') cluster.loseDisk(name);
    else if (!/EIO|ENOSPC/.test((error as Error).message)) throw error;
    cluster.clock.after(START_AGAIN_MS, () => startIfDown(cluster, name));
  }
}

/** Restarts a node whose engine has failed, as its supervisor would. */
export function restartIfFailed(cluster: TestCluster, name: string): void {
  if (!isPresent(cluster, name)) return;
  if (cluster.isUp(name) && cluster.engine(name).state === 'failed') cluster.crash(name);
  startIfDown(cluster, name);
}

/** Returns a function that runs `undo` if the machine still exists by then. */
export const ifPresent =
  (cluster: TestCluster, name: string, undo: () => void): (() => void) =>
  () => {
    if (isPresent(cluster, name)) undo();
  };

export const NOTHING_TO_UNDO = (): void => {};
