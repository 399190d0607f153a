/** Chooses the names of the processes on a new host. */
import type { ClusterState } from './cluster-state.js';

export const usedNames = (state: ClusterState): Set<string> =>
  new Set([...state.list('process').map(([name]) => name), ...state.list('removed').map(([, { name }]) => name)]);

/**
 * Returns names such as `a2` and `gateway-a2` that the cluster has never used. If two store nodes choose the same name at the same
 * instant, the state keeps only one of the two keys, and the other host must join again.
 */
export function newHostNames(state: ClusterState, zone: string): { readonly store: string; readonly gateway: string } {
  const used = usedNames(state);
  const stem = zone.replace(/^zone-(?=.)/, '').replace(/\d$/, '$&-');
  for (let number = 1; ; number++) {
    const names = { store: `${stem}${number}`, gateway: `gateway-${stem}${number}` };
    if (!used.has(names.store) && !used.has(names.gateway)) return names;
  }
}
