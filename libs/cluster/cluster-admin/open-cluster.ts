/** Decides which cluster a command works on. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { openState, readIdentity, storesIn } from '@app/cluster-agent';
import { type Environment, localPath } from '@app/environment';
import { shellQuoted, UsageError } from '@app/terminal';
import { systemClock } from '@app/time';
import type { ClusterConnection, Origin } from './cluster-connection.js';
import { CLUSTER_FILE } from './cluster-file.js';
import { localConnection } from './local-connection.js';
import { productionConnection, seedsAccess } from './production-connection.js';
import { Contexts } from './remote/contexts.js';
import { EntryPoint, type KnownCluster } from './remote/entry-point.js';
import { fail, remoteAccess } from './remote/remote-access.js';
import { tunneledWire } from './remote/tunneled-wire.js';

export interface ClusterChoice {
  /** `--data`: the directory of a local cluster or of a host. */
  readonly data?: string | undefined;
  /** `--context`. */
  readonly context?: string | undefined;
  /** Whether the command uses `variables()` and `network()`. In production, this requires the role admin. */
  readonly wire?: boolean;
}

/**
 * Uses the first of these that is present: `--context`, `--data`, TRIPTYCH_CONTEXT, TRIPTYCH_CLUSTER_DIR, TRIPTYCH_SEEDS,
 * TRIPTYCH_DATA, the directory `.triptych`, and the current context. Without `wire`, nothing is sent until a method is called.
 * @throws CommandError if the context or the directory cannot be used; UsageError if a local cluster in a parent directory could be
 *   meant as well as the current context
 */
export async function openCluster(choice: ClusterChoice, environment: Environment): Promise<ClusterConnection> {
  const remote = remoteOf(choice, environment);
  if (remote === null) return connectCluster(choice.data, environment);
  const entry = new EntryPoint(remote.known);
  if (choice.wire !== true) return productionConnection(remote.origin, remoteAccess(entry, null), environment);
  // The variables of a process are enough to reach the store nodes directly, unless its agent manages its certificate.
  const { TRIPTYCH_SEEDS, TRIPTYCH_TLS, TRIPTYCH_TLS_DIR } = environment;
  const isDirect =
    remote.origin.kind === 'variables' && TRIPTYCH_SEEDS && (TRIPTYCH_TLS_DIR || (TRIPTYCH_TLS || 'off') === 'off');
  const wire = isDirect ? seedsAccess(environment) : await tunneledWire(entry, environment).catch(fail);
  return productionConnection(remote.origin, remoteAccess(entry, wire), environment);
}

/**
 * Selects a cluster without a credential; commands use `openCluster`. Nothing is read or opened until a method is called.
 * @param data the value of `--data`. If it is absent, TRIPTYCH_SEEDS selects a production deployment. If both are absent, the
 *   local cluster in TRIPTYCH_DATA or `.triptych` is used.
 */
export function connectCluster(data: string | undefined, environment: Environment): ClusterConnection {
  if (data === undefined && environment['TRIPTYCH_SEEDS'])
    return productionConnection({ kind: 'seeds' }, seedsAccess(environment), environment);
  return localConnection(dataDirectoryOf(data, environment), environment);
}

export interface DescribedChoice {
  /** Names the cluster, and what selected it. */
  readonly text: string;
  /** The name of the current context, if nothing else selects the cluster. */
  readonly currentContext: string | null;
}

/** Describes the cluster that `openCluster` would select, without contacting it. */
export function describeChoice(choice: ClusterChoice, environment: Environment): DescribedChoice {
  const remote = remoteOf(choice, environment);
  if (remote !== null)
    return { text: `the cluster ${remote.clusterId} (${remote.selectedBy})`, currentContext: remote.currentContext ?? null };
  const { TRIPTYCH_SEEDS, TRIPTYCH_CLUSTER_ID = 'without a name' } = environment;
  if (choice.data === undefined && TRIPTYCH_SEEDS)
    return { text: `the cluster ${TRIPTYCH_CLUSTER_ID} (TRIPTYCH_SEEDS=${TRIPTYCH_SEEDS})`, currentContext: null };
  return { text: `the local cluster in ${dataDirectoryOf(choice.data, environment)}`, currentContext: null };
}

