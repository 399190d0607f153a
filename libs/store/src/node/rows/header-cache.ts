/**
 * Caches durable row headers by row id. Any of them may be dropped, and is then read again. A header grows with the actors that have
 * written its row, so the cache of an old cluster holds fewer rows, in the same memory.
 *
 * Once the cache is full, a new row is kept only briefly, which is enough for the request that needs it. The row is promoted if it
 * is accessed again soon. With many users, most rows are not.
 */
import { BoundedCache, type CacheBounds } from '@app/time';
import type { RowHasher, RowHeader } from '../../core/row/row-header.js';

export interface HeaderCacheLimits {
  readonly lasting: CacheBounds;
  /** A new header is evicted once other new headers have reached these bounds, or at most twice these bounds. */
  readonly brief: Required<Pick<CacheBounds, 'maxBytes' | 'maxEntries'>>;
}

const LIMITS: HeaderCacheLimits = {
  lasting: { maxBytes: 20 * 2 ** 20, maxEntries: 10_000 },
  brief: { maxBytes: 2 ** 20, maxEntries: 96 },
};
/** A header with its hash and its digest, but without its contexts. */
const HEADER_BYTES = 560;

interface Entry {
  readonly header: RowHeader;
  digest: Uint8Array | null;
}

export const headerBytes = ({ context, voided }: RowHeader): number => HEADER_BYTES + context.heapBytes + voided.heapBytes;

/** A row is in at most one of the four collections, so no outdated header can remain. */
export class HeaderCache {
  readonly #lasting: BoundedCache<string, Entry>;
  #newer = new Map<string, Entry>();
  #older = new Map<string, Entry>();
  #newerBytes = 0;
  readonly #pinned = new Map<string, Entry>();
  /** One step of a request asks for its row many times. */
  #lastId = '';
  #last: Entry | undefined;

  constructor(private readonly limits = LIMITS) {
    this.#lasting = new BoundedCache({ ...limits.lasting, hasOwnKeys: true });
  }

  get(id: string): RowHeader | undefined {
    return this.#entry(id)?.header;
  }

  /**
   * Hashes a cached header only once. Every read needs the digest, whose cost grows with the actors that have written the row. A
   * WeakMap by header would cost more than the hashing.
   */
  digest(id: string, header: RowHeader, hasher: Pick<RowHasher, 'digest'>): Uint8Array {
    const entry = this.#entry(id);
    return entry?.header === header ? (entry.digest ??= hasher.digest(header)) : hasher.digest(header);
  }

  set(id: string, header: RowHeader): void {
    const entry = this.#useLast(id, header);
    const bytes = headerBytes(header);
    if (this.#pinned.size > 0) this.#pinned.delete(id);
    if (this.#newer.has(id) || this.#older.delete(id) || !this.#lasting.admits(id)) this.#keepBriefly(id, entry, bytes);
    else this.#lasting.set(id, entry, bytes);
  }

  /** Keeps a header that is in effect before it is durable, and so cannot be read again, until the row's next `set`. */
  pin(id: string, header: RowHeader): void {
    for (const headers of [this.#lasting, this.#newer, this.#older]) headers.delete(id);
    this.#pinned.set(id, this.#useLast(id, header));
  }

  #entry(id: string): Entry | undefined {
    if (id === this.#lastId) return this.#last;
    this.#lastId = id;
    return (this.#last = this.#lasting.peek(id) ?? this.#newer.get(id) ?? this.#older.get(id) ?? this.#pinned.get(id));
  }

  /** A full Map is replaced, because V8 links a cleared Map's old table to its new one, which keeps entries alive. */
  #keepBriefly(id: string, entry: Entry, bytes: number): void {
    const { maxBytes, maxEntries } = this.limits.brief;
    if (this.#newer.size >= maxEntries || this.#newerBytes >= maxBytes) {
      this.#newer.delete(id);
      [this.#older, this.#newer, this.#newerBytes] = [this.#newer, new Map(), 0];
    }
    this.#newer.set(id, entry);
    this.#newerBytes += bytes;
  }

  #useLast(id: string, header: RowHeader): Entry {
    this.#lastId = id;
    return (this.#last = { header, digest: null });
  }
}
