import { createWriteStream } from 'node:fs';
import { lstat, rename, rm } from 'node:fs/promises';
import { pipeline } from 'node:stream/promises';
import { CommandError } from '@app/terminal';
import { withHome } from '../sources/home-path.js';

/**
 * Writes a file. An existing file is replaced only when the new one is complete.
 * @throws CommandError
 */
export async function writeText(name: string, parts: Iterable<string>): Promise<void> {
  const file = withHome(name);
  // A link, a device or a pipe, such as /dev/stdout, must not be replaced.
  const isSpecial = (await lstat(file).catch(() => null))?.isFile() === false;
  const partial = isSpecial ? file : `${file}.${process.pid}.partial`;
  try {
    await pipeline(parts, createWriteStream(partial));
    if (!isSpecial) await rename(partial, file);
  } catch (error) {
    if (!isSpecial) await rm(partial, { force: true }).catch(() => {});
    throw new CommandError(`${file} cannot be written: ${(error as Error).message.replace(partial, file)}`, { cause: error });
  }
}
