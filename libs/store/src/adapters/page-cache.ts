/**
 * Determines, on Linux, whether an unsynced file still contains everything that a crashed process wrote to it.
 *
 * The boot id alone is not sufficient, because a volume can be forcibly detached, changed elsewhere and remounted within one
 * boot. The mount id is not suitable either: it is reused, and it differs in each container although the page cache is the same.
 * However, ext4 and XFS create a directory in /sys/fs each time that they read a device's superblock, and sysfs does not reuse
 * inode numbers. Other file systems, other operating systems and sandboxes such as gVisor offer no such evidence.
 */
import fs from 'node:fs';
import path from 'node:path';
import type { TableCache } from '../ports/ordered-table.js';
import { LOCK_FILE } from './directory-lock.js';
import { XFS } from './disk-space.js';

/** Names in /sys/fs, by the type that statfs reports. */
const FILE_SYSTEMS: Readonly<Record<number, string>> = { 0xef53: 'ext4', [XFS]: 'xfs' };
const { O_DSYNC, O_NOATIME, O_RDWR } = fs.constants;

/** Identifies the page cache that holds a file of a data directory. Returns null if the system cannot identify it. */
export function cacheOf(file: string): TableCache | null {
  try {
    const fileSystem = FILE_SYSTEMS[fs.statfsSync(file).type];
    if (fileSystem === undefined) return null;
    bytesFetched(); // `checkWriteBack` needs this counter
    const { dev, ino, birthtimeNs, mtimeNs, ctimeNs } = fs.statSync(file, { bigint: true });
    const device = fs.readdirSync(`/sys/fs/${fileSystem}`).find((name) => isDevice(name, dev));
    if (device === undefined) return null;
    // A program that copies old files over these keeps their inodes. It either also overwrites the lock file, or restores the
    // file's modification time, which otherwise equals the time of the inode's last change.
    const lock = fs.statSync(path.join(path.dirname(file), LOCK_FILE), { bigint: true });
    return {
      boot: fs.readFileSync('/proc/sys/kernel/random/boot_id', 'latin1').trim(),
      mount: `${device}-${fs.statSync(`/sys/fs/${fileSystem}/${device}`, { bigint: true }).ino}`,
      file: `${ino}-${birthtimeNs}-${lock.ctimeNs}-${ctimeNs - mtimeNs}`,
    };
  } catch {
    return null;
  }
}

/**
 * Verifies that the kernel has not failed to write any page of the file. The kernel treats such a page as clean, and may since
 * have replaced it with the old content from the disk.
 *
 * A sync would report the failure, but could first write gigabytes. Rewriting one byte with O_DSYNC writes a single page, and
 * also reports a failure anywhere in the file. The kernel discards the error if it evicts the file's inode. It does so only
 * after it has evicted all pages, so the first page, which every transaction uses, must still be cached.
 * @throws if a write-back failed or may have failed
 */
export function checkWriteBack(file: string): void {
  const descriptor = fs.openSync(file, O_RDWR | O_DSYNC | O_NOATIME);
  try {
    const byte = Buffer.alloc(1);
    const fetchedBefore = bytesFetched();
    if (fs.readSync(descriptor, byte, 0, 1, 0) === 0) throw new Error('the file is empty');
    if (bytesFetched() > fetchedBefore)
      throw new Error('the file was evicted from the page cache, so a failed write could go unreported');
    fs.writeSync(descriptor, byte, 0, 1, 0);
  } finally {
    fs.closeSync(descriptor);
  }
}

/** Returns the number of bytes that this thread has read from disks, as opposed to the page cache. */
function bytesFetched(): number {
  return Number(/^read_bytes: (\d+)/m.exec(fs.readFileSync('/proc/thread-self/io', 'latin1'))![1]);
}

/** /sys/dev/block would give the device's name directly, but Podman hides that directory. */
function isDevice(name: string, dev: bigint): boolean {
  try {
    return fs.readFileSync(`/sys/class/block/${name}/dev`, 'latin1').trim() === deviceNumbers(dev);
  } catch {
    // Not every entry of /sys/fs is a device.
    return false;
  }
}

/** Formats a device id as `major:minor`. See makedev(3). */
function deviceNumbers(dev: bigint): string {
  return `${(dev >> 8n) & 0xfffn}:${(dev & 0xffn) | ((dev >> 12n) & 0xfff00n)}`;
}
