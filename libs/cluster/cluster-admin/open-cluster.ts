/** Decides which cluster a command works on. */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { type Environment, localPath } from '@app/environment';
import { type ClusterConnection, connectCluster, dataDirectoryOf, type Origin } from './cluster-connection.js';
import { Contexts } from './remote/contexts.js';
import { EntryPoint, type KnownCluster } from './remote/entry-point.js';
import { hostCredentialIn } from './remote/host-credential.js';
import { fail, remoteConnection } from './remote/remote-connection.js';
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
 * @throws CommandError if the context or the directory cannot be used
 */
export async function openCluster(choice: ClusterChoice, environment: Environment): Promise<ClusterConnection> {
  const remote = remoteOf(choice, environment);
  if (remote === null) return connectCluster(choice.data, environment);
  const entry = new EntryPoint(remote.known);
  if (choice.wire !== true) return remoteConnection(remote.origin, entry, null);
  // The variables of a process are enough to reach the store nodes directly, unless its agent manages its certificate.
  const { TRIPTYCH_SEEDS, TRIPTYCH_TLS, TRIPTYCH_TLS_DIR } = environment;
  const isDirect =
    remote.origin.kind === 'variables' && TRIPTYCH_SEEDS && (TRIPTYCH_TLS_DIR || (TRIPTYCH_TLS || 'off') === 'off');
  const wire = isDirect ? connectCluster(undefined, environment) : await tunneledWire(entry, environment).catch(fail);
  return remoteConnection(remote.origin, entry, wire);
}

interface Remote {
  readonly origin: Origin;
  readonly known: KnownCluster;
}

function remoteOf({ data, context }: ClusterChoice, environment: Environment): Remote | null {
  const { TRIPTYCH_CONTEXT, TRIPTYCH_CLUSTER_DIR, TRIPTYCH_SEEDS, TRIPTYCH_DATA } = environment;
  const contexts = new Contexts(environment);
  const ofContext = (name: string): Remote => ({ origin: { kind: 'context', name }, known: contexts.open(name) });
  if (context !== undefined) return ofContext(context);
  if (data === undefined) {
    if (TRIPTYCH_CONTEXT) return ofContext(TRIPTYCH_CONTEXT);
    const known = TRIPTYCH_CLUSTER_DIR ? hostCredentialIn(localPath(TRIPTYCH_CLUSTER_DIR, 'TRIPTYCH_CLUSTER_DIR')) : null;
    if (known !== null) return { origin: { kind: 'variables' }, known };
    if (TRIPTYCH_SEEDS) return null;
  }
  const directory = dataDirectoryOf(data, environment);
  const known = hostCredentialIn(path.join(directory, 'cluster'));
  if (known !== null) return { origin: { kind: 'host', directory }, known };
  const current = data === undefined && !TRIPTYCH_DATA && !existsSync(directory) ? contexts.current() : null;
  return current === null ? null : ofContext(current);
}
