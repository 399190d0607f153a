/** Looks up the processes and operators in the cluster state. */
import { createHash } from 'node:crypto';
import type { Caller, NamedProcess, StartedProcess } from '@app/admin-api';
import type { CertifiedName } from '@app/contracts';
import { accessVariablesIn } from '@app/environment';
import type { ClusterState } from './cluster-state.js';
import { linkedRegionsIn, regionCallerName, regionNames } from './regions/region-keys.js';
import { change, type CredentialEntry, type OperatorEntry, type StateChanges } from './state-keys.js';

export const isRemoved = (state: ClusterState, key: string): boolean => state.get(`removed/${key}`) !== undefined;

/** Returns the processes that have not been removed, sorted by name. */
export const processesIn = (state: ClusterState): readonly NamedProcess[] =>
  state.derived('processes', () =>
    state.list('process').flatMap(([name, entry]) => (isRemoved(state, entry.key) ? [] : { name, ...entry })),
  );

/** Returns the store nodes that have been started at least once. They need not be members. */
export const storesIn = (state: ClusterState): readonly StartedProcess[] =>
  state.derived('stores', () =>
    processesIn(state).filter((process): process is StartedProcess => process.role === 'store' && process.address !== null),
  );

/** Returns the names of the store nodes and gateways that were removed, unless a current process has the same name. */
export function removedProcessesIn(state: ClusterState): string[] {
  const current = new Set(processesIn(state).map(({ name }) => name));
  const names = state.list('removed').flatMap(([, { name, role }]) => (role === 'store' || role === 'gateway' ? name : []));
  return [...new Set(names)].filter((name) => !current.has(name));
}

/** Returns the TRIPTYCH_AUTH variables that the cluster has recorded for its gateways. */
export const accessRecordIn = (state: ClusterState): Record<string, string> =>
  accessVariablesIn(state.get('variables') ?? state.get('access-control') ?? {});

/** Returns the changes that revoke a process's key and delete its entry. */
export const removalOf = ({ name, role, key }: NamedProcess): StateChanges => ({
  ...change(`removed/${key}`, { name, role }),
  ...change(`process/${name}`, null),
});

const isRevoked = (state: ClusterState, { key, id }: OperatorEntry): boolean => isRemoved(state, key) || isRemoved(state, id);

export const operatorsIn = (state: ClusterState): (OperatorEntry & { readonly name: string })[] =>
  state.list('operator').flatMap(([name, entry]) => (isRevoked(state, entry) ? [] : { name, ...entry }));

/** Returns the changes that revoke an operator's credential. */
export const revocationOf = (name: string, { role, key, id }: OperatorEntry): StateChanges => ({
  ...change(`removed/${key}`, { name, role }),
  ...change(`removed/${id}`, { name, role }),
});

/** Returns undefined if the credential is unknown or revoked. */
export const credentialWith = (state: ClusterState, id: string): CredentialEntry | undefined =>
  isRemoved(state, id) ? undefined : state.get(`credential/${id}`);

/** Returns the valid credentials of all applications, oldest first. */
export const credentialsIn = (state: ClusterState): (CredentialEntry & { readonly id: string })[] =>
  state
    .list('credential')
    .flatMap(([id, entry]) => (isRemoved(state, id) ? [] : { id, ...entry }))
    .sort((a, b) => a.createdAt.localeCompare(b.createdAt));

const regionStoresIn = (state: ClusterState): Required<Pick<Caller, 'name' | 'role' | 'key'>>[] =>
  linkedRegionsIn(state).flatMap(({ clusterId, keys }) =>
    keys.stores.map(({ name, key }) => ({ name: regionCallerName(clusterId, name), role: 'region' as const, key })),
  );

/** Returns the process, operator or store node of a linked region that has this key, or an anonymous caller. */
export function callerWith(state: ClusterState, key: string): Caller {
  const known = [...processesIn(state), ...operatorsIn(state), ...regionStoresIn(state)].find(
    (principal) => principal.key === key,
  );
  return { name: known?.name ?? 'anonymous', role: known?.role ?? 'anonymous', key };
}

/**
 * Returns the identities with which an operator's commands call store nodes. The name includes a hash of the key, so that an old
 * certificate remains revoked when the operator receives a new credential under the same name.
 */
export function commandNames(clusterId: string, name: string, key: string): CertifiedName[] {
  const suffix = createHash('sha256').update(key).digest('hex').slice(0, 8);
  return ['gateway', 'backup'].map((role) => ({ clusterId, role, name: `command-${name.slice(0, 100)}-${suffix}` }));
}

/**
 * Returns the identities whose certificates are revoked. The name of a removed process is omitted if a current process uses it,
 * which can happen in a deployment that is configured by environment variables.
 */
export function revokedNames(state: ClusterState, clusterId: string): CertifiedName[] {
  const current = new Set(processesIn(state).map(({ name }) => name));
  const escaped = state
    .list('operator')
    .flatMap(([name, entry]) => (isRevoked(state, entry) ? commandNames(clusterId, name, entry.key) : []));
  const removed = state.list('removed').flatMap(([key, { name, role }]) => {
    const own = role === 'store' ? ['store', 'backup'] : role === 'gateway' ? [role] : [];
    const names = current.has(name) ? [] : own.map((one) => ({ clusterId, role: one, name }));
    return [...names, ...commandNames(clusterId, name, key)];
  });
  const foreign = linkedRegionsIn(state).flatMap((region) =>
    region.keys.removed.map((name) => regionNames(clusterId, regionCallerName(region.clusterId, name)).at(-1)!),
  );
  return [...removed, ...escaped, ...foreign];
}
