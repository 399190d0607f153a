/** Measures the files of the store nodes that share a disk. */
import fs from 'node:fs';
import { join } from 'node:path';
import { diskSpaceOf } from '@app/files';
import type { DiskUsage, NodeFiles } from '../node/storage/disk-reserve.js';
import { freeBytesIn, workersSharing } from './disk-space.js';
import { COPY_PREFIX, LIVE_FILE } from './lmdb-table.js';

/** Returns null if the file system fails, or reports no size. */
export function diskUsageOf(directory: string): DiskUsage | null {
  try {
    const { usedBytes, freeBytes } = diskSpaceOf(directory);
    if (usedBytes + freeBytes === 0) return null;
    const [own, ...others] = workersSharing(directory);
    return { freeBytes: freeBytesIn(directory), nodes: [filesIn(own), ...others.map(filesIn)] };
  } catch {
    return null;
  }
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
