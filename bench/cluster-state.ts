/** Queries and polls the admin API of a cluster's processes. */
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { Current, StoreNodeState } from '@app/admin-api';
import type { StoreNodeStats } from '@app/store';
import { adminCall } from '../libs/cluster/cluster-admin/admin-call.js';
import type { ClusterHandle } from '../libs/local-cluster/src/local-cluster.js';

/** Reading its state blocks a process, so polling more often would affect the measurements. */
const LOOK_EVERY_MS = 500;
const UP_TO_DATE_WITHIN_MS = 120_000;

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

export type StoreState = Current<StoreNodeState> & { readonly store: Pick<StoreNodeStats, 'engine' | 'summary' | 'slotSync'> };

/** Returns whether a node takes part in reads of all its rows. */
export const votes = ({ store }: StoreState): boolean =>
  store.witness.standing !== 'unknown' && store.slotSync.waitingSlots === 0;

/** Waits for all replicas to catch up. A preceding load may have left some behind, and a backup is rejected until they recover. */
export const untilUpToDate = (cluster: ClusterHandle): Promise<void> =>
  untilNone('store nodes are not up to date', UP_TO_DATE_WITHIN_MS, async () => {
    const states = await askStores<StoreState>(cluster, 'state');
    return states.filter((state) => state.store.damagedRows > 0 || !votes(state)).length;
  });
