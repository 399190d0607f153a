/** Creates the agent directories of a host, for a new cluster or with a join token. */
import { randomBytes } from 'node:crypto';
import type { Applicant, Enrolled, ProcessRole } from '@app/admin-api';
import { type CertifiedKey, newManagedAuthority } from '@app/certificates';
import { TriptychError } from '@app/contracts';
import { retried } from '@app/runtime';
import { CommandError, UsageError } from '@app/terminal';
import { NoResponse } from './admin-client.js';
import { createAgentDirectory } from './agent-directory.js';
import { type AgentPorts, systemPorts } from './agent-ports.js';
import { ClusterState } from './cluster-state.js';
import { enroll } from './enrollment.js';
import type { JoinToken } from './join-token.js';
import { newHostNames } from './process-names.js';
import { change, type StateChanges } from './state-keys.js';

export interface HostRequest {
  readonly zone: string;
  /** Whether the host may add its zone to a cluster that has three already. */
  readonly isNewZone?: boolean;
  /** The agent directory of each role. */
  readonly directories: Readonly<Record<ProcessRole, string>>;
}

export interface ProvisionedHost {
  readonly clusterId: string;
  /** The name of the store node, or null if the token was only for a gateway. */
  readonly store: string | null;
  readonly gateway: string;
}

/**
 * No store node has an address yet, so the gateway's agent needs the admin port of this host's store node in its `seeds`.
 * @param initial further entries of the cluster state, such as `variables`
 */
export function createCluster(clusterId: string, { zone, directories }: HostRequest, initial: StateChanges): ProvisionedHost {
  const { clock, fingerprintOf, newCredential } = systemPorts;
  const nowMs = clock.wallMs();
  const state = new ClusterState({}, clock);
  const names = newHostNames(state, zone);
  const processes = (['gateway', 'store'] as const).map((role) => ({
    role,
    name: names[role],
    credential: newCredential(nowMs),
  }));
  state.set({ ...initial, authorities: [newManagedAuthority(clusterId)], 'token-secrets': [randomBytes(32).toString('hex')] });
  for (const { role, name, credential } of processes)
    state.set(change(`process/${name}`, { role, zone, key: fingerprintOf(credential.certificate), address: null }));
  for (const process of processes)
    createAgentDirectory(directories[process.role], { clusterId, ...process }, state.entriesFor(process.role));
  return { clusterId, ...names };
}

/**
 * Redeems a token for a host or a gateway. It writes nothing unless the cluster accepts the token.
 * @throws CommandError with the reason
 */
export async function redeemInvitation(
  token: JoinToken,
  { zone, isNewZone, directories }: HostRequest,
  ports: AgentPorts = systemPorts,
): Promise<ProvisionedHost> {
  const { clock, files, fingerprintOf, newCredential } = ports;
  if (token.for === 'operator') throw new UsageError('this token is for an operator: use it with triptych context add');
  const [store, gateway] = [newCredential(clock.wallMs()), newCredential(clock.wallMs())];
  const invited = { invitation: token.id, zone, isNewZone };
  const { clusterId, names, entries } = await (token.for === 'host'
    ? redeem(token, store, { for: 'host', ...invited, gatewayKey: fingerprintOf(gateway.certificate) }, ports)
    : redeem(token, gateway, { for: 'gateway', ...invited }, ports));
  const host = { clusterId, store: token.for === 'host' ? names[0]! : null, gateway: names.at(-1)! };
  const shared = new ClusterState(entries, clock).entriesFor('gateway');
  createAgentDirectory(
    directories.gateway,
    { clusterId, name: host.gateway, role: 'gateway', credential: gateway },
    shared,
    files,
  );
  if (host.store !== null)
    createAgentDirectory(directories.store, { clusterId, name: host.store, role: 'store', credential: store }, entries, files);
  return host;
}

const RETRY_FOR_MS = 15_000;
const RETRY_MS = 1_000;

/**
 * Enrolls a credential at the store node that issued the token. It retries for a while, because nodes may be restarting.
 * @throws CommandError with the reason
 */
export async function redeem(
  token: JoinToken,
  credential: CertifiedKey,
  applicant: Applicant,
  { clock, clientOf }: AgentPorts = systemPorts,
): Promise<Enrolled> {
  const client = clientOf(credential);
  try {
    return await retried(() => enroll(client, token.address, token.secret, applicant), {
      intervalMs: RETRY_MS,
      timeoutMs: RETRY_FOR_MS,
      clock,
      isTemporary: (error) =>
        error instanceof NoResponse ? error.kind !== 'untrusted' : (error as TriptychError).code === 'STORE_QUORUM_UNAVAILABLE',
    });
  } catch (error) {
    if (error instanceof TriptychError) throw new CommandError(error.message, { cause: error });
    if (!(error instanceof NoResponse)) throw error;
    throw new CommandError(`${error.message}. A token works only at the store node that issued it.`, { cause: error });
  } finally {
    client.close();
  }
}
