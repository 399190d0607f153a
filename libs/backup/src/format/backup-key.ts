/** The key of an encrypted backup is a file of 64 hexadecimal digits, which the operator stores apart from the backup. */
import { randomBytes } from 'node:crypto';
import { closeSync, existsSync, fsyncSync, mkdirSync, openSync, writeSync } from 'node:fs';
import path from 'node:path';
import { clusterSecrets } from '@app/admin-api';
import { ArchiveCipher } from '@app/store/adapters';
import { CommandError } from '@app/terminal';

/** @throws CommandError if the file is missing, malformed, or readable by anyone but its owner */
export function readKey(file: string): ArchiveCipher {
  if (!existsSync(file))
    throw new CommandError(`the key file ${file} does not exist: specify the key file that the backup was created with`);
  const [secret, ...more] = read(file);
  if (secret === undefined || more.length > 0) throw new CommandError(`${file} must contain exactly one key`);
  return new ArchiveCipher(secret.key, secret.id);
}

/** Like `readKey`, but first creates the file if it does not exist. */
export function readOrCreateKey(file: string, warn: (line: string) => void): ArchiveCipher {
  if (existsSync(file)) return readKey(file);
  try {
    mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 });
    const descriptor = openSync(file, 'wx', 0o600);
    writeSync(descriptor, `${randomBytes(32).toString('hex')}\n`);
    fsyncSync(descriptor);
    closeSync(descriptor);
  } catch (error) {
    throw new CommandError(`the key file ${file} cannot be created: ${(error as Error).message}`, { cause: error });
  }
  warn(`created ${file}, the key of this backup: keep a copy on another host, because the backup cannot be restored without it`);
  return readKey(file);
}

function read(file: string): ReturnType<typeof clusterSecrets> {
  try {
    return clusterSecrets(file);
  } catch (error) {
    throw new CommandError(`the key cannot be used: ${(error as Error).message}`, { cause: error });
  }
}
