/** Compares the stored files of a backup with those that its restore points list. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { TriptychError } from '@app/contracts';
import { type ArchiveCipher, verifyArchivedFile } from '@app/store/adapters';
import type { ChainPart } from '../format/restore-point.js';
import { withCleanUp } from '../stopping.js';
import type { BackupReader } from '../storage/backup-storage.js';

type ListedFiles = Pick<ChainPart, 'folder' | 'files'>;

/** Each method that resolves to a string describes the first damaged file, and resolves to null if there is none. */
export class StoredFiles {
  readonly #listings = new Map<string, ReadonlyMap<string, number>>();

  constructor(
    private readonly storage: BackupReader,
    private readonly cipher: ArchiveCipher | null,
    private readonly signal?: AbortSignal,
  ) {}

  /** Whether the folder has as many files and bytes as the chain that ends with this part. Later files are an interrupted run's. */
  async addsUpTo({ folder, files, chainSize }: ChainPart): Promise<boolean> {
    const last = files.at(-1)?.name ?? '~';
    const sizes = [...(await this.#listing(folder))].flatMap(([name, bytes]) =>
      name <= `${folder}/${last}` ? (this.cipher?.plainBytes(bytes) ?? bytes) : [],
    );
    return sizes.length === chainSize?.fileCount && sizes.reduce((sum, size) => sum + size, 0) === chainSize.sizeBytes;
  }

  async checkSizes({ folder, files }: ListedFiles): Promise<string | null> {
    const present = await this.#listing(folder);
    for (const { name, sizeBytes } of files) {
      const [found, expected] = [present.get(`${folder}/${name}`), this.cipher?.storedBytes(sizeBytes) ?? sizeBytes];
      const file = `${this.storage.location}/${folder}/${name}`;
      if (found === undefined) return `${file} is missing`;
      if (found !== expected) return `${file} has ${found} bytes instead of ${expected}`;
    }
    return null;
  }

  /** Checks the sizes too. */
  async checkContents({ folder, files }: ListedFiles): Promise<string | null> {
    if (files.length === 0) return null;
    const { storage } = this;
    const wrongSize = await this.checkSizes({ folder, files });
    if (wrongSize !== null) return wrongSize;
    const names = files.map(({ name }) => name);
    if (storage.fetch === undefined) return this.#verify(storage.location, folder, names);
    const scratch = mkdtempSync(path.join(tmpdir(), 'triptych-verify-'));
    const fetched = async (): Promise<string | null> => {
      await storage.fetch!(folder, names, path.join(scratch, folder));
      return this.#verify(scratch, folder, names);
    };
    return withCleanUp(() => rmSync(scratch, { recursive: true, force: true }), fetched);
  }

  async #verify(root: string, folder: string, names: readonly string[]): Promise<string | null> {
    for (const name of names) {
      try {
        for (const _ of verifyArchivedFile(path.join(root, folder), name, this.cipher)) {
          await nextTurn(); // Lets signal handlers run.
          this.signal?.throwIfAborted();
        }
      } catch (error) {
        if (!(error instanceof TriptychError) && (error as NodeJS.ErrnoException).code !== 'EIO') throw error;
        return `${this.storage.location}/${folder}/${name} is damaged`;
      }
    }
    return null;
  }

  async #listing(folder: string): Promise<ReadonlyMap<string, number>> {
    if (!this.#listings.has(folder)) this.#listings.set(folder, await this.storage.list(`${folder}/`));
    return this.#listings.get(folder)!;
  }
}
