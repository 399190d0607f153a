/** Prepares a host's data directory for `triptych serve`. */
import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { fingerprintOf } from '@app/certificates';
import { type AgentIdentity, type ClusterState, openState, processesIn, readIdentity } from '@app/cluster-agent';
import { type Environment, gatewayConfiguration, hostAddress, storeConfiguration } from '@app/environment';
import { tryLock } from '@app/files';
import { createLogger } from '@app/logging';
import { CommandError, UsageError } from '@app/terminal';
import { systemClock } from '@app/time';
import { bootstrapWait } from './bootstrap.js';
import { filesOf, type HostFiles, type Role, ROLES } from './host-directory.js';
import { type Host, hostVariables } from './host-variables.js';
import type { RoleVariables } from './role-variables.js';
import type { ServeFlags } from './serve-flags.js';
import { readSettings, saveSetting } from './settings-file.js';
import { type Waiting, waitForCluster } from './waiting-host.js';

export interface HostPorts extends Pick<Waiting, 'release' | 'signal'> {
  readonly environment: Environment;
  /** Receives the log lines. Default: standard output. */
  readonly destination?: { write(line: string): void };
}

export interface OpenHost extends RoleVariables {
  /** Releases the locks on the directory. They are also released if this object is garbage collected. */
  readonly unlock: () => void;
}

/**
 * Locks the directory for the roles to run, waits until these roles can start, and returns their variables.
 * @throws UsageError if the host cannot start as it is configured; CommandError if it is already running; a system error
 */
export async function openHost(
  directory: string,
  flags: Pick<ServeFlags, 'role' | 'advertise'>,
  ports: HostPorts,
): Promise<OpenHost> {
  const files = filesOf(directory);
  const identities = identitiesIn(directory, flags.role);
  const settings = { ...withoutEmpty(readSettings(files.settings)), ...withoutEmpty(ports.environment) };
  const address = hostAddress(flags, settings);
  const host: Host = { files, address, settings, store: readIdentity(files.agent('store'))?.name ?? null };
  const locks: { release(): void }[] = [];
  const unlock = (): void => locks.forEach((held) => held.release());
  try {
    for (const { role } of identities) locks.push(lock(files, role, directory));
    if (flags.advertise !== undefined) saveSetting(files.settings, 'TRIPTYCH_ADVERTISE', address.host);
    return { ...(await untilStartable(host, identities, directory, ports)), unlock };
  } catch (error) {
    unlock();
    throw error;
  }
}

async function untilStartable(
  host: Host,
  identities: readonly AgentIdentity[],
  directory: string,
  ports: HostPorts,
): Promise<RoleVariables> {
  const { files } = host;
  const stateOf = ({ role }: AgentIdentity): ClusterState => openState(files.agent(role), systemClock);
  const reasonOf = ({ role, name }: Pick<AgentIdentity, 'role' | 'name'>, state: ClusterState): string | null =>
    isListed(name, state) ? waitReason(files, role, state) : null;
  const roleOf = (identity: AgentIdentity): Waiting['roles'][number] => {
    const read = identity.role === 'store' ? storeConfiguration : gatewayConfiguration;
    const configuration = read(hostVariables(host, identity, stateOf(identity)));
    const names = { role: identity.role, node: identity.name, zone: configuration.zone };
    return { configuration, log: createLogger(names, configuration.logLevel, ports.destination) };
  };
  if (identities.some((identity) => reasonOf(identity, stateOf(identity)) !== null))
    await waitForCluster({ ...ports, roles: identities.map(roleOf), reasonOf: ({ options, state }) => reasonOf(options, state) });

  const removed = identities.filter((identity) => !isListed(identity.name, stateOf(identity)));
  if (removed.length === identities.length) {
    const names = `${removed.map(({ name }) => name).join(' and ')} ${removed.length > 1 ? 'were' : 'was'}`;
    throw new UsageError(
      `${names} removed from the cluster: to use this host again, delete ${directory} and run triptych join with a new token`,
    );
  }
  for (const identity of removed)
    roleOf(identity).log.warn({}, 'this role does not start, because it was removed from the cluster');
  const remaining = identities.filter((identity) => !removed.includes(identity));
  for (const identity of remaining) requireOwnName(identity, stateOf(identity), directory);
  return Object.fromEntries(remaining.map((identity) => [identity.role, hostVariables(host, identity, stateOf(identity))]));
}

function identitiesIn(directory: string, wanted: Role | undefined): AgentIdentity[] {
  const files = filesOf(directory);
  const all = ROLES.flatMap((role) => readIdentity(files.agent(role)) ?? []);
  if (all.length === 0)
    throw new UsageError(`${directory} is not the data directory of a host: run triptych init or triptych join first`);
  const chosen = all.filter(({ role }) => role === (wanted ?? role));
  if (chosen.length === 0) throw new UsageError(`--role is "${wanted}", but the host in ${directory} has only a ${all[0]!.role}`);
  return chosen;
}

function lock(files: HostFiles, role: Role, directory: string): { release(): void } {
  const held = tryLock(files.lock(role));
  if (held !== null) return held;
  throw new CommandError(`another process is already running the ${role === 'store' ? 'store node' : role} of ${directory}`);
}

/** An empty variable counts as unset. */
const withoutEmpty = (variables: Environment): Environment =>
  Object.fromEntries(Object.entries(variables).filter(([, value]) => value));

const isListed = (name: string, state: ClusterState): boolean => processesIn(state).some((process) => process.name === name);

function requireOwnName({ name, credential }: AgentIdentity, state: ClusterState, directory: string): void {
  if (state.get(`process/${name}`)?.key === fingerprintOf(credential.certificate)) return;
  throw new UsageError(
    `another host that joined at the same time has the name ${name}: delete ${directory} and run triptych join with a new token`,
  );
}

function waitReason(files: HostFiles, role: Role, state: ClusterState): string | null {
  if (state.get('bootstrap') === undefined)
    return bootstrapWait(processesIn(state).filter((process) => process.role === 'store'));
  // A store node signs its own certificate.
  if (role === 'store') return null;
  const file = path.join(files.agent(role), 'tls/tls.crt');
  const isValid = existsSync(file) && new X509Certificate(readFileSync(file)).validToDate.getTime() > systemClock.wallMs();
  return isValid ? null : "waiting for a store node to issue the gateway's certificate";
}
