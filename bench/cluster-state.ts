/** Queries and polls the admin API of a cluster's processes. */
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { adminCall } from '../libs/cluster-admin/src/admin-call.js';
import type { ClusterHandle } from '../libs/local-cluster/src/local-cluster.js';

/** Reading its state blocks a process, so polling more often would affect the measurements. */
const LOOK_EVERY_MS = 500;

type ClusterProcess = ClusterHandle['processes'][number];

export function ask<T>(
  cluster: ClusterHandle,
  process: ClusterProcess,
  what: string,
  method: 'GET' | 'POST' = 'GET',
): Promise<T> {
  return adminCall<T>(path.join(cluster.dataDirectory, 'admin.token'), process, { method, path: what, timeoutMs: 10_000 });
}

export function askStores<T>(cluster: ClusterHandle, what: string): Promise<T[]> {
  const stores = cluster.processes.filter(({ role, state }) => role === 'store' && state === 'running');
  return Promise.all(stores.map((store) => ask<T>(cluster, store, what)));
}

/**
 * Polls `count` until it returns zero.
 * @param what describes the counted things in the timeout error
 */
export async function untilNone(what: string, withinMs: number, count: () => Promise<number>): Promise<void> {
  const deadlineMs = performance.now() + withinMs;
  for (let left = await count(); left > 0; left = await count()) {
    if (performance.now() > deadlineMs) throw new Error(`${left} ${what} after ${withinMs / 1_000} s`);
    await delay(LOOK_EVERY_MS);
  }
}
