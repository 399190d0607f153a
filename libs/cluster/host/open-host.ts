/** Prepares a host's data directory for `triptych serve`. */
import { ADMIN_HOST } from '@app/admin-api';
import { type AgentIdentity, type ClusterState, openState, readIdentity } from '@app/cluster-agent';
import { type Environment, gatewayConfiguration, hostAddress, storeConfiguration, workerCount } from '@app/environment';
import { Ballast, tryLock } from '@app/files';
import { createLogger } from '@app/logging';
import { CommandError, UsageError } from '@app/terminal';
import { systemClock } from '@app/time';
import { filesOf, type HostFiles, type Role, ROLES } from './host-directory.js';
import { type Host, hostVariables, withoutEmpty } from './host-variables.js';
import type { RoleVariables } from './role-variables.js';
import type { ServeFlags } from './serve-flags.js';
import { readSettings, saveSetting, saveWorkers } from './settings-file.js';
import { exclusionOf, waitReason } from './start-conditions.js';
import { waitForCluster, type WaitingPorts, type WaitingRole } from './waiting-host.js';

export interface HostPorts extends WaitingPorts {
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
 * @throws UsageError if the host cannot start as it is configured; CommandError if it is already running or a port is in use; a system error
 */
export async function openHost(
  directory: string,
  flags: Pick<ServeFlags, 'role' | 'advertise' | 'workers'>,
  ports: HostPorts,
): Promise<OpenHost> {
  const files = filesOf(directory);
  const identities = identitiesIn(directory, flags.role);
  const host = hostOf(files, flags, ports.environment);
  const { address } = host;
  const workers = workerCount(flags, host.settings);
  new Ballast(files.rows).releaseIfFull();
  const locks: { release(): void }[] = [];
  const unlock = (): void => locks.forEach((held) => held.release());
  try {
    for (const { role } of identities) locks.push(lock(files, role, directory));
    if (flags.advertise !== undefined) saveSetting(files.settings, 'TRIPTYCH_ADVERTISE', address.host);
    // The store node would reshard at its next start if a gateway beside it changed the saved number.
    if (flags.workers !== undefined && (flags.role !== 'gateway' || host.store === null)) saveWorkers(files.settings, workers);
    return { ...(await untilStartable(host, identities, directory, ports)), unlock };
  } catch (error) {
    unlock();
    const { code, address: bound, port } = error as NodeJS.ErrnoException & { readonly address?: string; readonly port?: number };
    if (code !== 'EADDRINUSE') throw error;
    const note = bound === ADMIN_HOST && address.host !== bound ? ', where every host also binds its admin ports' : '';
    throw new CommandError(
      `port ${port} is in use on ${bound}${note}: stop the program that uses it, or change TRIPTYCH_PORT in ${files.settings}`,
    );
  }
}

/**
 * Returns the gateway's variables, for an existing application that takes that role. Unlike `openHost`, it does not wait, because
 * the application must start even if the cluster is down. It takes no lock, because the admin port keeps a second process
 * from starting.
 * @throws UsageError if the directory is not that of a host, or the host was removed
 */
export function applicationVariables(directory: string, environment: Environment): Environment {
  const files = filesOf(directory);
  const [identity] = identitiesIn(directory, 'gateway') as [AgentIdentity];
  const state = openState(files.agent('gateway'), systemClock);
  const reason = exclusionOf(identity, state);
  if (reason !== null) throw excluded(reason, directory);
  return hostVariables(hostOf(files, {}, environment), identity, state);
}

function hostOf(files: HostFiles, flags: Partial<Pick<ServeFlags, 'advertise'>>, environment: Environment): Host {
  const settings = { ...withoutEmpty(readSettings(files.settings)), ...withoutEmpty(environment) };
  return { files, address: hostAddress(flags, settings), settings, store: readIdentity(files.agent('store'))?.name ?? null };
}

const excluded = (reason: string, directory: string): UsageError =>
  new UsageError(`${reason}: to use this host again, delete ${directory} and run triptych join with a new token`);

async function untilStartable(
  host: Host,
  identities: readonly AgentIdentity[],
  directory: string,
  ports: HostPorts,
): Promise<RoleVariables> {
  const stateOf = ({ role }: AgentIdentity): ClusterState => openState(host.files.agent(role), systemClock);
  const isIncluded = (identity: AgentIdentity): boolean => exclusionOf(identity, stateOf(identity)) === null;
  const variablesOf = (identity: AgentIdentity): Environment => hostVariables(host, identity, stateOf(identity));
  const roleOf = (identity: AgentIdentity): WaitingRole => {
    const { role, name } = identity;
    const configuration = (role === 'store' ? storeConfiguration : gatewayConfiguration)(variablesOf(identity));
    const log = createLogger({ role, node: name, zone: configuration.zone }, configuration.logLevel, ports.destination);
    return { configuration, log, reasonOf: ({ state, hasSynced }) => waitReason(host, identity, state, hasSynced) };
  };
  if (identities.some((identity) => waitReason(host, identity, stateOf(identity), false) !== null))
    await waitForCluster(identities.filter(isIncluded).map(roleOf), ports);

  const included = identities.filter(isIncluded);
  const reason = identities.flatMap((identity) => exclusionOf(identity, stateOf(identity)) ?? []).join(', and ');
  if (included.length === 0) throw excluded(reason, directory);
  if (reason !== '') roleOf(included[0]!).log.warn({ reason }, 'only one role of this host starts');
  return Object.fromEntries(included.map((identity) => [identity.role, variablesOf(identity)]));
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
