/** Queries and polls the admin API of a cluster's processes. */
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { ADMIN_API, type AdminCall, callTo, type Current, type StoreNodeState } from '@app/admin-api';
import type { StoreNodeStats } from '@app/store';
import { adminCall } from '../libs/cluster/cluster-admin/admin-call.js';
import type { ClusterHandle } from '../libs/local-cluster/src/local-cluster.js';

/** Reading its state blocks a process, so polling more often would affect the measurements. */
const LOOK_EVERY_MS = 500;
const UP_TO_DATE_WITHIN_MS = 120_000;
export const ADMIN_OPTIONS = { timeoutMs: 10_000 };

type ClusterProcess = ClusterHandle['processes'][number];

export const ask = <T>(cluster: ClusterHandle, process: ClusterProcess, call: AdminCall<T>): Promise<T> =>
  adminCall(path.join(cluster.dataDirectory, 'admin.token'), process, call);

export const storeStateOf = (cluster: ClusterHandle, store: ClusterProcess): Promise<StoreState> =>
  ask(cluster, store, callTo(ADMIN_API.storeState, ADMIN_OPTIONS)) as Promise<StoreState>;

export function storeStates(cluster: ClusterHandle): Promise<StoreState[]> {
  const stores = cluster.processes.filter(({ role, state }) => role === 'store' && state === 'running');
  return Promise.all(stores.map((store) => storeStateOf(cluster, store)));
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
    const states = await storeStates(cluster);
    return states.filter((state) => state.store.damagedRows > 0 || !votes(state)).length;
  });
