/** Functions that the tests in this folder use to cut links, complete operations and compare replicas. */
import { expect, vi } from 'vitest';
import type { PrepareReply } from '@app/contracts';
import { HINT_SETTINGS } from '../../../libs/store/src/node/replication/hinted-handoff.js';
import { addOf, codeOf, type OperationOptions, type Pending, type TestCluster } from '@app/store/testing';

/** These tests simulate whole clusters, possibly on a busy machine. */
vi.setConfig({ testTimeout: 60_000 });

/** Turns hints off, so that only read repair and anti-entropy deliver missed writes. */
export const NO_HINTS = { ...HINT_SETTINGS, maxBytes: 0 };

/** Error codes that mean too few replicas responded. */
const REFUSALS = ['STORE_QUORUM_UNAVAILABLE', 'STORE_READ_TIMEOUT', 'STORE_WRITE_TIMEOUT', 'STORE_WRITE_UNCERTAIN'];

/** Returns whether `act` succeeds or fails for lack of replicas. Any other error fails the test. */
export function outcomeOf(act: () => unknown): 'works' | 'refused' {
  const code = codeOf(act);
  if (code === 'none') return 'works';
  expect(REFUSALS).toContain(code);
  return 'refused';
}

/** Cuts all links from the nodes of `from` to those of `to`, in this direction only. */
export function cut(cluster: TestCluster, from: readonly string[], to: readonly string[]): void {
  for (const sender of from) for (const receiver of to) cluster.network.cut(sender, receiver);
}

/** Returns the nodes of the zone with this letter. */
export const nodesIn = (cluster: TestCluster, zone: string): string[] => cluster.nodes.filter((name) => name.startsWith(zone));

export const users = (count: number): string[] => Array.from({ length: count }, (_, i) => `user-${i}`);

/** Advances time until an operation ends, and returns its result or throws its error. */
export function ended<T>(cluster: TestCluster, pending: Pending<T>): T {
  cluster.clock.runUntil(() => pending.state !== 'waiting', 60_000);
  return pending.result;
}

/** Prepares an add. The delta in the result has no effect until it is committed. */
export function preparedAdd(
  cluster: TestCluster,
  user: string,
  film: string,
  options: OperationOptions & { value?: string } = {},
): PrepareReply & { delta: Uint8Array } {
  return ended(cluster, cluster.prepare(user, film, addOf(options), options)) as PrepareReply & { delta: Uint8Array };
}

/** Returns whether all replicas of these users' lists are equal, including context and order. */
export const areEqual = (cluster: TestCluster, names: readonly string[]): boolean =>
  names.every((user) => new Set(cluster.replicasOf(user).map((name) => cluster.digestAt(name, user))).size === 1);

/** Advances time until all replicas of these users' lists are equal. Returns the elapsed time in ms, or Infinity on timeout. */
export function convergenceMs(cluster: TestCluster, names: readonly string[], withinMs = 60_000, stepMs = 50): number {
  for (let passedMs = 0; passedMs < withinMs; passedMs += stepMs) {
    if (areEqual(cluster, names)) return passedMs;
    cluster.advance(stepMs);
  }
  return Infinity;
}

/** Prints a measurement for the docs if TRIPTYCH_PRINT is set. */
export function print(what: string, figures: unknown): void {
  if (process.env.TRIPTYCH_PRINT) console.log(what, figures);
}
