/**
 * The part of the cluster state that an application receives: the store nodes, the CAs' certificates, and token secrets of its own.
 * With the cluster's secrets, it could forge a retry token, which is a complete write, for any other gateway to commit. Its secrets
 * are derived from the cluster's and from its name, so they follow rotations, and are the same in linked regions.
 */
import { createHmac } from 'node:crypto';
import { type RegionKeys, secretOf, type StateEntries, type StateEntry } from '@app/admin-api';
import { type ClusterState, UNVERSIONED } from '../cluster-state.js';
import type { CredentialEntry } from '../state-keys.js';

const UNCHANGED = /^(?:region\/|(?:authorities|bootstrap|variables|access-control|restore)$)/;

/** @param secrets the cluster's token secrets, which may come from a file instead of the state */
export function replicaView(
  state: ClusterState,
  secrets: readonly string[],
  { application, keptSecrets }: Pick<CredentialEntry, 'application' | 'keptSecrets'>,
): StateEntries {
  // A derived secret keeps the original's id, by which a rotation sees that every process has applied it.
  const derive = (hex: string): string => {
    const { id, key } = secretOf(hex);
    if (keptSecrets.includes(id)) return hex;
    return `${createHmac('sha256', key).update(`triptych application ${application}`).digest('hex')}:${id}`;
  };
  const all = state.derived('entries for gateways', () => state.entriesFor('gateway'));
  const view: Record<string, StateEntry> = {
    'token-secrets': { version: all['token-secrets']?.version ?? UNVERSIONED, value: secrets.map(derive) },
  };
  for (const [key, { version, value }] of Object.entries(all)) {
    const isStore = /^(?:process|removed)\//.test(key) && (value as { readonly role: string } | null)?.role === 'store';
    if (isStore || UNCHANGED.test(key)) view[key] = { version, value };
    else if (key.startsWith('region-keys/')) {
      const keys = value as RegionKeys | null;
      view[key] = { version, value: keys && { stores: [], removed: [], authorities: [], secrets: keys.secrets.map(derive) } };
    }
  }
  return view;
}
