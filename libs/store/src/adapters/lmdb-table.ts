/**
 * Implements OrderedTable as a single-file LMDB database. The commit log provides durability, so the table is written without
 * syncing. Each group of log writes is applied in one transaction, which takes a few microseconds. A writable memory map would
 * halve that time, but on a full disk it kills the process with SIGBUS instead of returning an error.
 *
 * Reads return views of LMDB's buffers. Copying each key and value would make scans five times slower.
 */
import fs from 'node:fs';
import { constants } from 'node:os';
import { dirname, join } from 'node:path';
import { open, type RootDatabase, type Transaction } from 'lmdb';
import { ByteWriter } from '../core/codec/byte-writer.js';
import type { Mutation } from '../core/codec/log-record.js';
import type { Settled } from '../ports/disk.js';
import type { OrderedTable, TableCache, TableFiles } from '../ports/ordered-table.js';
import { MAX_KEY_BYTES, type KeyRange } from '../ports/storage-engine.js';
import { freeBytesIn, isOutOfSpace } from './disk-space.js';
import { MapSize } from './map-size.js';
import { cacheOf, checkWriteBack } from './page-cache.js';
import { PagePrefetcher } from './page-prefetcher.js';
import { WriteBack } from './write-back.js';

export const LIVE_FILE = 'live.table';
/** Names the copy during a rewrite. A number follows, because the lmdb package would take a reused name for the open table. */
export const COPY_PREFIX = 'copy.table-';
const COPIED_AT_ONCE = { records: 200, bytes: 64 * 1024 };
/** Key of the table's LSN. It is longer than any record key, and sorts last. */
const LSN_KEY = Buffer.alloc(MAX_KEY_BYTES + 1, 0xff);
const FIRST_KEY = Buffer.alloc(1);
/** Commits atomically before returning. See TransactionFlags in the lmdb package. */
const SYNCHRONOUS_COMMIT = 2;
const APPEND = { append: true };
const COMMIT_ATTEMPTS = 3;
/** Linux reserves space for up to 2 MiB of a write at once, so a write can end early while a smaller one would still fit. */
const PARTIAL_WRITE_ROOM_BYTES = 4 * 2 ** 20;

export class LmdbTables implements TableFiles {
  readonly #path: string;

  constructor(directory: string) {
    this.#path = join(directory, LIVE_FILE);
    for (const name of fs.readdirSync(directory))
      if (name.startsWith(COPY_PREFIX)) fs.rmSync(join(directory, name), { force: true });
  }

