/**
 * Fills the data directory of one store node from a backup, before the first start of a new production deployment. It runs on
 * the host of each node, with that node's settings.
 */
import { existsSync, readFileSync } from 'node:fs';
import type { StoreConfiguration } from '@app/environment';
import { replaceFile } from '@app/files';
import { restoreDirectory } from '@app/store/adapters';
import { CommandError, type Output } from '@app/terminal';
import { readSecret } from '../format/backup.js';
import { restoreName } from '../history/restore-name.js';
import { openBackup, type BackupSource } from './choose-restore-point.js';
import { restoreInto } from './read-backup.js';

export type RestoredStore = Pick<
  StoreConfiguration,
  'nodeId' | 'clusterId' | 'storeId' | 'members' | 'replicationFactor' | 'dataDirectory' | 'secretFile'
>;

/** @throws CommandError if the backup cannot be used, the node is not an initial member, or its data directory is not empty */
export async function restoreStore(source: BackupSource, store: RestoredStore, output: Output): Promise<void> {
  const { nodeId, clusterId, members, replicationFactor, dataDirectory: directory } = store;
  const member = members.find(({ node }) => node === nodeId);
  if (member === undefined)
    throw new CommandError(
      `${nodeId} is not in TRIPTYCH_MEMBERS: restore only the initial members, and let other nodes join later`,
    );
  const opened = await openBackup(source, output.warn);
  const { point, files, cipher, atMs, chainsIn } = opened;
  if (point.clusterId === clusterId) {
    output.warn(
      `The cluster in the backup also has the id ${clusterId}, so one of its old nodes could rejoin and bring back old lists. ` +
        'Set a new TRIPTYCH_CLUSTER_ID to prevent this.',
    );
  }
  let isEmpty = true;
  await restoreInto(directory, opened, output, async (options) => {
    restoreKeys(await readSecret(files, cipher, point), store.secretFile, output);
    const restorePoint = restoreName(point, atMs);
    const onMerged: typeof options.onMerged = (chain, counts) => {
      isEmpty &&= counts.rows === 0;
      options.onMerged(chain, counts);
    };
    await restoreDirectory({
      ...options,
      directory,
      member,
      members,
      clusterId,
      storeId: store.storeId,
      replicationFactor,
      chainsIn,
      restorePoint,
      onMerged,
    });
  });
  output.print(
    `${nodeId} is restored${isEmpty ? ', but the backup was empty' : ''}. Start the store nodes once all of them are restored.`,
  );
}

/** Restores the keys that sign session tokens, so that existing tokens remain valid. */
function restoreKeys(secret: Uint8Array | null, file: string, { print, warn }: Output): void {
  if (secret === null)
    return warn(`The backup has no keys. Unless ${file} comes from the old cluster, devices need new session tokens.`);
  if (!existsSync(file)) {
    replaceFile(file, secret);
    return print(`Wrote the keys of the old cluster to ${file}: every gateway and store node needs the same file.`);
  }
  const known = keysIn(readFileSync(file));
  if (keysIn(secret).every((key) => known.includes(key))) return;
  replaceFile(`${file}.restored`, secret);
  warn(
    `${file} lacks keys of the old cluster. To keep session tokens valid, add the lines of ${file}.restored to it on every gateway.`,
  );
}

const keysIn = (bytes: Uint8Array): string[] => String(Buffer.from(bytes)).match(/\S(.*\S)?/g) ?? [];
