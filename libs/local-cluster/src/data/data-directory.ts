/**
 * Opens, validates and locks the data directory of a local cluster. `--fresh` deletes only the entries listed here.
 *
 *     cluster.json          the processes; marks the directory as a cluster's
 *     metrics-targets.json  the metrics ports, for Prometheus
 *     lock                  held while a supervisor runs; never deleted
 *     cluster.secret        signs retry tokens and cursors, which therefore remain valid after a restart
 *     admin.token           gives access to the admin ports of gateways and store nodes
 *     auth.key              with --auth: the private key that signs access tokens
 *     auth.keys.json        the public key, with which gateways verify them
 *     admin.sock            the supervisor's socket
 *     backups.json          the state of the backups, for `triptych status`
 *     engines.json          during and after a migration: which engine receives the writes
 *     certificates          TLS certificates, and the key that signs them
 *     builds                copies of the builds that the processes run
 *     region-2, region-3    the data directories of additional regions
 *     <name>/log            the output of a process; a large log is renamed to log.1 at the next start
 *     <name>/cluster        the key of a process, and its copy of the cluster state
 *     <name>/data           the data of a store node
 */
import { randomBytes, randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import path from 'node:path';
import { type ClusterConfiguration, ENGINES_FILE, type EnginesRecord, readEnginesFile } from '@app/environment';
import { ID_PATTERN, isSystemFile } from '@app/contracts';
import { RESTORING } from '@app/backup';
import {
  ADMIN_SOCKET,
  ADMIN_TOKEN_FILE,
  adminSocketIn,
  BACKUPS_FILE,
  CERTIFICATES,
  certificatesIn,
  CLUSTER_FILE,
  type ClusterRecord,
  PRIVATE_KEY_FILE,
  readClusterFile,
  ROTATION_LOCK,
  SECRET_FILE,
} from '@app/cluster-admin';
import { cacheNamesOf, NO_CHANGES, type ClusterLayout } from '../plan/cluster-plan.js';
import { CommandError } from '@app/terminal';
import { type RequestedEngines, engineProblem } from './current-engine.js';
import { replaceFile, tryLock } from '@app/files';
import { PUBLIC_KEYS_FILE } from '../access/local-issuer.js';
import { killLeftovers } from './leftover-processes.js';
import { METRICS_TARGETS } from '../monitoring/metrics-targets.js';

export const LOCK_FILE = 'lock';
/** The names and subdirectories of the regions after the first. */
export const FURTHER_REGIONS = ['region-2', 'region-3'];
const BUILDS = 'builds';
/** In order of deletion. cluster.json is last, so that an interrupted deletion can be repeated. */
const OWN_FILES = [
  SECRET_FILE,
  ADMIN_TOKEN_FILE,
  PRIVATE_KEY_FILE,
  PUBLIC_KEYS_FILE,
  ADMIN_SOCKET,
  BACKUPS_FILE,
  ENGINES_FILE,
  CERTIFICATES,
  BUILDS,
  RESTORING,
  ROTATION_LOCK,
  METRICS_TARGETS,
  CLUSTER_FILE,
];

export interface DataDirectory {
  /** An absolute path. */
  readonly path: string;
  readonly clusterId: string;
  /** Undefined if it equals the cluster id. */
  readonly storeId: string | undefined;
  readonly secretFile: string;
  readonly adminTokenFile: string;
  readonly adminSocket: string;
  readonly certificates: string;
  readonly builds: string;
  /** The record of the last run, or null for a new cluster. */
  readonly previous: ClusterRecord | null;
  /** Null if no migration is recorded. */
  readonly engines: EnginesRecord | null;
  /** The names of leftover processes from the last run that had to be killed. */
  readonly ended: readonly string[];
  release(): void;
}

export interface DataDirectoryRequest extends RequestedEngines {
  readonly path: string;
  readonly layout: ClusterLayout;
  readonly fresh: boolean;
  /** Applies only to a new cluster. */
  readonly storeId?: string | undefined;
}

/**
 * Returns the requested layout. Values that were not set explicitly come from the existing cluster, if there is one.
 * @throws CommandError if cluster.json cannot be read
 */
export function layoutFor({ dataDirectory, fresh, zones, nodesPerZone, isGiven }: RequestedLayout): ClusterLayout {
  const existing = fresh ? null : orFail(dataDirectory, () => readClusterFile(dataDirectory));
  return {
    zones: isGiven.zones || existing === null ? zones : existing.zones,
    nodesPerZone: isGiven.nodesPerZone || existing === null ? nodesPerZone : existing.nodesPerZone,
  };
}

type RequestedLayout = Pick<ClusterConfiguration, 'dataDirectory' | 'fresh' | 'zones' | 'nodesPerZone' | 'isGiven'>;

/** @throws CommandError if the directory is in use, not writable or not a cluster's, or has another layout, engine or format */
export async function openDataDirectory(request: DataDirectoryRequest): Promise<DataDirectory> {
  const { path: requested, layout, fresh, cassandra, migration } = request;
  const directory = path.resolve(requested);
  const lock = orFail(directory, () => {
    makeDirectory(directory);
    // Check before locking, so that no lock file is left in an unrelated directory.
    requireClusterDirectory(directory);
    return tryLock(path.join(directory, LOCK_FILE));
  });
  if (lock === null) throw inUse(directory);
  try {
    const found = orFail(directory, () => readClusterFile(directory));
    const engines = found === null || fresh ? null : orFail(directory, () => readEnginesFile(directory, found.clusterId));
    if (found !== null && !fresh) {
      if (migration === undefined && found.hadBothEngines !== true) requireEngine(directory, found, cassandra && 'cassandra');
      const problem = engineProblem(directory, engines, request);
      if (problem !== null) throw new CommandError(problem);
      requireLayout(directory, found, layout);
    }
    // Kill leftover processes before calling `empty`, which deletes the record of their pids.
    const ended = found === null ? [] : await killLeftovers(found);
    if (fresh && found !== null) await removeFurtherRegions(directory, layout);
    return orFail(directory, () => {
      if (fresh) empty(directory, found);
      const previous = fresh ? null : found;
      return {
        path: directory,
        clusterId: previous?.clusterId ?? randomUUID(),
        storeId: previous === null ? request.storeId : previous.storeId,
        secretFile: secretIn(directory, SECRET_FILE),
        adminTokenFile: secretIn(directory, ADMIN_TOKEN_FILE),
        adminSocket: adminSocketIn(directory),
        certificates: certificatesIn(directory),
        builds: path.join(directory, BUILDS),
        previous,
        engines,
        ended,
        release: () => lock.release(),
      };
    });
  } catch (error) {
    lock.release();
    throw error;
  }
}

/**
 * Creates a directory and its parents. It avoids mkdir's `recursive` option, which loops forever if the file system keeps
 * returning ENOENT, as /proc does.
 */
function makeDirectory(directory: string): void {
  if (existsSync(directory)) return;
  makeDirectory(path.dirname(directory));
  mkdirSync(directory, 0o700);
}

/**
 * Throws unless the directory belongs to a cluster or is unused. A directory without a cluster.json may contain only system files
 * and the remains of an interrupted first start.
 */
function requireClusterDirectory(directory: string): void {
  if (readClusterFile(directory) !== null) return;
  if (existsSync(path.join(directory, RESTORING))) {
    throw new CommandError(`the restore into ${directory} was interrupted: repeat it, or choose another directory with --data`);
  }
  const ownFiles = [LOCK_FILE, ...OWN_FILES];
  const foreign = readdirSync(directory).find((name) => !isSystemFile(name) && !ownFiles.includes(name.replace(/\.next$/, '')));
  if (foreign === undefined) return;
  throw new CommandError(
    `${directory} is not a cluster's data directory (it contains ${foreign} but no ${CLUSTER_FILE}): choose another one with --data`,
  );
}

function requireEngine(directory: string, previous: ClusterRecord, engine: 'cassandra' | undefined): void {
  if (previous.engine === engine) return;
  throw new CommandError(
    `${directory} contains a cluster with --engine ${previous.engine ?? 'triptych'}, not ${engine ?? 'triptych'}: ` +
      'start it with that engine, choose another directory with --data, or delete its data with --fresh',
  );
}

function requireLayout(directory: string, previous: ClusterRecord, requested: ClusterLayout): void {
  if (previous.zones === requested.zones && previous.nodesPerZone === requested.nodesPerZone) return;
  throw new CommandError(
    `${directory} contains a cluster with --zones ${previous.zones} --nodes-per-zone ${previous.nodesPerZone}, ` +
      `not ${requested.zones} and ${requested.nodesPerZone}: ` +
      'start it with that layout, choose another directory with --data, or delete its data with --fresh',
  );
}

function inUse(directory: string): CommandError {
  const pid = readClusterFile(directory)?.supervisor?.pid;
  const supervisor = pid === undefined ? '' : ` (supervisor pid ${pid})`;
  return new CommandError(
    `${directory} is in use by a running cluster${supervisor}: stop the cluster, or choose another directory with --data`,
  );
}

/**
 * Deletes the cluster's files. This includes the data of store nodes that have left, because a new cluster reuses their names,
 * and the cache logs of earlier runs.
 */
function empty(directory: string, found: ClusterRecord | null): void {
  const { processes = [], changes = NO_CHANGES } = found ?? {};
  const names = [...processes, ...changes.added].map(({ name }) => name);
  for (const name of [...names, ...changes.removed, ...(found ? cacheNamesOf(found) : []), ...OWN_FILES]) {
    if (ID_PATTERN.test(name)) rmSync(path.join(directory, name), { recursive: true, force: true });
  }
}

/** Opens each region before it deletes the region, which checks that it is not in use and kills its leftover processes. */
async function removeFurtherRegions(directory: string, layout: ClusterLayout): Promise<void> {
  for (const region of FURTHER_REGIONS.map((name) => path.join(directory, name)).filter((one) => existsSync(one))) {
    (await openDataDirectory({ path: region, layout, fresh: true })).release();
    orFail(region, () => rmSync(region, { recursive: true }));
  }
}

/** Returns the path of a file that contains a random secret. Creates the file if it does not exist. */
function secretIn(directory: string, name: string): string {
  const file = path.join(directory, name);
  if (!existsSync(file)) replaceFile(file, `${randomBytes(32).toString('hex')}\n`);
  return file;
}

function orFail<T>(directory: string, action: () => T): T {
  try {
    return action();
  } catch (error) {
    if (error instanceof CommandError) throw error;
    throw new CommandError(`${directory} cannot be used as a data directory: ${(error as Error).message}`, { cause: error });
  }
}
