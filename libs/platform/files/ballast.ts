/**
 * A ballast is a file that holds disk space for the day when another program fills the disk, as in CockroachDB. It is given up half
 * at a time, because that program may take whatever becomes free.
 */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { diskSpaceOf } from './disk-space.js';

const MIB = 2 ** 20;
export const BALLAST_BYTES = 16 * MIB;
/** With less free space, a disk counts as full. */
const FULL_BELOW_BYTES = MIB;

export class Ballast {
  readonly #file: string;

  constructor(private readonly directory: string) {
    this.#file = path.join(directory, 'ballast');
  }

  /** Brings the file to its full size. Never rejects. */
  async fill(): Promise<void> {
    try {
      // Random bytes also take space on a file system that compresses.
      for (let size = this.#sizeBytes; size < BALLAST_BYTES; size += MIB)
        await fs.promises.appendFile(this.#file, randomBytes(Math.min(MIB, BALLAST_BYTES - size)), { mode: 0o600 });
    } catch {
      // The owner tries again later.
    }
  }

  /**
   * Frees half of the file if the disk is full. Never throws.
   * @param keptBytes the size below which the file does not shrink
   * @param isFull true if a write has failed for lack of space. The free space does not show a user's quota.
   */
  releaseIfFull(keptBytes = 0, isFull = false): void {
    try {
      if ((isFull || diskSpaceOf(this.directory).freeBytes < FULL_BELOW_BYTES) && this.#sizeBytes > keptBytes)
        fs.truncateSync(this.#file, Math.max(keptBytes, Math.floor(this.#sizeBytes / 2)));
    } catch {
      // The next write reports what is wrong with the directory.
    }
  }

  get #sizeBytes(): number {
    return fs.statSync(this.#file, { throwIfNoEntry: false })?.size ?? 0;
  }
}
