/** Measures the files of the store nodes that share a disk. A host's further workers are in `workers` in the first one's directory. */
import fs from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { diskSpaceOf } from '@app/files';
import type { DiskUsage, NodeFiles } from '../node/storage/disk-reserve.js';
import { COPY_PREFIX, LIVE_FILE } from './lmdb-table.js';

const WORKERS = 'workers';

/** Returns null if the file system fails, or reports no size. */
export function diskUsageOf(directory: string): DiskUsage | null {
  try {
    const { usedBytes, freeBytes } = diskSpaceOf(directory);
    if (usedBytes + freeBytes === 0) return null;
    return { freeBytes, nodes: [filesIn(directory), ...otherWorkersOf(join(directory, '.')).map(filesIn)] };
  } catch {
    return null;
  }
}

function otherWorkersOf(directory: string): string[] {
  const first = basename(dirname(directory)) === WORKERS ? dirname(dirname(directory)) : directory;
  const parent = join(first, WORKERS);
  if (!fs.existsSync(parent)) return [];
  const further = fs.readdirSync(parent).flatMap((name) => (/-w\d+$/.test(name) ? join(parent, name) : []));
  return [first, ...further].filter((other) => other !== directory);
}

function filesIn(directory: string): NodeFiles {
  const sizeOf = (name: string): number => fs.statSync(join(directory, name), { throwIfNoEntry: false })?.size ?? 0;
  let [allBytes, checkpointBytes] = [0, 0];
  for (const name of fs.readdirSync(directory)) {
    const isCheckpoint = name.startsWith('checkpoint-');
    if (!isCheckpoint && !name.startsWith(COPY_PREFIX)) continue;
    const bytes = sizeOf(name);
    allBytes += bytes;
    if (isCheckpoint) checkpointBytes = Math.max(checkpointBytes, bytes);
  }
  return { tableBytes: sizeOf(LIVE_FILE), reusableBytes: allBytes - checkpointBytes, checkpointBytes };
}
