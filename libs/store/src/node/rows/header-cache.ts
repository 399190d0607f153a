/**
 * Caches durable row headers by row id. Any header may be dropped, and is then read again.
 *
 * Once the cache is full, a new row is kept only briefly, which is enough for the request that needs it. The row is promoted if it
 * is accessed again soon (2Q; Johnson and Shasha, 1994). With many users, most rows are not. If their headers were cached, they would
 * reach V8's old generation, which lengthens every young collection and causes more full ones.
 */
import { assert } from '@app/contracts';
import type { RowHasher, RowHeader } from '../../core/row/row-header.js';

export interface HeaderCacheLimits {
  readonly lasting: number;
  /** A new header is evicted after between `brief` and twice `brief` further insertions. */
  readonly brief: number;
  /** The maximum number of row ids that are remembered for promotion. Rows that are read in a longer cycle are never promoted. */
  readonly remembered: number;
}

const LIMITS: HeaderCacheLimits = { lasting: 10_000, brief: 96, remembered: 10_000 };

interface Entry {
  readonly header: RowHeader;
  digest: Uint8Array | null;
}

/** A row is in at most one of the three maps, so no outdated header can remain. */
export class HeaderCache {
  readonly #lasting = new Map<string, Entry>();
  /** Resumes where the last eviction stopped. A new iterator would first have to skip all previously deleted entries. */
  #oldest: Iterator<string> | null = null;
  #newer = new Map<string, Entry>();
  #older = new Map<string, Entry>();
  #remembered = new Set<string>();

  constructor(private readonly limits = LIMITS) {}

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
    const entry: Entry = { header, digest: null };
    if (header.isDamaged) {
      // The damage mark may not be on disk yet, so move this header to the end of the eviction order.
      for (const headers of [this.#lasting, this.#newer, this.#older]) headers.delete(id);
      this.#keep(id, entry);
    } else if (this.#newer.has(id)) this.#newer.set(id, entry);
    else if (this.#older.has(id)) this.#older.set(id, entry);
    else if (this.#lasting.size < this.limits.lasting || this.#lasting.has(id) || this.#remembered.delete(id))
      this.#keep(id, entry);
    else this.#keepBriefly(id, entry);
  }

  #entry(id: string): Entry | undefined {
    return this.#lasting.get(id) ?? this.#newer.get(id) ?? this.#older.get(id);
  }

  #keep(id: string, entry: Entry): void {
    this.#lasting.set(id, entry);
    if (this.#lasting.size > this.limits.lasting)
      this.#lasting.delete((this.#oldest ??= this.#lasting.keys()).next().value as string);
  }

  /** Full collections are replaced, because V8 links a cleared collection's old table to its new one, which keeps entries alive. */
  #keepBriefly(id: string, entry: Entry): void {
    assert(
      !this.#lasting.has(id) && !entry.header.isDamaged,
      'a cached header has one copy, and a damage mark is not evicted early',
    );
    if (this.#remembered.size === this.limits.remembered) this.#remembered = new Set();
    this.#remembered.add(id);
    if (this.#newer.size === this.limits.brief) [this.#older, this.#newer] = [this.#newer, new Map()];
    this.#newer.set(id, entry);
  }
}
