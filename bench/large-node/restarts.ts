/** Stops and starts one store node in different ways, and measures how long it takes to recover. */
import { execFile } from 'node:child_process';
import { rmSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { ClusterHandle } from '../../libs/local-cluster/src/local-cluster.js';
import { endWithParent } from '../../test/support/child-processes.js';
import { type StoreState, storeStateOf, votes } from '../cluster-state.js';
import { sumOfCpu } from '../system-counters.js';

export const NODE = 'b1';
const RETURN_WITHIN_MS = 60 * 60_000;
/** The polling interval is this fraction of the elapsed time, so that polling adds little load during a long wait. */
const POLL_SHARE = 1 / 50;
const POLL_MIN_MS = 25;

/** Recovery times, in seconds from the start of the process. */
export interface Return {
  readonly votes: number;
  /** The time until anti-entropy and item counts are also available. */
  readonly complete: number;
}

export const isComplete = (state: StoreState): boolean =>
  votes(state) && state.store.summary.isTreeReady && state.store.summary.areCountsReady;

export interface ReturnEvents {
  readonly onListening?: () => void;
  readonly onVote?: () => void;
  readonly onState?: (state: StoreState) => void;
}

/** Starts the node, which must not be running. */
export async function timedReturn(cluster: ClusterHandle, { onListening, onVote, onState }: ReturnEvents = {}): Promise<Return> {
  const beganMs = performance.now();
  await cluster.start(NODE);
  onListening?.();
  const secondsUntil = async (holds: (state: StoreState) => boolean): Promise<number> => {
    while (!holds(await storeStateOf(cluster, nodeOf(cluster)))) {
      const passedMs = performance.now() - beganMs;
      if (passedMs > RETURN_WITHIN_MS) throw new Error(`${NODE} did not recover within ${RETURN_WITHIN_MS / 1_000} s`);
      await delay(Math.max(POLL_MIN_MS, passedMs * POLL_SHARE));
    }
    return (performance.now() - beganMs) / 1_000;
  };
  const voted = await secondsUntil((state) => (onState?.(state), votes(state)));
  onVote?.();
  return { votes: voted, complete: await secondsUntil(isComplete) };
}

/** The seconds that a rebuild takes. */
export interface Rebuild extends Return {
  /** From when the node listens until it votes, without the time in which it only waits for writes in flight. */
  readonly working: number;
  /** The CPU time of the node, and of all its peers, until it votes. */
  readonly receiverCpu: number;
  readonly sourceCpu: number;
}

/** Deletes the node's data and starts it again. The cluster must have no load. */
export async function timedRebuild(cluster: ClusterHandle): Promise<Rebuild> {
  await loseDisk(cluster);
  const cpuOf = (isReceiver: boolean): number =>
    sumOfCpu(
      cluster.processes.flatMap(({ name, role, pid }) => (role === 'store' && (name === NODE) === isReceiver ? pid! : [])),
    ) / 1e6;
  const read = (): { seconds: number; receiverCpu: number; sourceCpu: number } => ({
    seconds: performance.now() / 1_000,
    receiverCpu: cpuOf(true),
    sourceCpu: cpuOf(false),
  });
  const readings: ReturnType<typeof read>[] = [];
  let [lastBytes, lastMs, waitedMs] = [0, 0, 0];
  const returned = await timedReturn(cluster, {
    onListening: () => readings.push(read()),
    onVote: () => readings.push(read()),
    onState: ({ store: { slotSync } }) => {
      if (slotSync.syncedSlots > 0) return;
      if (slotSync.bytes > lastBytes) [lastBytes, lastMs] = [slotSync.bytes, performance.now()];
      if (lastBytes > 0) waitedMs = performance.now() - lastMs;
    },
  });
  const spent = (what: keyof ReturnType<typeof read>): number => readings[1]![what] - readings[0]![what];
  return {
    ...returned,
    working: spent('seconds') - waitedMs / 1_000,
    receiverCpu: spent('receiverCpu'),
    sourceCpu: spent('sourceCpu'),
  };
}

/** Kills the node and deletes its data. */
export async function loseDisk(cluster: ClusterHandle): Promise<void> {
  await cluster.kill(NODE);
  rmSync(nodeOf(cluster).dataDirectory!, { recursive: true });
}

/** Stops the node, and returns the seconds that it takes to load its checkpoint into a new table. */
export async function timedCheckpointLoad(programs: string, cluster: ClusterHandle): Promise<number> {
  await cluster.stop(NODE);
  const program = path.join(programs, 'bench', 'load-checkpoint.js');
  const loading = promisify(execFile)(process.execPath, [program, nodeOf(cluster).dataDirectory!, cluster.clusterId, NODE]);
  endWithParent(loading.child);
  return Number((await loading).stdout);
}

const nodeOf = (cluster: ClusterHandle): ClusterHandle['processes'][number] =>
  cluster.processes.find(({ name }) => name === NODE)!;
