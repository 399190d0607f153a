import type { ClusterState } from './cluster-state.js';
import { change, type StateChanges, type StateValues } from './state-keys.js';

/** Returns the changes that revoke a key, and withdraw the unused join tokens that its owner created. */
export function revocationOf(
  state: ClusterState,
  { name, role, key }: StateValues['removed/'] & { readonly key: string },
): StateChanges {
  const unused = state.list('invitation').filter(([, { by, used }]) => by === name && used === undefined);
  return { ...Object.fromEntries(unused.map(([id]) => [`invitation/${id}`, null])), ...change(`removed/${key}`, { name, role }) };
}
