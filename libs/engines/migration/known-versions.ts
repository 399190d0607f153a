/**
 * Remembers the version that each list had in the source when it was last found equal in both stores. The next round then copies
 * only the lists that have changed. Names and versions are stored as 8-byte hashes, so a million lists take 16 MB on disk. At
 * that size, a hash collision occurs in one of 30 million migrations, and the final check would detect it.
 */
import { hash } from 'node:crypto';
import type { ScannedRow } from '@app/list-store';

const HASH_BYTES = 8;
const ENTRY_BYTES = 2 * HASH_BYTES;

export class KnownVersions {
  readonly #versions = new Map<bigint, bigint>();

  /** Decodes the output of `encode`. An incomplete last entry is ignored. */
  static decode(bytes: Uint8Array): KnownVersions {
    const known = new KnownVersions();
    const view = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    for (let at = 0; at + ENTRY_BYTES <= view.length; at += ENTRY_BYTES)
      known.#versions.set(view.readBigUInt64BE(at), view.readBigUInt64BE(at + HASH_BYTES));
    return known;
  }

  get size(): number {
    return this.#versions.size;
  }

  has({ row, version }: ScannedRow): boolean {
    return this.#versions.get(hashOf(row)) === hashOf(version);
  }

  set({ row, version }: ScannedRow): void {
    this.#versions.set(hashOf(row), hashOf(version));
  }

  encode(): Uint8Array {
    const bytes = Buffer.allocUnsafe(this.#versions.size * ENTRY_BYTES);
    let at = 0;
    for (const [row, version] of this.#versions) {
      bytes.writeBigUInt64BE(row, at);
      bytes.writeBigUInt64BE(version, at + HASH_BYTES);
      at += ENTRY_BYTES;
    }
    return bytes;
  }
}

const hashOf = (text: string): bigint => Buffer.from(hash('sha1', text, 'buffer')).readBigUInt64BE(0);
