/** Measures the space available in a directory. File system statistics ignore user quotas, which only a test write can detect. */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { diskSpaceOf } from '@app/files';
import { isNoSpace } from '../ports/disk.js';

/** The type that statfs reports. */
export const XFS = 0x58465342;
/** By default, XFS trims unchanged files every five minutes. */
const PREALLOCATION_LASTS_MS = 15 * 60_000;
const WORKERS = 'workers';
const TRIAL_FILE = 'trial.tmp';
const TRIAL_BYTES = 128 * 1024;

/**
 * Returns the bytes that the node in a data directory can still write, ignoring quotas.
 *
 * XFS preallocates space beyond the end of a growing file, up to the file's own size. It reports that space as used, but takes it
 * back before any write fails. The space therefore counts as free.
 * @param enoughBytes if at least this much is free, the result may omit the preallocated space, which takes longer to measure
 */
export function freeBytesIn(directory: string, enoughBytes = Infinity): number {
  const { freeBytes } = diskSpaceOf(directory);
  if (freeBytes >= enoughBytes || fs.statfsSync(directory).type !== XFS) return freeBytes;
  return workersSharing(directory).reduce((sum, worker) => sum + preallocatedBytesIn(worker), freeBytes);
}

function preallocatedBytesIn(directory: string): number {
  let bytes = 0;
  // There can be thousands of log segments, so they are read from the newest back to the first old one.
  let hasOldSegment = false;
  for (const name of fs.readdirSync(directory).sort().reverse()) {
    const isSegment = name.startsWith('log-');
    if (isSegment && hasOldSegment) continue;
    const stats = fs.lstatSync(join(directory, name), { throwIfNoEntry: false });
    if (!stats?.isFile()) continue;
    bytes += Math.max(0, stats.blocks * 512 - stats.size - stats.blksize);
    if (isSegment && Date.now() - stats.mtimeMs > PREALLOCATION_LASTS_MS) hasOldSegment = true;
  }
  return bytes;
}

/** Returns a data directory, and then those of its host's other workers. Further workers are in `workers` in the first one's. */
export function workersSharing(dataDirectory: string): [string, ...string[]] {
  const directory = join(dataDirectory, '.');
  const first = basename(dirname(directory)) === WORKERS ? dirname(dirname(directory)) : directory;
  const parent = join(first, WORKERS);
  if (!fs.existsSync(parent)) return [directory];
  const further = fs.readdirSync(parent).flatMap((name) => (/-w\d+$/.test(name) ? join(parent, name) : []));
  return [directory, ...[first, ...further].filter((other) => other !== directory)];
}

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
