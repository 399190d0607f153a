/**
 * The rights of an application, and how a certificate states them:
 *
 *     triptych-application://CLUSTER/credential/ID    revoking this URI revokes all replicas that use the credential
 *     triptych-application://CLUSTER/replica/NAME
 *     triptych-application://CLUSTER/read/LIST
 *     triptych-application://CLUSTER/write/LIST
 *
 * The scheme differs from that of other processes, so that a release which does not enforce rights rejects the certificate. Such a
 * release would treat a new role like a gateway.
 */
import { TriptychError } from './errors.js';
import type { RowKey } from './store-messages.js';
import { BUILT_IN_LIST_TABLES } from './stored-tables.js';
import { declaredListOf, sharedListOf } from './user-rows.js';

/** The names of built-in and declared lists. A right covers the lists of all users and groups. */
export interface ListRights {
  readonly read: readonly string[];
  /** These lists may also be read. */
  readonly write: readonly string[];
}

const SCHEME = 'triptych-application://';

export const applicationUri = (clusterId: string, kind: 'credential' | 'replica' | keyof ListRights, name: string): string =>
  `${SCHEME}${clusterId}/${kind}/${name}`;

export const replicaUris = (clusterId: string, credentialId: string, replica: string, rights: ListRights): string[] => [
  applicationUri(clusterId, 'credential', credentialId),
  applicationUri(clusterId, 'replica', replica),
  ...(['read', 'write'] as const).flatMap((action) => rights[action].map((list) => applicationUri(clusterId, action, list))),
];

/** Returns the rights in a certificate's URIs, or undefined unless it was issued to this replica of an application. */
export function certifiedRights(
  uris: readonly string[],
  { clusterId, name }: { readonly clusterId: string; readonly name: string },
): ListRights | undefined {
  if (!uris.includes(applicationUri(clusterId, 'replica', name))) return undefined;
  const listsFor = (action: keyof ListRights): string[] => {
    const prefix = applicationUri(clusterId, action, '');
    return uris.flatMap((uri) => (uri.startsWith(prefix) ? uri.slice(prefix.length) : []));
  };
  return { read: listsFor('read'), write: listsFor('write') };
}

/** A store node names each replica `APPLICATION-HASH` when it issues the certificate. */
export const applicationOfReplica = (replica: string): string => replica.replace(/-[^-]*$/, '');

export const mayUseList = ({ read, write }: ListRights, action: keyof ListRights, list: string): boolean =>
  write.includes(list) || (action === 'read' && read.includes(list));

/** @throws TriptychError ACCESS_DENIED */
export function requireList(rights: ListRights, action: keyof ListRights, list: string): void {
  if (mayUseList(rights, action, list)) return;
  const message = `the credential of this application does not allow it to ${action} the list ${list}`;
  throw new TriptychError('ACCESS_DENIED', message, { list }, { reasonCode: 'role-not-allowed' });
}

export const isBuiltInList = (name: string): boolean => (BUILT_IN_LIST_TABLES as readonly string[]).includes(name);

/** Returns the name of the list that a row belongs to, or null if it belongs to none. */
export function listOfRow(key: RowKey): string | null {
  if (isBuiltInList(key.table)) return key.table;
  const list = (declaredListOf(key) ?? sharedListOf(key))?.list;
  return list === undefined || isBuiltInList(list) ? null : list;
}
