/**
 * `npm start -- --restore DIR [--at TIME]`: creates the data directory of a new cluster from a backup. The cluster may have other zones and
 * nodes. It gets an id of its own, so processes of the old cluster that come back are refused, but keeps the keys that sign the tokens of
 * devices, access control and TLS.
 *
 * The file `restoring` is there until the data is complete. A start refuses such a directory, and another restore begins it anew.
 */
import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { FILM_TABLES, isSystemFile, TriptychError } from '@app/contracts';
import { restoreNodes } from '@app/store/adapters';
import { CLUSTER_FILE, CLUSTER_FORMAT, readClusterFile, writeClusterFile, planCluster, ringMembersOf, type ClusterLayout, PRIVATE_KEY_FILE, SECRET_FILE } from '@app/cluster-admin';
import { CommandError } from '@app/terminal';
import { LOCK_FILE } from './data-directory.js';
import { tryLock } from '@app/files';
import { readSecret, orRefuse, openBackup, timeOf, RESTORING, withRestoreScratch, type RestoreRequest } from '@app/backup';

export interface ClusterRestoreRequest extends RestoreRequest {
  readonly dataDirectory: string;
  /** Each value defaults to that of the backup. */
  readonly layout: Partial<ClusterLayout>;
}

/** @throws CommandError if the backup cannot be used, or if the data directory is not empty */
export async function restoreCluster({ backup, atMs, keyFile, dataDirectory, layout, say }: ClusterRestoreRequest): Promise<void> {
  const { moment, chainsIn, leaveOut, files, cipher, atMs: chosenMs } = await openBackup(backup, atMs, keyFile ?? null, say);
  const lock = await orRefuse(dataDirectory, () => lockEmpty(dataDirectory));
  try {
    say(`Restoring the lists of ${timeOf(chosenMs)} from ${backup} ...`);
    const { zones, nodesPerZone } = { ...moment, ...layout };
    const plan = planCluster({ zones, nodesPerZone }, ANY_PORT, dataDirectory);
    const stores = plan.processes.filter(({ role }) => role === 'store');
    const clusterId = randomUUID();
    await withRestoreScratch(dataDirectory, () => restoreNodes({
      chains: chainsIn(path.join(dataDirectory, RESTORING, 'fetched')),
      clusterId,
      replicationFactor: plan.replicationFactor,
      tables: FILM_TABLES,
      nodes: ringMembersOf(plan).map((member) => ({ member, directory: stores.find(({ name }) => name === member.node)!.dataDirectory! })),
      scratch: path.join(dataDirectory, RESTORING, 'scratch'),
      onDamaged: leaveOut,
      onMerged: ({ folder }, { rows, damagedRows }) => {
        const damage = damagedRows === 0 ? '' : `, of which ${damagedRows} were damaged and are completed from other nodes`;
        say(`${path.basename(folder)}: ${rows} rows${damage}`);
      },
    }));
    const secret = await readSecret(files, cipher, moment);
    if (secret === null) say('This backup has no keys, so the cluster gets new ones, and devices need new session tokens.');
    else writeFileSync(path.join(dataDirectory, SECRET_FILE), secret, { mode: 0o600, flush: true });
    if (moment.authKey !== undefined) writeFileSync(path.join(dataDirectory, PRIVATE_KEY_FILE), moment.authKey, { mode: 0o600 });
    const since = new Date().toISOString();
    const processes = plan.processes.map((process) => ({ ...process, pid: null, state: 'waiting' as const, since, exit: null }));
    writeClusterFile(dataDirectory, { format: CLUSTER_FORMAT, clusterId, ...plan.layout, replicationFactor: plan.replicationFactor, ...(moment.tls && { tls: moment.tls }), supervisor: null, processes });
    rmSync(path.join(dataDirectory, RESTORING), { recursive: true });
  } catch (error) {
    if (error instanceof CommandError) throw error;
    const what = error instanceof TriptychError ? 'the backup cannot be restored' : 'the restore failed';
    throw new CommandError(`${what}: ${(error as Error).message}`, { cause: error });
  } finally {
    lock.release();
  }
}

/** The start that follows chooses the ports. */
const ANY_PORT = 3000;

/** What an interrupted restore can have left: the directories of store nodes, and what is written after them. */
const isLeftOver = (name: string): boolean => /^[a-z]\d{1,2}$/.test(name) || [RESTORING, SECRET_FILE, PRIVATE_KEY_FILE, `${CLUSTER_FILE}.next`].includes(name);

/** Locks the directory and marks it as being restored. */
function lockEmpty(directory: string): { release(): void } {
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  const isInterrupted = existsSync(path.join(directory, RESTORING)) && readClusterFile(directory) === null;
  const found = readdirSync(directory).filter((name) => name !== LOCK_FILE && !isSystemFile(name));
  const foreign = found.find((name) => !isInterrupted || !isLeftOver(name));
  if (foreign !== undefined) {
    throw new CommandError(`a restore needs an empty directory, and ${directory} contains ${foreign}: choose another one with --data, or start what is there without --restore`);
  }
  const lock = tryLock(path.join(directory, LOCK_FILE));
  if (lock === null) throw new CommandError(`another restore into ${directory} is running`);
  // `restoring` stays, or a start could take a half-emptied directory for a new one.
  for (const name of found) if (name !== RESTORING) rmSync(path.join(directory, name), { recursive: true });
  mkdirSync(path.join(directory, RESTORING), { recursive: true });
  return lock;
}
