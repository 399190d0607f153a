/** Measures the space available in a directory. File system statistics ignore user quotas, which only a test write can detect. */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { join } from 'node:path';
import { diskSpaceOf } from '@app/files';
import { isNoSpace } from '../ports/disk.js';

const TRIAL_FILE = 'trial.tmp';
const TRIAL_BYTES = 128 * 1024;

/** Returns the bytes available to this user on the directory's file system, ignoring quotas. */
export const freeBytesIn = (directory: string): number => diskSpaceOf(directory).freeBytes;

/** Tests whether the directory has less room than `neededBytes`, by writing a temporary file. */
export function isOutOfSpace(directory: string, neededBytes = TRIAL_BYTES): boolean {
  const path = join(directory, TRIAL_FILE);
  try {
    fs.writeFileSync(path, randomBytes(neededBytes), { mode: 0o600 });
    return false;
  } catch (error) {
    return isNoSpace(error);
  } finally {
    fs.rmSync(path, { force: true });
  }
}
