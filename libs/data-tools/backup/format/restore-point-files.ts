/**
 * Manages the restore point files of a backup that is being written. A run needs only the newest and oldest few, so its cost must
 * not grow with the total number. To avoid listing every file, a large backup stores the first and last number in
 * `index-000000/range.json`.
 *
 * The index is only a hint: earlier releases do not update it, and remove its folder when they prune. The index is therefore
 * checked against the files at both ends of the range. If it is wrong or missing, the backup is listed instead.
 */
import { mkdirSync } from 'node:fs';
import type { ArchiveCipher } from '@app/store/adapters';
import { z } from 'zod';
import { orFail } from '@app/terminal';
import type { BackupReader, BackupStorage } from '../storage/backup-storage.js';
import { unlockedStorageAt } from '../storage/storage-at.js';
import { encodeRestorePoint } from './restore-point.js';
import { fileOf, listPointNumbers, type NumberedPoint } from './read-restore-points.js';

export const INDEX_FOLDER = 'index-000000';
const RANGE_FILE = `${INDEX_FOLDER}/range.json`;
/** A backup with fewer restore points is simply listed. */
const INDEXED_MIN = 50;

const rangeSchema = z.object({ first: z.int().min(1), last: z.int().min(1) });

export class RestorePointFiles {
  private constructor(
    private readonly storage: BackupStorage,
    /** In ascending order. The file for a number may have been deleted by hand. */
    public numbers: readonly number[],
    private isIndexed: boolean,
  ) {}

  /** @throws CommandError if the backup cannot be read */
  static async find(storage: BackupStorage): Promise<RestorePointFiles> {
    const indexed = await orFail(storage.location, () => indexedNumbers(storage));
    return new RestorePointFiles(storage, indexed ?? (await listPointNumbers(storage)), indexed !== null);
  }

  get nextNumber(): number {
    return (this.numbers.at(-1) ?? 0) + 1;
  }

  /** Adds the next restore point, or replaces an earlier one. Throws the errors of `BackupStorage.write`. */
  async write({ number, point }: NumberedPoint, cipher: ArchiveCipher | null): Promise<void> {
    const isNew = number === this.nextNumber;
    await this.storage.write(fileOf(number), Buffer.from(encodeRestorePoint(fileOf(number), point, cipher)), { isNew });
    if (isNew) await this.#change([...this.numbers, number]);
  }

  async removeBefore(first: number): Promise<void> {
    const removed = this.numbers.filter((number) => number < first);
    if (removed.length === 0) return;
    await this.storage.remove(removed.map(fileOf));
    await this.#change(this.numbers.slice(removed.length));
  }

  async #change(numbers: readonly number[]): Promise<void> {
    this.numbers = numbers;
    this.isIndexed ||= numbers.length >= INDEXED_MIN;
    if (!this.isIndexed) return;
    try {
      mkdirSync(this.storage.directoryOf(INDEX_FOLDER), { recursive: true, mode: 0o700 });
      await this.storage.write(RANGE_FILE, Buffer.from(JSON.stringify({ first: numbers[0], last: numbers.at(-1) })));
    } catch {
      // The next run lists the backup instead.
    }
  }
}

/** Like `RestorePointFiles.numbers`, for read-only access to a backup. */
export async function pointNumbersOf(backup: BackupReader): Promise<readonly number[]> {
  return (await orFail(backup.location, () => indexedNumbers(backup))) ?? listPointNumbers(backup);
}

/** Returns the number of the latest restore point in a location, or 0 if it has none or does not exist. Changes nothing. */
export async function highestPointIn(location: string): Promise<number> {
  const storage = unlockedStorageAt(location);
  try {
    return (await pointNumbersOf(storage)).at(-1) ?? 0;
  } catch (error) {
    if (((error as Error).cause as NodeJS.ErrnoException | undefined)?.code === 'ENOENT') return 0;
    throw error;
  } finally {
    storage.close();
  }
}

/** Returns null if the index is missing or out of date. */
async function indexedNumbers(storage: BackupReader): Promise<number[] | null> {
  const range = rangeIn(await storage.read(RANGE_FILE));
  if (range === null) return null;
  const { first, last } = range;
  const [hasFirst, hasLast, hasLater] = await Promise.all(
    [first, last, last + 1].map(async (number) => (await storage.read(fileOf(number))) !== null),
  );
  return hasFirst && hasLast && !hasLater && first <= last
    ? Array.from({ length: last - first + 1 }, (_, index) => first + index)
    : null;
}

function rangeIn(bytes: Uint8Array | null): z.infer<typeof rangeSchema> | null {
  try {
    return bytes === null ? null : rangeSchema.parse(JSON.parse(Buffer.from(bytes).toString()));
  } catch {
    return null;
  }
}