  create(): OrderedTable {
    // Check the size before deleting the table. If the table is too large for the memory map, recovery would rebuild it only to
    // fail afterwards.
    new MapSize().checkRoomFor(this.#path);
    fs.rmSync(this.#path, { force: true });
    fs.rmSync(`${this.#path}-lock`, { force: true });
    return new LmdbTable(this.#path);
  }

  openLive(lsn: number): OrderedTable {
    if (!this.exists()) throw new Error(`${LIVE_FILE} does not exist`);
    const table = new LmdbTable(this.#path);
    const found = table.lsn();
    if (found === lsn) return table;
    table.close(null, () => {});
    throw new Error(`${LIVE_FILE} is at batch ${found}, expected ${lsn}`);
  }

  openAfterCrash(): { table: OrderedTable; lsn: number } {
    checkWriteBack(this.#path);
    const table = new LmdbTable(this.#path);
    try {
      return { table, lsn: table.lsn() };
    } catch (error) {
      table.close(null, () => {});
      throw error;
    }
  }

  exists(): boolean {
    return fs.existsSync(this.#path);
  }

  cache(): TableCache | null {
    return cacheOf(this.#path);
  }

  discard(): void {
    try {
      fs.rmSync(this.#path, { force: true });
    } catch {
      // If this fails, the file system has shut down and must be remounted, which also prevents reuse of the table.
    }
  }
}

interface Copy {
  readonly table: LmdbTable;
  /** The first key that has not been copied yet. */
  cursor: Uint8Array;
  failure?: unknown;
}

class LmdbTable implements OrderedTable {
  static #copyCount = 0;
  #map = new MapSize();
  #database: RootDatabase<Uint8Array, Uint8Array>;
  /**
   * Read transaction shared by all lookups until the next write. Without it, lmdb starts a transaction for the first lookup in
   * each millisecond, and then wakes the process with a timer to end that transaction.
   */
  #reading: { readonly transaction: Transaction } | null = null;

  /** The new file during a rewrite. It receives every write to the keys that it has copied, until one fails. */
  #copy: Copy | null = null;
  readonly #held: number[] = [];
  #isShut = false;
  #wasFull = false;
  /** A new table is filled in key order, from a checkpoint or another table, until it receives an LSN. */
  #isFilling: boolean;
  readonly prefetcher = new PagePrefetcher({
    touch: (keys, done) => void (this.#isShut ? setImmediate(done) : this.#database.prefetch(keys, done)),
    majorFaults: () => process.resourceUsage().majorPageFault,
    monotonicMs: () => performance.now(),
  });

  constructor(private readonly path: string) {
    this.#map.checkRoomFor(path);
    this.#isFilling = !fs.existsSync(path);
    this.#database = open<Uint8Array, Uint8Array>({
      path,
      noSubdir: true,
      maxDbs: 1,
      mapSize: this.#map.bytes,
      noSync: true,
      // Lookups are random. If the table is larger than memory, the pages read ahead for each miss would evict the useful ones.
      // The package's types lack this option.
      ...({ noReadAhead: true } as object),
      // Otherwise, the unused parts of new pages could receive deleted records from the heap.
      noMemInit: false,
      keyEncoder: {
        writeKey(key: Uint8Array, target: Uint8Array, start: number): number {
          target.set(key, start);
          return start + key.length;
        },
        readKey: (source: Uint8Array, start: number, end: number) => source.subarray(start, end),
      },
      encoder: { encode: (value: Uint8Array) => value, decode },
    });
  }

  get(key: Uint8Array): Uint8Array | undefined {
    const startMs = performance.now();
    const value = this.#database.get(key, (this.#reading ??= { transaction: this.#database.useReadTransaction() }));
    this.prefetcher.readTook(performance.now() - startMs);
    return value;
  }

  scan({ start, end, reverse = false }: KeyRange, visit: (key: Uint8Array, value: Uint8Array) => boolean | void): void {
    // lmdb retains the bounds until a full garbage collection, and a view would retain its whole block.
    const first = start.length === 0 ? FIRST_KEY : new Uint8Array(start);
    const last = new Uint8Array(end);
    if (Buffer.compare(first, last) >= 0) return;
    const range = reverse
      ? { start: last, end: first, reverse, exclusiveStart: true, inclusiveEnd: true }
      : { start: first, end: last };
    let startMs: number | null = performance.now();
    for (const { key, value } of this.#database.getRange(range)) {
      if (startMs !== null) this.prefetcher.readTook(performance.now() - startMs);
      startMs = null;
      if (key.length > MAX_KEY_BYTES) continue; // skip LSN_KEY
      if (visit(key, value) === false) return;
    }
  }

  apply(mutations: readonly Mutation[], lsn?: number): void {
    this.#map.checkRoomFor(this.path);
    this.#endReading();
    // LMDB prints each failed write to the standard error.
    if ((this.#wasFull &&= isOutOfSpace(dirname(this.path)))) throw noSpace();
    // The sort is stable, so the last mutation of a key still wins.
    const ordered = this.#isFilling ? mutations.toSorted((a, b) => Buffer.compare(a.key, b.key)) : mutations;
    this.#commit(ordered, lsn, COMMIT_ATTEMPTS);
    this.#isFilling &&= lsn === undefined;
    const copy = this.#copy;
    if (copy === null || copy.failure !== undefined) return;
    // Keys beyond the cursor would make the copy insert instead of append, which leaves its pages half empty.
    const isCopied = (key: Uint8Array): boolean => Buffer.compare(key, copy.cursor) < 0;
    try {
      copy.table.apply(
        mutations.filter(({ key }) => isCopied(key)),
        isCopied(LSN_KEY) ? lsn : undefined,
      );
    } catch (error) {
      copy.failure = error;
    }
  }

  #commit(mutations: readonly Mutation[], lsn: number | undefined, attempts: number): void {
    const database = this.#database;
    try {
      database.transactionSync(() => {
        // In a synchronous transaction, `put` and `remove` take effect immediately and return settled promises.
        for (const { key, value } of mutations) {
          if (value === null) void database.remove(key);
          else if (!this.#append(key, value)) void database.put(key, value);
        }
        if (lsn !== undefined) void database.put(LSN_KEY, encodeLsn(lsn));
      }, SYNCHRONOUS_COMMIT);
    } catch (error) {
      const { code } = error as { readonly code?: unknown };
      const { ENOSPC, EDQUOT, EIO } = constants.errno;
      // LMDB reports a partial write as EIO. If there is room now, another process may just have freed it.
      this.#wasFull =
        code === ENOSPC || code === EDQUOT || (code === EIO && isOutOfSpace(dirname(this.path), PARTIAL_WRITE_ROOM_BYTES));
      if (this.#wasFull) throw noSpace();
      if (code !== EIO || attempts === 1) throw error;
      this.#commit(mutations, lsn, attempts - 1);
    }
  }

  /**
   * Returns false, and writes nothing, unless the key follows all others. An append starts a new page when the last one is full.
   * A plain `put` would split that page, so a copy could be twice as large as its original, which the disk reserve must rule out.
   */
  #append(key: Uint8Array, value: Uint8Array): boolean {
    // The package's types lack the result.
    return this.#isFilling && (this.#database.putSync(key, value, APPEND) as unknown) === true;
  }

  get usedBytes(): number {
    const stats = this.#database.getStats() as Record<
      'pageSize' | 'treeBranchPageCount' | 'treeLeafPageCount' | 'overflowPages',
      number
    >;
    return stats.pageSize * (stats.treeBranchPageCount + stats.treeLeafPageCount + stats.overflowPages);
  }

  *rewrite(spareBytes = 0): Generator<void> {
    const directory = dirname(this.path);
    requireRoom(directory, this.usedBytes + spareBytes);
    const copy: Copy = { table: new LmdbTable(join(directory, `${COPY_PREFIX}${++LmdbTable.#copyCount}`)), cursor: FIRST_KEY };
    this.#copy = copy;
    const writeBack = new WriteBack(copy.table.path);
    // New buffers for each step would cause full garbage collections.
    const buffer = new ByteWriter(2 * COPIED_AT_ONCE.bytes);
    try {
      for (let records = this.#recordsFrom(FIRST_KEY, buffer); records.length > 0;) {
        requireRoom(directory, spareBytes);
        copy.table.apply(records);
        copy.cursor = Buffer.concat([records.at(-1)!.key, FIRST_KEY]);
        yield;
        yield* writeBack.wrote(buffer.length);
        if (copy.failure !== undefined) throw copy.failure;
        records = this.#recordsFrom(copy.cursor, buffer);
      }
      this.#exchangeWith(copy.table);
    } finally {
      this.#dropCopy();
    }
  }

  /** Returns copies of the next few records, including the LSN. They replace the contents of `buffer`. */
  #recordsFrom(start: Uint8Array, buffer: ByteWriter): Mutation[] {
    const records: Mutation[] = [];
    buffer.clear();
    for (const { key, value } of this.#database.getRange({ start, limit: COPIED_AT_ONCE.records })) {
      records.push({ key: buffer.kept(key), value: buffer.kept(value) });
      if (buffer.length >= COPIED_AT_ONCE.bytes) break;
    }
    return records;
  }

  /** Takes over the other table's file, and leaves it the old database to close. */
  #exchangeWith(other: LmdbTable): void {
    this.#endReading();
    other.#holdFile(this.path);
    // A rename that replaces a file makes ext4 flush the new one first. A crash in between only causes a rebuild of the table.
    fs.rmSync(this.path);
    fs.renameSync(other.path, this.path);
    [this.#database, other.#database, this.#map] = [other.#database, this.#database, other.#map];
  }

  /** Freeing a large file blocks the thread that closes it last, so a descriptor is kept and closed on the thread pool. */
  #holdFile(path: string): void {
    this.#held.push(fs.openSync(path, 'r'));
  }

  #dropCopy(): void {
    const table = this.#copy?.table;
    this.#copy = null;
    if (table === undefined) return;
    if (fs.existsSync(table.path)) table.#holdFile(table.path);
    for (const file of [table.path, `${table.path}-lock`]) fs.rmSync(file, { force: true });
    table.close(null, () => table.#held.forEach((descriptor) => fs.close(descriptor, () => {})));
  }

  close(lsn: number | null, settled: Settled): void {
    this.#shut(lsn).then(
      () => settled(),
      (error: unknown) => settled(error as Error),
    );
  }

  lsn(): number {
    return Number(this.#database.getBinary(LSN_KEY)?.readBigUInt64BE() ?? 0);
  }

  #endReading(): void {
    this.#reading?.transaction.done();
    this.#reading = null;
  }

  async #shut(lsn: number | null): Promise<void> {
    this.#endReading();
    this.#dropCopy();
    if (lsn !== null) this.apply([], lsn);
    this.#isShut = true;
    // Unlike the promise, the callback waits for the prefetches in flight. The package's types lack it.
    const database: { close(closed: () => void): Promise<void> } = this.#database;
    await new Promise<void>((resolve, reject) => void database.close(resolve).catch(reject));
    if (lsn === null) return;
    const file = await fs.promises.open(this.path, 'r+');
    try {
      await file.sync();
    } finally {
      await file.close();
    }
  }
}

const noSpace = (): Error =>
  Object.assign(new Error(`ENOSPC: no space left on device, write ${LIVE_FILE}`), { code: 'ENOSPC', syscall: 'write' });

function requireRoom(directory: string, neededBytes: number): void {
  if (freeBytesIn(directory, neededBytes) < neededBytes)
    throw new Error(`rewriting ${LIVE_FILE} needs ${Math.ceil(neededBytes / 2 ** 20)} MiB of free disk space`);
}

function encodeLsn(lsn: number): Uint8Array {
  const value = Buffer.alloc(8);
  value.writeBigUInt64BE(BigInt(lsn));
  return value;
}

/**
 * Returns a view that is valid until the next read. In scans, lmdb passes the length as the second argument. In lookups, it
 * passes its options object instead.
 */
function decode(bytes: Uint8Array, length: unknown): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset, typeof length === 'number' ? length : bytes.length);
}
