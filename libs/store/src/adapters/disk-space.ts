/** Measures the space available in a directory. File system statistics ignore user quotas, which only a test write can detect. */
import fs from 'node:fs';
import { open, rm } from 'node:fs/promises';
import { join } from 'node:path';

const TRIAL_FILE = 'trial.tmp';
const PIECE_BYTES = 1024 * 1024;

/** Returns the bytes available to this user on the directory's file system, ignoring quotas. */
export const freeBytesIn = (directory: string): number => diskSpaceOf(directory).freeBytes;

/** Returns the bytes in use on the directory's file system, and the bytes available to this user, as `df` does. */
export function diskSpaceOf(directory: string): { readonly usedBytes: number; readonly freeBytes: number } {
  // Block counts are in units of frsize. bsize is only the preferred transfer size, and is 256 times larger on some mounts.
  const { blocks, bfree, bavail, frsize } = fs.statfsSync(directory);
  return { usedBytes: (blocks - bfree) * frsize, freeBytes: bavail * frsize };
}

/** Tests whether `byteCount` bytes fit in the directory by writing a temporary file. */
export async function takesBytes(directory: string, byteCount: number): Promise<boolean> {
  const path = join(directory, TRIAL_FILE);
  const piece = Buffer.alloc(PIECE_BYTES, 1);
  try {
    const file = await open(path, 'w', 0o600);
    try {
      // Unlink the open file first, so that a killed process leaves nothing behind.
      await rm(path);
      for (let left = byteCount; left > 0; left -= PIECE_BYTES) await file.writeFile(piece.subarray(0, left));
      await file.datasync();
    } finally {
      await file.close();
    }
    return true;
  } catch {
    return false;
  }
}