/** Returns the absolute path of a local cluster's data directory. */
export function dataDirectoryOf(data: string | undefined, environment: Environment): string {
  return data === undefined ? localPath(environment['TRIPTYCH_DATA'] || '.triptych', 'TRIPTYCH_DATA') : localPath(data, '--data');
}

interface Remote {
  readonly origin: Origin;
  readonly known: KnownCluster;
  readonly clusterId: string;
  readonly selectedBy: string;
  readonly currentContext?: string;
}

function remoteOf({ data, context }: ClusterChoice, environment: Environment): Remote | null {
  const { TRIPTYCH_CONTEXT, TRIPTYCH_CLUSTER_DIR, TRIPTYCH_SEEDS, TRIPTYCH_DATA } = environment;
  const contexts = new Contexts(environment);
  const ofContext = (name: string): Remote => ({
    origin: { kind: 'context', name },
    known: contexts.open(name),
    clusterId: contexts.read(name).clusterId,
    selectedBy: `context ${name}`,
  });
  if (context !== undefined) return ofContext(context);
  if (data === undefined) {
    if (TRIPTYCH_CONTEXT) return ofContext(TRIPTYCH_CONTEXT);
    const host = TRIPTYCH_CLUSTER_DIR ? hostCredentialIn(localPath(TRIPTYCH_CLUSTER_DIR, 'TRIPTYCH_CLUSTER_DIR')) : null;
    if (host !== null)
      return { ...host, origin: { kind: 'variables' }, selectedBy: `TRIPTYCH_CLUSTER_DIR=${TRIPTYCH_CLUSTER_DIR}` };
    if (TRIPTYCH_SEEDS) return null;
  }
  const directory = dataDirectoryOf(data, environment);
  const host = hostCredentialIn(path.join(directory, 'cluster'));
  if (host !== null) return { ...host, origin: { kind: 'host', directory }, selectedBy: `the host in ${directory}` };
  const current = data === undefined && !TRIPTYCH_DATA && !existsSync(directory) ? contexts.current() : null;
  if (current === null) return null;
  const local = clusterAbove(path.dirname(directory));
  if (local === null) return { ...ofContext(current), currentContext: current };
  throw new UsageError(
    `either the cluster in a parent directory or the current context could be meant: add --data ${shellQuoted(local)} or --context ${current}`,
  );
}

/** Returns the nearest `.triptych` above the directory that belongs to a local cluster or a host. */
function clusterAbove(directory: string): string | null {
  const parent = path.dirname(directory);
  if (parent === directory) return null;
  const data = path.join(parent, '.triptych');
  return [CLUSTER_FILE, 'cluster'].some((name) => existsSync(path.join(data, name))) ? data : clusterAbove(parent);
}

/**
 * Lets a command on a host of the cluster use the key of that host's process as its credential.
 * Looks for an agent's identity in the directory, and then in its subdirectories `store` and `gateway`. Returns null if there is
 * none. A store node's key grants full access, and a gateway's key grants read-only access.
 */
function hostCredentialIn(parent: string): Pick<Remote, 'known' | 'clusterId'> | null {
  for (const directory of [parent, path.join(parent, 'store'), path.join(parent, 'gateway')]) {
    const identity = readIdentity(directory);
    if (identity === null) continue;
    const known: KnownCluster = {
      credential: identity.credential,
      nodes() {
        const stores = storesIn(openState(directory, systemClock));
        const own = stores.filter(({ name }) => name === identity.name).map(({ address }) => ({ ...address, host: '127.0.0.1' }));
        const others = stores.filter(({ name }) => name !== identity.name).map(({ address }) => address);
        const addresses = [...own, ...others].map(({ host, adminPort }) => ({ host, port: adminPort }));
        return { addresses, keys: stores.map(({ key }) => key) };
      },
    };
    return { known, clusterId: identity.clusterId };
  }
  return null;
}
