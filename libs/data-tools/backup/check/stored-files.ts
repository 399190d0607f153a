/** Compares the stored files of a backup with those that its restore points list. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { TriptychError } from '@app/contracts';
import { type ArchiveCipher, verifyArchivedFile } from '@app/store/adapters';
import { filesUpTo } from '../format/read-restore-points.js';
import { type ChainPart, checksumOf } from '../format/restore-point.js';
import { withCleanUp } from '../stopping.js';
import type { BackupReader } from '../storage/backup-storage.js';

type ListedFiles = Pick<ChainPart, 'folder' | 'files'>;

const BATCH_BYTES = 64 * 1024 * 1024;

/** Limits the temporary space that the files of a bucket need. */
function batchesOf(files: ChainPart['files']): ChainPart['files'][] {
  let totalBytes = 0;
  return [...Map.groupBy(files, ({ sizeBytes }) => Math.floor((totalBytes += sizeBytes) / BATCH_BYTES)).values()];
}

export class StoredFiles {
  /** The files that have the wrong content, as `FOLDER/NAME`. */
  readonly corrupt = new Set<string>();
  readonly #listings = new Map<string, ReadonlyMap<string, number>>();

  constructor(
    private readonly storage: BackupReader,
    private readonly cipher: ArchiveCipher | null,
    private readonly signal: AbortSignal | undefined,
  ) {}

  /** Whether the folder has the names and sizes of the chain that ends with this part. */
  async addsUpTo(part: ChainPart): Promise<boolean> {
    return checksumOf(filesUpTo(part, await this.#listing(part.folder), this.cipher)) === part.chainSize?.checksum;
  }

  /** Describes the first file that is missing, has the wrong size, or is known to be corrupt. Resolves to null if there is none. */
  async firstDamage({ folder, files }: ListedFiles): Promise<string | null> {
    const present = await this.#listing(folder);
    for (const { name, sizeBytes } of files) {
      const [found, expected] = [present.get(`${folder}/${name}`), this.cipher?.storedBytes(sizeBytes) ?? sizeBytes];
      const file = `${this.storage.location}/${folder}/${name}`;
      if (found === undefined) return `${file} is missing`;
      if (found !== expected) return `${file} has ${found} bytes instead of ${expected}`;
      if (this.corrupt.has(`${folder}/${name}`)) return `${file} is damaged`;
    }
    return null;
  }

  /** Rereads the files, except missing ones, and adds the damaged ones to `corrupt`. */
  async reread({ folder, files }: ListedFiles): Promise<void> {
    const { storage } = this;
    for (const batch of batchesOf(files)) {
      const present = await this.#listing(folder);
      const names = batch.map(({ name }) => name).filter((name) => present.has(`${folder}/${name}`));
      try {
        await (storage.fetch === undefined ? this.#verify(storage.location, folder, names) : this.#fetchAndVerify(folder, names));
      } catch (error) {
        // Another run may have pruned the folder.
        this.#listings.delete(folder);
        const left = await this.#listing(folder);
        if (names.every((name) => left.has(`${folder}/${name}`))) throw error;
      }
    }
  }

  #fetchAndVerify(folder: string, names: readonly string[]): Promise<void> {
    const scratch = mkdtempSync(path.join(tmpdir(), 'triptych-verify-'));
    const fetched = async (): Promise<void> => {
      await this.storage.fetch!(folder, names, path.join(scratch, folder));
      await this.#verify(scratch, folder, names);
    };
    return withCleanUp(() => rmSync(scratch, { recursive: true, force: true }), fetched);
  }

  async #verify(root: string, folder: string, names: readonly string[]): Promise<void> {
    for (const name of names) {
      try {
        for (const _ of verifyArchivedFile(path.join(root, folder), name, this.cipher)) {
          await nextIteration(); // Lets signal handlers run.
          this.signal?.throwIfAborted();
        }
      } catch (error) {
        if (!(error instanceof TriptychError) && (error as NodeJS.ErrnoException).code !== 'EIO') throw error;
        this.corrupt.add(`${folder}/${name}`);
      }
    }
  }

  async #listing(folder: string): Promise<ReadonlyMap<string, number>> {
    if (!this.#listings.has(folder)) this.#listings.set(folder, await this.storage.list(`${folder}/`));
    return this.#listings.get(folder)!;
  }
}
