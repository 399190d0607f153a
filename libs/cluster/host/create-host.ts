/** Creates the data directory of a host, for `triptych init` and `triptych join`. */
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { ADMIN_API, callTo } from '@app/admin-api';
import { newCredential } from '@app/certificates';
import {
  AdminClient,
  NoResponse,
  createCluster,
  type HostRequest,
  type JoinToken,
  type ProvisionedHost,
  redeemInvitation,
} from '@app/cluster-agent';
import {
  type HostAddress,
  isLoopback,
  type NewCluster,
  type NewHost,
  noKeysIn,
  publicKeysIn,
  textOfAddresses,
} from '@app/environment';
import { decodeText, replaceFile } from '@app/files';
import { usableMemoryBytes } from '@app/runtime';
import { CommandError, UsageError } from '@app/terminal';
import { availableCores } from './available-cores.js';
import { filesOf, portsOf, ROLES } from './host-directory.js';
import { createSettings, saveWorkers } from './settings-file.js';

const KEYS_MAX_BYTES = 512 * 1024;
/** Enough for the two copies of the cluster state, with room to spare. */
const TRIAL_BYTES = 4 * 1024 * 1024;
const PROBE = callTo(ADMIN_API.state, { timeoutMs: 2_000 });

/** The largest number that has been tested on three hosts. */
const DEFAULT_WORKERS_MAX = 16;
const WORKER_BYTES = 512 * 1024 * 1024;

export interface CreatedHost extends ProvisionedHost {
  readonly workers: number;
}

/** Returns one worker for each core that this process may use, as far as its memory allows. Both respect a container's limits. */
export function defaultWorkers(
  { host }: HostAddress,
  cores: number = availableCores(),
  memoryBytes: number = usableMemoryBytes(),
): number {
  // Hosts with a loopback address share the cores and the ports of one machine.
  if (isLoopback(host) || process.platform !== 'linux') return 1;
  return Math.max(1, Math.min(cores, Math.floor(memoryBytes / WORKER_BYTES), DEFAULT_WORKERS_MAX));
}

/**
 * Creates a cluster whose only host is this one.
 * @throws CommandError with the reason, after which nothing has changed
 */
export async function initHost(cluster: NewCluster, awaitsRestore: boolean): Promise<CreatedHost> {
  const { clusterId = `triptych-${randomBytes(4).toString('hex')}`, authKeys } = cluster;
  const variables = { ...cluster.variables, ...(authKeys !== null && { TRIPTYCH_AUTH_KEYS: sharedKeys(authKeys) }) };
  const initial = { variables, ...(awaitsRestore && { restore: { state: 'awaited' as const } }) };
  return createHost(cluster, async (request) => createCluster(clusterId, request, initial));
}

/**
 * Redeems the token. Local checks run first, so that a failed check does not use up the token.
 * @throws CommandError with the reason, after which nothing has changed on this host
 */
export async function joinHost(token: JoinToken, host: NewHost, isNewZone = false): Promise<CreatedHost> {
  if (isLoopback(host.address.host) && !isLoopback(token.address.host)) {
    throw new UsageError(
      `--advertise ${host.address.host} is a loopback address, but the cluster is at ${token.address.host}: give an address that the other hosts can reach`,
    );
  }
  return createHost(host, async (request) => {
    await requireVacant(host.address);
    return redeemInvitation(token, { ...request, isNewZone });
  });
}

/** The address of a stopped host can be reused, so only a response on one of the admin ports counts. */
async function requireVacant({ host, port }: HostAddress): Promise<void> {
  const client = new AdminClient(newCredential(Date.now()));
  const responds = (adminPort: number): Promise<unknown> =>
    client
      .call({ host, port: adminPort, isTrusted: () => false }, PROBE)
      .catch((error: unknown) => error instanceof NoResponse && error.kind === 'untrusted');
  const responses = await Promise.all(ROLES.map((role) => responds(portsOf(port, role).adminPort)));
  client.close();
  if (responses.includes(true))
    throw new CommandError(
      `a host is already running at ${textOfAddresses([{ host, port }])}: set --advertise and --port to this host's address, or stop the other host`,
    );
}

async function createHost(
  { directory, zone, address, workers: chosen }: NewHost,
  provision: (request: HostRequest) => Promise<ProvisionedHost>,
): Promise<CreatedHost> {
  const files = filesOf(directory);
  const own = [files.settings, files.adminToken, files.rows, files.agents];
  const existing = own.find((file) => existsSync(file));
  if (existing !== undefined) {
    const remedy = existsSync(files.settings) ? 'start this host with triptych serve, or choose' : 'choose';
    throw new CommandError(
      `${directory} is already in use, because it contains ${path.basename(existing)}: ${remedy} another directory`,
    );
  }
  let created: string | undefined;
  try {
    created = mkdirSync(directory, { recursive: true, mode: 0o700 });
    // A token works only once, so find out first whether the directory is writable and has room.
    const trial = mkdtempSync(path.join(directory, 'probe-'));
    try {
      writeFileSync(path.join(trial, 'trial'), randomBytes(TRIAL_BYTES), { flush: true });
    } finally {
      rmSync(trial, { recursive: true });
    }
    const host = await provision({ zone, directories: { store: files.agent('store'), gateway: files.agent('gateway') } });
    replaceFile(files.adminToken, `${randomBytes(32).toString('hex')}\n`);
    createSettings(files.settings, address);
    const workers = chosen ?? defaultWorkers(address);
    saveWorkers(files.settings, workers);
    return { ...host, workers };
  } catch (error) {
    const isSystemError = error instanceof Error && 'syscall' in error;
    // Clean up only after a system error. If the token was rejected, this command has written nothing, so any files belong to a
    // concurrent command.
    if (isSystemError) for (const file of own.filter((one) => existsSync(one))) rmSync(file, { recursive: true });
    if (created !== undefined) removeIfEmpty(directory, created);
    throw isSystemError ? new CommandError(`cannot create a host in ${directory}: ${error.message}`, { cause: error }) : error;
  }
}

/** Removes `directory` and its parents up to `last`, as long as they are empty. */
function removeIfEmpty(directory: string, last: string): void {
  if (readdirSync(directory).length > 0) return;
  rmdirSync(directory);
  if (directory !== last) removeIfEmpty(path.dirname(directory), last);
}

/** Returns a URL unchanged. For a path, returns the keys in the file, because the other hosts do not have that file. */
export function sharedKeys(place: string, option = '--auth-keys'): string {
  if (!path.isAbsolute(place)) return place;
  const name = `${option} ${place}`;
  try {
    const bytes = readFileSync(place);
    if (bytes.length > KEYS_MAX_BYTES) throw new Error(`${name} is larger than ${KEYS_MAX_BYTES} bytes`);
    const keys = publicKeysIn(decodeText(bytes, name), name);
    if (keys.length === 0) throw noKeysIn(name);
    return JSON.stringify({ keys });
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    throw new UsageError(code === undefined ? message : `${name} cannot be read: ${code}`, { cause: error });
  }
}
