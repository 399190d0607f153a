/** The key of an encrypted backup is a file of 64 hexadecimal digits, which the operator stores apart from the backup. */
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { clusterSecrets } from '@app/admin-api';
import { syncDirectory } from '@app/files';
import { ArchiveCipher } from '@app/store/adapters';
import { CommandError, orFail } from '@app/terminal';

/** @throws CommandError if the file is missing, malformed, or readable by anyone but its owner */
export async function readKey(file: string): Promise<ArchiveCipher> {
  if (!existsSync(file))
    throw new CommandError(`the key file ${file} does not exist: specify the key file that the backup was created with`);
  const [secret, ...more] = await orFail('the key', () => clusterSecrets(file));
  if (secret === undefined || more.length > 0) throw new CommandError(`${file} must contain exactly one key`);
  return new ArchiveCipher(secret.key, secret.id);
}

/** Like `readKey`, but first creates the file if it does not exist. */
export async function readOrCreateKey(file: string, warn: (line: string) => void): Promise<ArchiveCipher> {
  if (existsSync(file)) return readKey(file);
  await orFail(`the key file ${file}`, () => {
    const directory = path.resolve(path.dirname(file));
    const firstCreated = mkdirSync(directory, { recursive: true, mode: 0o700 });
    writeFileSync(file, `${randomBytes(32).toString('hex')}\n`, { flag: 'wx', mode: 0o600, flush: true });
    // A backup that survives a power loss is useless if its key does not.
    syncDirectory(directory);
    for (let at = directory; firstCreated !== undefined && at.startsWith(firstCreated); at = path.dirname(at))
      syncDirectory(path.dirname(at));
  });
  warn(`created ${file}, the key of this backup: keep a copy on another host, because the backup cannot be restored without it`);
  return readKey(file);
}
