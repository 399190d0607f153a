/**
 * Buffers the mutations of several log groups in memory, and applies them to the table in one transaction. One transaction per
 * group would be wasteful. At moderate load a group holds a single add, yet even the smallest LMDB transaction rewrites every
 * page on the path to its records, plus two more pages.
 *
 * Buffering risks no data, because the log holds every mutation and the table is not synced anyway. Reads see the buffer merged
 * with the table. If the table rejects a flush, for example on a full disk, the buffer is kept so that acknowledged writes remain
 * readable.
 */
import { assert } from '@app/contracts';
import { ByteWriter } from '../../core/codec/byte-writer.js';
import { crc32 } from '../../core/codec/checksum.js';
import type { Mutation } from '../../core/codec/log-record.js';
import { sameBytes } from '../../core/row/row-header.js';
import type { Settled } from '../../ports/disk.js';
import type { OrderedTable, TableFiles } from '../../ports/ordered-table.js';
import type { Prefetcher } from '../../ports/prefetcher.js';
import type { KeyRange } from '../../ports/storage-engine.js';

export interface BufferLimits {
  /** At least 1. */
  readonly mutations: number;
  /** Total size of keys and values. */
  readonly bytes: number;
}

/** A full buffer is flushed within `apply`, and so before the writes are acknowledged. That should happen only under a heavy load. */
const LIMITS: BufferLimits = { mutations: 128, bytes: 96 * 1024 };
/** A flush is due at this fraction of the limits. It then takes about a millisecond. */
const DUE_SHARE = 1 / 4;

export const bufferedTables = (tables: TableFiles, limits?: BufferLimits): TableFiles => ({
  create: () => new BufferedTable(tables.create(), limits),
  openLive: (lsn) => new BufferedTable(tables.openLive(lsn), limits),
  openAfterCrash: () => {
    const { table, lsn } = tables.openAfterCrash();
    return { table: new BufferedTable(table, limits), lsn };
  },
  exists: () => tables.exists(),
  cache: () => tables.cache(),
  discard: () => tables.discard(),
});

export class BufferedTable implements OrderedTable {
  /** The latest mutation per key, in an open-addressing hash table that is at most half full. A Map would need string keys. */
  readonly #slots: (Mutation | null)[];
  #count = 0;
  /** Holds copies of the buffered keys and values. */
  readonly #copies: ByteWriter;

  constructor(
    private readonly table: OrderedTable,
    private readonly limits = LIMITS,
  ) {
    this.#slots = new Array<Mutation | null>(2 * limits.mutations).fill(null);
    this.#copies = new ByteWriter(limits.bytes);
  }

  get isFlushDue(): boolean {
    return this.#count >= DUE_SHARE * this.limits.mutations || this.#copies.length >= DUE_SHARE * this.limits.bytes;
  }

  get prefetcher(): Prefetcher | undefined {
    return this.table.prefetcher;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    const mutation = this.#slots[this.#slotOf(key)]!;
    return mutation === null ? this.table.get(key) : (mutation.value ?? undefined);
  }

  scan(range: KeyRange, visit: (key: Uint8Array, value: Uint8Array) => boolean | void): void {
    const buffered = this.#bufferedIn(range);
    if (buffered.length === 0) return this.table.scan(range, visit);
    const direction = range.reverse === true ? -1 : 1;
    let next = 0;
    let goesOn = true;
    const visitNext = (): void => {
      const { key, value } = buffered[next++]!;
      if (value !== null) goesOn = visit(key, value) !== false;
    };
    this.table.scan(range, (key, value) => {
      while (goesOn && next < buffered.length) {
        const order = direction * compareKeys(buffered[next]!.key, key);
        if (order > 0) break;
        visitNext();
        if (order === 0) return goesOn;
      }
      return (goesOn &&= visit(key, value) !== false);
    });
    while (goesOn && next < buffered.length) visitNext();
  }

  apply(mutations: readonly Mutation[], lsn?: number): void {
    let bytes = this.#copies.length;
    for (const { key, value } of mutations) bytes += key.length + (value?.length ?? 0);
    const isFull = bytes > this.limits.bytes || this.#count + mutations.length > this.limits.mutations;
    if (isFull || mutations.length === 0) return this.#flushWith(mutations, lsn);
    for (const { key, value } of mutations) {
      const slot = this.#slotOf(key);
      if (this.#slots[slot] === null) this.#count++;
      this.#slots[slot] = { key: this.#copies.kept(key), value: value === null ? null : this.#copies.kept(value) };
    }
    assert(2 * this.#count <= this.#slots.length, 'the write buffer is at most half full, so that every probe ends');
  }

  close(lsn: number | null, settled: Settled): void {
    try {
      if (lsn !== null && this.#count > 0) this.#flushWith([]);
    } catch (error) {
      return this.table.close(null, () => settled(error as Error));
    }
    this.table.close(lsn, settled);
  }

  get usedBytes(): number | undefined {
    return this.table.usedBytes;
  }

  rewrite(spareBytes?: number): Iterable<void> {
    return this.table.rewrite?.(spareBytes) ?? [];
  }

  #flushWith(mutations: readonly Mutation[], lsn?: number): void {
    this.table.apply([...this.#slots.filter((mutation) => mutation !== null), ...mutations], lsn);
    this.#slots.fill(null);
    this.#count = 0;
    this.#copies.clear();
  }

  /** Returns the slot that holds the key, or the free slot where it belongs. */
  #slotOf(key: Uint8Array): number {
    const slots = this.#slots;
    let slot = (crc32(key) >>> 1) % slots.length;
    while (slots[slot] !== null && !sameBytes(slots[slot]!.key, key)) slot = (slot + 1) % slots.length;
    return slot;
  }

  /** Returns the buffered mutations in the range, in scan order. */
  #bufferedIn({ start, end, reverse }: KeyRange): Mutation[] {
    const found: Mutation[] = [];
    for (const mutation of this.#slots)
      if (mutation !== null && compareKeys(mutation.key, start) >= 0 && compareKeys(mutation.key, end) < 0) found.push(mutation);
    return found.sort((a, b) => (reverse === true ? compareKeys(b.key, a.key) : compareKeys(a.key, b.key)));
  }
}

/** Keys usually differ in their first bytes, so a loop is faster than a native call to `Buffer.compare`. */
function compareKeys(a: Uint8Array, b: Uint8Array): number {
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i++) if (a[i] !== b[i]) return a[i]! - b[i]!;
  return a.length - b.length;
}
