/**
 * Creates the data directory of a new local cluster from a backup. The layout may differ from that of the old cluster. The new
 * cluster keeps the signing keys, access control and TLS mode. It gets a new id, so that it rejects processes of the old cluster.
 *
 * The data directory contains a `restoring` folder until the data is complete. While that folder exists, no cluster starts in the
 * directory, and a repeated restore starts from scratch.
 */
import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { openBackup, readSecret, restoreInto, restoreName, RESTORING, type BackupSource } from '@app/backup';
import {
  CLUSTER_FILE,
  CLUSTER_FORMAT,
  readClusterFile,
  writeClusterFile,
  PRIVATE_KEY_FILE,
  SECRET_FILE,
} from '@app/cluster-admin';
import { isSystemFile } from '@app/contracts';
import { tryLock } from '@app/files';
import { restoreNodes } from '@app/store/adapters';
import { CommandError, orFail, type Output } from '@app/terminal';
import { type ClusterLayout, planCluster, ringMembersOf } from '../plan/cluster-plan.js';
import { LOCK_FILE } from './data-directory.js';

export interface ClusterRestoreRequest extends BackupSource {
  readonly dataDirectory: string;
  /** Each value defaults to that of the backup. */
  readonly layout: Partial<ClusterLayout>;
}

/** A placeholder: `triptych start` chooses the ports. */
const ANY_PORT = 3000;

/** @throws CommandError if the backup cannot be used, or if the data directory is not empty */
export async function restoreCluster(request: ClusterRestoreRequest, output: Output): Promise<void> {
  const { dataDirectory } = request;
  const opened = await openBackup(request, output.warn);
  const { point, chainsIn, files, cipher } = opened;
  const lock = await orFail(dataDirectory, () => lockEmpty(dataDirectory));
  await restoreInto(dataDirectory, opened, output, async (options) => {
    const { zones, nodesPerZone } = { ...point, ...request.layout };
    const plan = planCluster({ zones, nodesPerZone }, ANY_PORT, dataDirectory);
    const { layout, replicationFactor } = plan;
    const clusterId = randomUUID();
    const work = path.join(dataDirectory, RESTORING);
    const directoryOf = (node: string): string => plan.processes.find(({ name }) => name === node)!.dataDirectory!;
    const nodes = ringMembersOf(plan).map((member) => ({ member, directory: directoryOf(member.node) }));
    const chains = chainsIn(path.join(work, 'fetched'));
    const cluster = { clusterId, replicationFactor, nodes, restorePoint: restoreName(point, opened.atMs) };
    await restoreNodes({ ...options, ...cluster, chains, scratch: path.join(work, 'scratch') });
    const secret = await readSecret(files, cipher, point);
    if (secret === null)
      output.warn('The backup has no keys, so the cluster gets new ones, and devices need new session tokens.');
    else writeFileSync(path.join(dataDirectory, SECRET_FILE), secret, { mode: 0o600, flush: true });
    if (point.authKey !== undefined)
      writeFileSync(path.join(dataDirectory, PRIVATE_KEY_FILE), point.authKey, { mode: 0o600, flush: true });
    const since = new Date().toISOString();
    const processes = plan.processes.map((process) => ({ ...process, pid: null, state: 'waiting' as const, since, exit: null }));
    const settings = { format: CLUSTER_FORMAT, clusterId, ...layout, replicationFactor, ...(point.tls && { tls: point.tls }) };
    writeClusterFile(dataDirectory, { ...settings, supervisor: null, processes });
    rmSync(work, { recursive: true });
  }).finally(() => lock.release());
}

/**
 * Whether an interrupted restore could have left this entry behind. Such an entry is a store node's directory, the work folder,
 * or one of the files written at the end of a restore.
 */
const isLeftOver = (name: string): boolean =>
  /^[a-z]\d{1,2}$/.test(name) || [RESTORING, SECRET_FILE, PRIVATE_KEY_FILE, `${CLUSTER_FILE}.next`].includes(name);

/** Locks the directory and marks it as being restored. */
function lockEmpty(directory: string): { release(): void } {
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  const isInterrupted = existsSync(path.join(directory, RESTORING)) && readClusterFile(directory) === null;
  const found = readdirSync(directory).filter((name) => name !== LOCK_FILE && !isSystemFile(name));
  const foreign = found.find((name) => !isInterrupted || !isLeftOver(name));
  if (foreign !== undefined)
    throw new CommandError(
      `a restore needs an empty directory, and ${directory} contains ${foreign}: choose another one with --data`,
    );
  const lock = tryLock(path.join(directory, LOCK_FILE));
  if (lock === null) throw new CommandError(`another restore into ${directory} is running`);
  // Keep the `restoring` folder. Without it, `triptych start` could mistake a half-emptied directory for a new one.
  for (const name of found) if (name !== RESTORING) rmSync(path.join(directory, name), { recursive: true });
  mkdirSync(path.join(directory, RESTORING), { recursive: true });
  return lock;
}
