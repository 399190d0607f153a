import fs from 'node:fs';

/** Returns the bytes in use on the directory's file system, and the bytes available to this user, as `df` does. Ignores quotas. */
export function diskSpaceOf(directory: string): { readonly usedBytes: number; readonly freeBytes: number } {
  const { blocks, bfree, bavail, bsize, frsize } = fs.statfsSync(directory);
  // Block counts are in units of frsize, which Node 26.0 does not report. bsize is the preferred transfer size: the
  // same on local file systems, but 256 times larger on some folders that a virtual machine shares with its host.
  const blockBytes = frsize || bsize;
  return { usedBytes: (blocks - bfree) * blockBytes, freeBytes: bavail * blockBytes };
}
