/**
 * An in-memory OrderedTable whose file is on a simulated disk. It gives the same guarantees as the LMDB table, but is
 * deterministic and runs in virtual time. Keys are stored in sorted blocks of a few hundred, as Latin-1 strings, which compare
 * like unsigned bytes.
 *
 * Like LMDB, it returns views of a reused buffer. It overwrites that buffer eagerly, so that tests catch callers that retain a
 * view.
 */
import { ByteReader } from '../core/codec/byte-reader.js';
import { ByteWriter } from '../core/codec/byte-writer.js';
import type { Mutation } from '../core/codec/log-record.js';
import type { Disk, Settled } from '../ports/disk.js';
import type { OrderedTable, TableCache, TableFiles } from '../ports/ordered-table.js';
import type { KeyRange } from '../ports/storage-engine.js';
import { SimPageCache, type SimTableFile } from './sim-page-cache.js';

const LIVE_FILE = 'live.table';
const BLOCK_KEYS = 256;
/** The maximum number of recent mutations that the table loses in a crash, as BufferedTable does. */
const BUFFERED_MUTATIONS = 16;
const LMDB_KEY_MAX_BYTES = 1_978;

function checkKey({ length }: Uint8Array, minBytes: number): void {
  if (length < minBytes || length > LMDB_KEY_MAX_BYTES) throw new Error(`LMDB rejects a key of ${length} bytes`);
}

export class MemoryTables implements TableFiles {
  #live: MemoryTable | null = null;

  constructor(
    private readonly disk: Disk,
    private readonly pageCache = new SimPageCache(),
  ) {}

  /** The most recently opened table, exposed so that tests can damage records. */
  get live(): MemoryTable | null {
    return this.#live;
  }

