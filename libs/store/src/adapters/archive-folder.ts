/** One folder of a backup on the file system, optionally encrypted. Reading never writes, so it works on read-only media. */
import fs from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { Archive } from '../ports/archive.js';
import type { ArchiveCipher, DecryptedFile, EncryptedFile } from './archive-cipher.js';
import { readFully, syncPath } from './node-disk.js';

const UNFINISHED = '.part';
/**
 * A file is synced each time it grows by this much. If the backup shares a disk with a store node, the node's log would otherwise
 * be blocked while a whole checkpoint is synced.
 */
const SYNC_BYTES = 1024 * 1024;

/** Removes the partial files of an interrupted copy, and the folder too if it is then empty. */
export function removeUnfinishedFiles(directory: string): void {
  if (!fs.existsSync(directory)) return;
  for (const name of fs.readdirSync(directory)) if (name.endsWith(UNFINISHED)) fs.rmSync(join(directory, name), { force: true });
  if (fs.readdirSync(directory).length === 0) fs.rmdirSync(directory);
}

export class ArchiveFolder implements Archive {
  /** The total size of all reads so far. */
  readBytes = 0;
  /** The most recently read encrypted file. It is cached because files are read in consecutive chunks. */
  #latest: { readonly name: string; readonly file: DecryptedFile } | null = null;

  constructor(
    readonly directory: string,
    private readonly cipher: ArchiveCipher | null = null,
  ) {}

  list(): string[] {
    return fs.existsSync(this.directory) ? fs.readdirSync(this.directory).filter((name) => !name.endsWith(UNFINISHED)) : [];
  }

  sizeBytes(name: string): number {
    return this.cipher === null ? this.#storedBytes(name) : this.#decrypted(this.cipher, name).sizeBytes;
  }

  read(name: string, offset = 0, length = this.sizeBytes(name) - offset): Uint8Array {
    return this.cipher === null
      ? this.#readStored(name, offset, length)
      : this.#decrypted(this.cipher, name).read(offset, length);
  }

  #decrypted(cipher: ArchiveCipher, name: string): DecryptedFile {
    if (this.#latest?.name !== name) {
      const file = cipher.open(this.#nameInBackup(name), this.#storedBytes(name), (offset, length) =>
        this.#readStored(name, offset, length),
      );
      this.#latest = { name, file };
    }
    return this.#latest.file;
  }

  #nameInBackup(name: string): string {
    return `${basename(this.directory)}/${name}`;
  }

  #storedBytes(name: string): number {
    return fs.statSync(join(this.directory, name)).size;
  }

  #readStored(name: string, offset: number, length: number): Uint8Array {
    const descriptor = fs.openSync(join(this.directory, name), 'r');
    try {
      const bytes = readFully(descriptor, offset, length);
      this.readBytes += bytes.length;
      return bytes;
    } finally {
      fs.closeSync(descriptor);
    }
  }

  write(name: string, pieces: Iterable<Uint8Array>): void {
    const file = this.begin(name);
    try {
      for (const piece of pieces) file.add(piece);
      file.finish();
    } finally {
      file.close();
    }
  }

  /** Like `write`, but the caller supplies the data incrementally. */
  begin(name: string): GrowingFile {
    if (fs.mkdirSync(this.directory, { recursive: true, mode: 0o700 }) !== undefined) syncPath(join(this.directory, '..'));
    this.#latest = null;
    return new GrowingFile(join(this.directory, name), this.cipher?.begin(this.#nameInBackup(name)) ?? null);
  }
}

/** A backup file that is being written. It has a temporary name until `finish` is called. */
export class GrowingFile {
  #descriptor: number | null;
  #unsyncedBytes = 0;

  constructor(
    private readonly path: string,
    /** Null if the file is not encrypted. */
    private readonly encrypted: EncryptedFile | null,
  ) {
    this.#descriptor = fs.openSync(path + UNFINISHED, 'w', 0o600);
  }

  add(piece: Uint8Array): void {
    this.#write(this.encrypted?.add(piece) ?? [piece]);
    this.#unsyncedBytes += piece.length;
    if (this.#unsyncedBytes < SYNC_BYTES) return;
    this.#unsyncedBytes = 0;
    fs.fdatasyncSync(this.#descriptor!);
  }

  /** Makes the file durable under its final name. */
  finish(): void {
    this.#write(this.encrypted?.end() ?? []);
    fs.fsyncSync(this.#descriptor!);
    this.close();
    fs.renameSync(this.path + UNFINISHED, this.path);
    syncPath(dirname(this.path));
  }

  /** Closes the file, abandoning it if it is unfinished. Idempotent. */
  close(): void {
    if (this.#descriptor !== null) fs.closeSync(this.#descriptor);
    this.#descriptor = null;
  }

  #write(pieces: Iterable<Uint8Array>): void {
    for (const piece of pieces) fs.writeFileSync(this.#descriptor!, piece);
  }
}
