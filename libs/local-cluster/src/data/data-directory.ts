/**
 * The data directory of a cluster: recognised, locked, emptied on request, and refused if it belongs to something else.
 *
 *     cluster.json     what runs where; marks the directory as a cluster's
 *     metrics-targets.json  the metrics ports, for Prometheus (metrics-targets.ts)
 *     lock             held while a supervisor runs
 *     cluster.secret   signs retry tokens and cursors; kept over restarts, so that they stay valid
 *     admin.token      opens the admin ports of gateways and store nodes
 *     auth.key         with --auth: signs the tokens of users (local-issuer.ts)
 *     auth.keys.json   its public half, which gateways check them with
 *     admin.sock       the supervisor's admin socket
 *     backups.json     how its backups are doing, for `status` (backup/backup-report.ts)
 *     engines.json     during and after a migration: which engine gets the writes (current-engine.ts)
 *     certificates     for TLS between processes, with the key that signs them (libs/certificates)
 *     builds           the builds that processes run from (kept-builds.ts)
 *     <name>/log       the output of a process, appended; a large one becomes log.1 at the next start
 *     <name>/data      the data of a store node
 *
 * Emptying removes what is in this list and nothing else.
 */
import { randomBytes, randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import path from 'node:path';
import { type ClusterConfiguration, ENGINES_FILE, type EnginesRecord, readEnginesFile } from '@app/environment';
import { ID_PATTERN, isSystemFile } from '@app/contracts';
import { BACKUPS_FILE, RESTORING } from '@app/backup';
import { CLUSTER_FILE, readClusterFile, type ClusterRecord, ADMIN_SOCKET, ADMIN_TOKEN_FILE, adminSocketIn, CERTIFICATES, certificatesIn, PRIVATE_KEY_FILE, SECRET_FILE } from '@app/cluster-admin';
import { NO_CHANGES, type ClusterLayout } from '../plan/cluster-plan.js';
import { CommandError } from '@app/terminal';
import { type RequestedEngines, engineProblem } from './current-engine.js';
import { replaceFile, tryLock } from '@app/files';
import { PUBLIC_KEYS_FILE } from '../access/local-issuer.js';
import { killLeftovers } from './leftover-processes.js';
import { METRICS_TARGETS } from '../monitoring/metrics-targets.js';

export const LOCK_FILE = 'lock';
const BUILDS = 'builds';
/** In the order of removal: cluster.json last, so that an interrupted removal can be repeated. */
const OWN_FILES = [SECRET_FILE, ADMIN_TOKEN_FILE, PRIVATE_KEY_FILE, PUBLIC_KEYS_FILE, ADMIN_SOCKET, BACKUPS_FILE, ENGINES_FILE, CERTIFICATES, BUILDS, RESTORING, METRICS_TARGETS, CLUSTER_FILE];

export interface DataDirectory {
  /** Absolute. */
  readonly path: string;
  readonly clusterId: string;
  readonly secretFile: string;
  readonly adminTokenFile: string;
  readonly adminSocket: string;
  readonly certificates: string;
  readonly builds: string;
  /** The record of the last supervisor; null if the directory is new or was emptied. */
  readonly previous: ClusterRecord | null;
  /** Which engine gets the writes; null if no migration is recorded. */
  readonly engines: EnginesRecord | null;
  /** Names of processes that the last supervisor had left running, and that have now been killed. */
  readonly ended: readonly string[];
  release(): void;
}

export interface DataDirectoryRequest extends RequestedEngines {
  readonly path: string;
  readonly layout: ClusterLayout;
  readonly fresh: boolean;
}

/** The layout of the cluster in the directory, where nothing else was asked for. @throws CommandError if its cluster.json cannot be read */
export function layoutFor({ dataDirectory, fresh, zones, nodesPerZone, isGiven }: RequestedLayout): ClusterLayout {
  const existing = fresh ? null : orFail(dataDirectory, () => readClusterFile(dataDirectory));
  return {
    zones: isGiven.zones || existing === null ? zones : existing.zones,
    nodesPerZone: isGiven.nodesPerZone || existing === null ? nodesPerZone : existing.nodesPerZone,
  };
}

type RequestedLayout = Pick<ClusterConfiguration, 'dataDirectory' | 'fresh' | 'zones' | 'nodesPerZone' | 'isGiven'>;

/** @throws CommandError if the directory is in use, of another layout or engine, of a newer version, not a cluster's, or not writable */
export async function openDataDirectory(request: DataDirectoryRequest): Promise<DataDirectory> {
  const { path: requested, layout, fresh, cassandra, migration } = request;
  const directory = path.resolve(requested);
  const lock = orFail(directory, () => {
    makeDirectory(directory);
    // First, so that no lock file is left in somebody else's directory.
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
    // Before emptying the directory, which removes the record of them.
    const ended = found === null ? [] : await killLeftovers(found);
    return orFail(directory, () => {
      if (fresh) empty(directory, found);
      const previous = fresh ? null : found;
      return {
        path: directory,
        clusterId: previous?.clusterId ?? randomUUID(),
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

/** Not mkdir's `recursive`, with which Node loops for ever if a file system answers ENOENT, as /proc does. */
function makeDirectory(directory: string): void {
  if (existsSync(directory)) return;
  makeDirectory(path.dirname(directory));
  mkdirSync(directory, 0o700);
}

/** Accepts a directory with a cluster.json, and one that holds only system files and the traces of an interrupted first start. */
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
    `${directory} is in use by a running cluster${supervisor}: stop it first, or choose another one with --data`,
  );
}

/** Also removes the data of store nodes that left: a new cluster uses their names again. */
function empty(directory: string, found: ClusterRecord | null): void {
  const { processes = [], changes = NO_CHANGES } = found ?? {};
  const names = [...processes, ...changes.added].map(({ name }) => name);
  for (const name of [...names, ...changes.removed, ...OWN_FILES]) {
    if (ID_PATTERN.test(name)) rmSync(path.join(directory, name), { recursive: true, force: true });
  }
}

/** Created once, atomically, readable by its owner only. */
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
