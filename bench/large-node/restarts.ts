/** Stops and starts one store node in different ways, and measures how long it takes to recover. */
import { execFile } from 'node:child_process';
import { rmSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { ClusterHandle } from '../../libs/local-cluster/src/local-cluster.js';
import { ask, type StoreState, votes } from '../cluster-state.js';
import { endWithBench } from '../end-with-bench.js';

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
}

/** Starts the node, which must not be running. */
export async function timedReturn(cluster: ClusterHandle, { onListening, onVote }: ReturnEvents = {}): Promise<Return> {
  const beganMs = performance.now();
  await cluster.start(NODE);
  onListening?.();
  const secondsUntil = async (holds: (state: StoreState) => boolean): Promise<number> => {
    while (!holds(await ask<StoreState>(cluster, nodeOf(cluster), 'state'))) {
      const passedMs = performance.now() - beganMs;
      if (passedMs > RETURN_WITHIN_MS) throw new Error(`${NODE} did not recover within ${RETURN_WITHIN_MS / 1_000} s`);
      await delay(Math.max(POLL_MIN_MS, passedMs * POLL_SHARE));
    }
    return (performance.now() - beganMs) / 1_000;
  };
  const voted = await secondsUntil(votes);
  onVote?.();
  return { votes: voted, complete: await secondsUntil(isComplete) };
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
  endWithBench(loading.child);
  return Number((await loading).stdout);
}

const nodeOf = (cluster: ClusterHandle): ClusterHandle['processes'][number] =>
  cluster.processes.find(({ name }) => name === NODE)!;
