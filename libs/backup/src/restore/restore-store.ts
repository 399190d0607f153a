/**
 * `restore --from DIR` on the machine of a store node: fills its data directory from a backup, before the first start of a new cluster. Every
 * machine does this for its own node, with the settings that the node will have.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { StoreConfiguration } from '@app/environment';
import { FILM_TABLES } from '@app/contracts';
import { restoreDirectory } from '@app/store/adapters';
import { CommandError } from '@app/terminal';
import { readSecret } from '../format/backup.js';
import { openBackup, timeOf, type OpenedBackup } from './choose-restore-point.js';

export interface RestoreRequest {
  readonly backup: string;
  /** Milliseconds since 1970, by the clock of the host that made the backup; null for the latest restore point. */
  readonly atMs: number | null;
  /** Absent if the backup is not encrypted. */
  readonly keyFile?: string | null;
  readonly say: (line: string) => void;
}

export interface StoreRestoreRequest extends RestoreRequest {
  readonly store: Pick<
    StoreConfiguration,
    'nodeId' | 'clusterId' | 'members' | 'replicationFactor' | 'dataDirectory' | 'secretFile'
  >;
}

/** @throws CommandError if the backup cannot be used, the node is no founding member, or its data directory is not empty */
export async function restoreStore({ backup, atMs, keyFile, store, say }: StoreRestoreRequest): Promise<void> {
  const { nodeId, clusterId, members, replicationFactor, dataDirectory: directory } = store;
  const member = members.find(({ node }) => node === nodeId);
  if (member === undefined)
    throw new CommandError(
      `${nodeId} is not in TRIPTYCH_MEMBERS: only the nodes that found the cluster are restored, and others join it later`,
    );
  const opened = await openBackup(backup, atMs, keyFile ?? null, say);
  say(`Restoring the lists of ${timeOf(opened.atMs)} from ${backup} into ${directory} ...`);
  if (opened.moment.clusterId === clusterId) {
    say(
      `Warning: the cluster in the backup is called ${clusterId} too. If one of its old nodes ever came back, it would bring its old lists with it. A new TRIPTYCH_CLUSTER_ID prevents that.`,
    );
  }
  let rowCount = 0;
  try {
    await bringKeys(opened, store.secretFile, say);
    await restoreDirectory({
      ...{ directory, member, members, clusterId, replicationFactor, tables: FILM_TABLES, chainsIn: opened.chainsIn },
      restorePoint: `cluster ${opened.moment.clusterId} at ${new Date(opened.atMs).toISOString()}`,
      onDamaged: opened.leaveOut,
      onMerged: ({ folder }, { rows }) => {
        rowCount += rows;
        say(`${path.basename(folder)}: ${rows} rows`);
      },
    });
  } catch (error) {
    if (error instanceof CommandError) throw error;
    throw new CommandError(`${nodeId} cannot be restored: ${(error as Error).message}`, { cause: error });
  }
  say(
    `${nodeId} is restored${rowCount === 0 ? ', but there was nothing in the backup' : ''}. Start the store nodes when all of them are.`,
  );
}

/** Devices keep their session tokens if gateways know the keys that signed them. */
async function bringKeys({ files, cipher, moment }: OpenedBackup, file: string, say: (line: string) => void): Promise<void> {
  const secret = await readSecret(files, cipher, moment);
  if (secret === null)
    return say(`The backup has no keys. If ${file} is not that of the old cluster, devices need new session tokens.`);
  const isNew = !existsSync(file);
  if (!isNew) {
    const known = new Set(linesOf(readFileSync(file, 'utf8')));
    if (linesOf(Buffer.from(secret).toString()).every((key) => known.has(key))) return;
  }
  const to = isNew ? file : `${file}.restored`;
  writeFileSync(to, secret, { mode: 0o600, flush: true });
  if (isNew) say(`Wrote the keys of the old cluster to ${to}: every gateway and store node needs the same file.`);
  else
    say(
      `${file} lacks keys of the old cluster. Devices can keep their session tokens if you add the lines of ${to} to it, for every gateway.`,
    );
}

const linesOf = (text: string): string[] =>
  text
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '');
