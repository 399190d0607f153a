/**
 * The cache for entries whose size depends on data or on input. It is bounded in bytes of memory, because a count of entries says
 * nothing about their size, and it evicts the least recently used entry. The caller says what a value takes (heap-bytes.ts), and
 * the cache adds the key and its own structures.
 *
 * The entries are linked, so that a hit neither allocates nor changes the Map. The package lru-cache works in the same way, but
 * keeps one Map for good, whose old tables lengthen every young collection (in-flight.ts).
 */
import { heapBytesOf, stringBytes } from './heap-bytes.js';
import { InFlightMap } from './in-flight.js';

export interface CacheBounds {
  readonly maxBytes: number;
  /** Default: only the bytes are bounded. */
  readonly maxEntries?: number;
  /** Set this if no key is a part of a longer string, such as a URL, which it would keep in memory. Otherwise, keys are copied. */
  readonly hasOwnKeys?: boolean;
}

interface Entry<Key, Value> {
  readonly key: Key;
  value: Value;
  bytes: number;
  older: Entry<Key, Value> | null;
  newer: Entry<Key, Value> | null;
}

/** An entry, and its slot in a Map that is half full. */
const ENTRY_BYTES = 128;
/** `admits` treats a cache as full from this share of `maxBytes`, so that a value that is turned away need not be weighed. */
const FULL_SHARE = 15 / 16;
/** `admits` remembers as many keys as the cache has entries, but at least this many, in at most this share of `maxBytes`. */
const REJECTED = { leastCount: 64, share: 1 / 8 };

export class BoundedCache<Key, Value> {
  /** Read-only. What the entries take. */
  bytes = 0;
  readonly #maxBytes: number;
  readonly #maxEntries: number;
  readonly #hasOwnKeys: boolean;
  #entries = new InFlightMap<Key, Entry<Key, Value>>();
  #oldest: Entry<Key, Value> | null = null;
  #newest: Entry<Key, Value> | null = null;
  #rejected = new Set<Key>();
  #rejectedBytes = 0;

  constructor({ maxBytes, maxEntries = Infinity, hasOwnKeys = false }: CacheBounds) {
    this.#maxBytes = maxBytes;
    this.#maxEntries = maxEntries;
    this.#hasOwnKeys = hasOwnKeys;
  }

  get size(): number {
    return this.#entries.size;
  }

  get(key: Key): Value | undefined {
    const entry = this.#entries.get(key);
    if (entry !== undefined && entry !== this.#newest) {
      this.#unlink(entry);
      this.#append(entry);
    }
    return entry?.value;
  }

  /** Like `get`, but does not count as a use. */
  peek(key: Key): Value | undefined {
    return this.#entries.get(key)?.value;
  }

  /** A value that exceeds the bound by itself is not kept, and only removes the key's earlier value. */
  set(key: Key, value: Value, valueBytes: number): void {
    const bytes = bytesOf(key) + valueBytes;
    if (bytes > this.#maxBytes) return this.delete(key);
    let entry = this.#entries.get(key);
    if (entry === undefined) {
      entry = { key: this.#own(key), value, bytes: 0, older: null, newer: null };
      this.#entries.set(entry.key, entry);
    } else this.#unlink(entry);
    this.#append(entry);
    this.bytes += bytes - entry.bytes;
    entry.value = value;
    entry.bytes = bytes;
    while (this.bytes > this.#maxBytes || this.#entries.size > this.#maxEntries) this.#remove(this.#oldest!);
  }

  /**
   * Returns whether to `set` a value in a cache whose keys are mostly used once. A full cache admits a new key only when it is
   * offered again soon (2Q; Johnson and Shasha, 1994). Other values would evict the hot ones, and would live just long enough to
   * reach V8's old generation, which lengthens every young collection and causes more full ones.
   */
  admits(key: Key): boolean {
    const { size } = this.#entries;
    const hasRoom = size < this.#maxEntries && this.bytes < FULL_SHARE * this.#maxBytes;
    if (hasRoom || this.#entries.has(key) || this.#rejected.delete(key)) return true;
    const keyBytes = bytesOf(key);
    const hasEnough = this.#rejected.size >= Math.max(size, REJECTED.leastCount);
    if (hasEnough || this.#rejectedBytes + keyBytes > REJECTED.share * this.#maxBytes) {
      this.#rejected = new Set();
      this.#rejectedBytes = 0;
    }
    this.#rejected.add(this.#own(key));
    this.#rejectedBytes += keyBytes;
    return false;
  }

  delete(key: Key): void {
    const entry = this.#entries.get(key);
    if (entry !== undefined) this.#remove(entry);
  }

  clear(): void {
    if (this.#oldest === null) return;
    this.#entries = new InFlightMap();
    this.#oldest = this.#newest = null;
    this.bytes = 0;
  }

  /** Slicing a concatenation flattens it into a new string. */
  #own(key: Key): Key {
    return this.#hasOwnKeys || typeof key !== 'string' ? key : (` ${key}`.slice(1) as Key);
  }

  #remove(entry: Entry<Key, Value>): void {
    this.#unlink(entry);
    this.#entries.delete(entry.key);
    this.bytes -= entry.bytes;
  }

  #unlink(entry: Entry<Key, Value>): void {
    const { older, newer } = entry;
    if (older === null) this.#oldest = newer;
    else older.newer = newer;
    if (newer === null) this.#newest = older;
    else newer.older = older;
    entry.older = entry.newer = null;
  }

  #append(entry: Entry<Key, Value>): void {
    entry.older = this.#newest;
    if (this.#newest === null) this.#oldest = entry;
    else this.#newest.newer = entry;
    this.#newest = entry;
  }
}

const bytesOf = (key: unknown): number => ENTRY_BYTES + (typeof key === 'string' ? stringBytes(key) : heapBytesOf(key));