  create(): MemoryTable {
    return (this.#live = new MemoryTable(this.disk, this.pageCache.createTable()));
  }

  openLive(lsn: number): OrderedTable {
    const reader = new ByteReader(this.disk.read(LIVE_FILE));
    const found = reader.varint();
    if (found !== lsn) throw new Error(`the table is at batch ${found}, expected ${lsn}`);
    const table = this.create();
    for (let count = reader.varint(); count > 0; count--) table.put(reader.bytes(), reader.bytes());
    return table;
  }

  openAfterCrash(): { table: OrderedTable; lsn: number } {
    const file = this.pageCache.table;
    if (file === null) throw new Error('the table does not exist');
    const error = takeError(file);
    if (error !== undefined) throw error;
    const values = new Map<string, Uint8Array | undefined>([...file.values, ...file.unflushed.toReversed()]);
    const table = this.create();
    for (const [index, [name, value]] of [...values].entries())
      if (value !== undefined && !(file.isTorn && index % 2 === 1)) table.put(Buffer.from(name, 'latin1'), value);
    return { table, lsn: file.lsn };
  }

  exists(): boolean {
    return this.pageCache.table !== null;
  }

  cache(): TableCache | null {
    const { isIdentified, boots, mounts, table } = this.pageCache;
    return isIdentified ? { boot: `${boots}`, mount: `${mounts}`, file: `${table?.id}` } : null;
  }

  discard(): void {
    if (this.pageCache.table === this.#live?.file) this.pageCache.table = null;
  }
}

export class MemoryTable implements OrderedTable {
  readonly #values: Map<string, Uint8Array>;
  #blocks: string[][] = [[]];
  #scratch = new Uint8Array(1024);
  #scratchLength = 0;

  constructor(
    private readonly disk: Disk,
    readonly file = new SimPageCache().createTable(),
  ) {
    this.#values = file.values;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    checkKey(key, 1);
    const value = this.#values.get(nameOf(key));
    return value === undefined ? undefined : this.#lend(value);
  }

  scan({ start, end, reverse = false }: KeyRange, visit: (key: Uint8Array, value: Uint8Array) => boolean | void): void {
    const [first, last] = [nameOf(start), nameOf(end)];
    if (first >= last) return;
    for (const bound of [start, end]) checkKey(bound, 0);
    const blocks = this.#blocks;
    const step = reverse ? -1 : 1;
    let block = this.#blockOf(reverse ? last : first);
    let at = lowerBound(blocks[block]!, reverse ? last : first) + (reverse ? -1 : 0);
    for (;;) {
      while (at < 0 || at >= blocks[block]!.length) {
        block += step;
        if (block < 0 || block >= blocks.length) return;
        at = reverse ? blocks[block]!.length - 1 : 0;
      }
      const name = blocks[block]![at]!;
      if (reverse ? name < first : name >= last) return;
      const key = Buffer.from(name, 'latin1');
      const more = visit(key, this.#lend(this.#values.get(name)!));
      key.fill(0xdd);
      if (more === false) break;
      at += step;
    }
    this.#scratch.fill(0xdd, 0, this.#scratchLength);
  }

  apply(mutations: readonly Mutation[], lsn?: number): void {
    for (const { key } of mutations) checkKey(key, 1);
    const { unflushed } = this.file;
    const isBuffered = mutations.length > 0 && unflushed.length + mutations.length <= BUFFERED_MUTATIONS;
    for (const { key, value } of mutations) {
      if (lsn !== undefined && isBuffered) unflushed.push([nameOf(key), this.#values.get(nameOf(key))]);
      if (value === null) this.#remove(key);
      else this.put(key, value);
    }
    if (lsn === undefined || isBuffered) return;
    unflushed.length = 0;
    this.file.lsn = lsn;
  }

  put(key: Uint8Array, value: Uint8Array): void {
    const name = nameOf(key);
    const before = this.#values.get(name);
    this.#values.set(name, new Uint8Array(value));
    if (before !== undefined) return;
    const index = this.#blockOf(name);
    const block = this.#blocks[index]!;
    block.splice(lowerBound(block, name), 0, name);
    if (block.length > 2 * BLOCK_KEYS) this.#blocks.splice(index, 1, block.slice(0, BLOCK_KEYS), block.slice(BLOCK_KEYS));
  }

  close(lsn: number | null, settled: Settled): void {
    if (lsn === null) {
      this.disk.remove('', () => settled()); // a no-op that makes `settled` run asynchronously
      return;
    }
    // Remove the old image first, so that the file never mixes the two.
    const writeBackError = takeError(this.file);
    let appendError: Error | undefined;
    this.disk.remove(LIVE_FILE);
    this.disk.append(LIVE_FILE, this.#image(lsn), (error) => (appendError = error));
    this.disk.sync(LIVE_FILE, (syncError) => settled(writeBackError ?? appendError ?? syncError));
  }

  /** Flips a bit of a stored record. */
  rot(key: Uint8Array, bit = 0): void {
    const value = new Uint8Array(this.#values.get(nameOf(key))!);
    value[bit >> 3]! ^= 1 << (bit & 7);
    this.#values.set(nameOf(key), value);
  }

  #remove(key: Uint8Array): void {
    const name = nameOf(key);
    if (!this.#values.delete(name)) return;
    const index = this.#blockOf(name);
    const block = this.#blocks[index]!;
    block.splice(lowerBound(block, name), 1);
    if (block.length === 0 && this.#blocks.length > 1) this.#blocks.splice(index, 1);
  }

  /** Returns the index of the last block that starts at or before `name`, or 0 if there is none. */
  #blockOf(name: string): number {
    let [low, high] = [0, this.#blocks.length - 1];
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if ((this.#blocks[middle]![0] ?? '') <= name) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  #lend(value: Uint8Array): Uint8Array {
    if (value.length > this.#scratch.length) this.#scratch = new Uint8Array(2 * value.length);
    else this.#scratch.fill(0xdd, value.length, this.#scratchLength);
    this.#scratch.set(value);
    this.#scratchLength = value.length;
    return this.#scratch.subarray(0, value.length);
  }

  #image(lsn: number): Uint8Array {
    const writer = new ByteWriter();
    writer.varint(lsn);
    writer.varint(this.#values.size);
    for (const block of this.#blocks) {
      for (const name of block) {
        writer.bytes(Buffer.from(name, 'latin1'));
        writer.bytes(this.#values.get(name)!);
      }
    }
    return writer.finish();
  }
}

function takeError(file: SimTableFile): Error | undefined {
  const { error } = file;
  file.error = null;
  return error ?? undefined;
}

function nameOf(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.byteLength).toString('latin1');
}

/** Returns the index of the first entry that is not less than `name`. */
function lowerBound(block: readonly string[], name: string): number {
  let [low, high] = [0, block.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (block[middle]! < name) low = middle + 1;
    else high = middle;
  }
  return low;
}
