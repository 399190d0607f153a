/**
 * Caches whole lists for sessions. The session token ensures correctness; invalidation only improves freshness.
 *
 * The head's stamp cannot serve as a version: a removal with a lower stamp may arrive after an add with a higher one, and leave the
 * head unchanged. Instead, the token carries a digest of the list that the session last read, and an entry is used only if it
 * has that digest. Any other store reply drops the digest, so a session never gets a list that it knows to be outdated.
 */
import { hash } from 'node:crypto';
import { bytesCodec, type CacheApp, type Fetched, type ZonedCache } from '@app/cache';
import { ownerOfRow, type RowKey } from '@app/contracts';
import type { Achieved, ListStoreRequest, RowReply } from '@app/list-store';
import {
  concatMap,
  concatWith,
  defer,
  EMPTY,
  filter,
  finalize,
  map,
  type MonoTypeOperatorFunction,
  type Observable,
  of,
  takeUntil,
  tap,
} from 'rxjs';
import type { RowRead, RowReader, StoredItem } from './partitions.js';
import { decodeSeen, DIGEST_BYTES, digestIn, withDigest } from './seen.js';

const TTL_MS = 10_000;
const ITEMS_MAX = 200;

export class ListCache {
  readonly #app: CacheApp<Uint8Array>;

  /** @param isEnabled returns the current value of the setting `cache-lists` */
  constructor(
    private readonly cache: ZonedCache,
    private readonly isEnabled: () => boolean,
  ) {
    this.#app = cache.app({ name: 'lists', ttlMs: TTL_MS, quarantineMs: TTL_MS, codec: bytesCodec });
  }

  /**
   * Runs `read` on the cached list if it matches the session token, and otherwise on `partitions`.
   * @param kind only a page reads the whole list, and so can fill the cache
   * @param isLate$ emits when the read must stop waiting for the cache
   */
  read<R extends RowReply>(
    kind: 'page' | 'lookup',
    request: ListStoreRequest,
    partitions: RowReader,
    read: (partitions: RowReader) => Observable<R>,
    isLate$: Observable<unknown>,
  ): Observable<R> {
    const { level, seen } = request;
    const app = level === 'SESSION' || level === 'ONE' ? this.#appFor(request) : null;
    const { stamp, pending } = decodeSeen(seen);
    if (app === null || stamp === 0 || pending !== 0) return read(partitions);
    const key = keyOf(request);
    const digest = digestIn(seen);
    let result: Achieved['cache'];
    let isReading = false;
    const startRead = (reader: RowReader): Observable<R> => {
      isReading = true;
      return read(reader);
    };
    const found$: Observable<Omit<Fetched<Uint8Array | undefined>, 'app'>> =
      digest === null
        ? of({ value: undefined, result: 'miss' })
        : app.lookUp(key, (entry) => Buffer.compare(digestOf(entry), digest) === 0);
    if (digest === null) app.reads.miss++;
    const bypass = (): Observable<R> => {
      if (result === undefined) app.reads[(result = 'unavailable')]++;
      return read(partitions);
    };
    return found$.pipe(
      concatMap(({ value: entry, ...found }) => {
        ({ result } = found);
        if (entry !== undefined) return startRead(readerOf(decodeRow(entry))).pipe(map((reply) => ({ ...reply, seen: seen! })));
        return kind === 'page' && result !== 'unavailable' ? refill(app, key, partitions, startRead) : startRead(partitions);
      }),
      takeUntil(isLate$.pipe(filter(() => !isReading))),
      concatWith(defer(() => (isReading ? EMPTY : bypass()))),
      map((reply) => served(reply, result)),
    );
  }

  /** Deletes the row's entry in all zones when a write succeeds, fails or is cancelled. The write does not wait. */
  invalidating<T>(row: RowKey): MonoTypeOperatorFunction<T> {
    return finalize(() => this.#appFor(row)?.delete(keyOf(row)).subscribe());
  }

  #appFor(row: RowKey): CacheApp<Uint8Array> | null {
    return this.isEnabled() && this.cache.hasNodes && ownerOfRow(row) !== null ? this.#app : null;
  }
}

const keyOf = ({ table, row }: RowKey): string => `${table}/${row}`;
const digestOf = (entry: Uint8Array): Uint8Array => entry.subarray(0, DIGEST_BYTES);
const served = <R extends RowReply>(reply: R, cache: Achieved['cache']): R => ({
  ...reply,
  achieved: { ...reply.achieved, cache },
});

/** Reads from the store, and caches the list if it is short and a quorum returned it. */
function refill<R extends RowReply>(
  app: CacheApp<Uint8Array>,
  key: string,
  partitions: RowReader,
  read: (partitions: RowReader) => Observable<R>,
): Observable<R> {
  let whole: RowRead | null = null;
  const recording: RowReader = {
    readRow: (...args) =>
      partitions.readRow(...args).pipe(tap((row) => (whole = row.isWhole && row.items.length <= ITEMS_MAX ? row : null))),
    readPlaces: (...args) => partitions.readPlaces(...args),
    readItems: (...args) => partitions.readItems(...args),
  };
  const read$ = defer(() => read(recording)).pipe(
    map((reply) => {
      const { fallback, tokenAhead } = reply.achieved;
      return { reply, entry: whole === null || fallback || tokenAhead ? undefined : encodeRow(whole) };
    }),
  );
  return app
    .refill(key, read$, ({ entry }) => entry)
    .pipe(map(({ reply, entry }) => (entry === undefined ? reply : { ...reply, seen: withDigest(reply.seen, digestOf(entry)) })));
}

function readerOf({ head, items }: RowRead): RowReader {
  return {
    readRow: () => of({ head, items, isWhole: true }),
    readPlaces: () => of({ head, places: items }),
    readItems: (_, names) => of({ head, items: items.filter(({ item }) => names.includes(item)) }),
  };
}

type PackedItem = [item: string, position: string, value: string, writtenAtMs: number, stamp: number];

/** An entry is the digest of its JSON text, followed by that text. */
function encodeRow({ head, items }: RowRead): Uint8Array {
  const pack = ({ item, position, value, writtenAtMs, stamp }: StoredItem): PackedItem => [
    item,
    position,
    Buffer.from(value).toString('latin1'),
    writtenAtMs,
    stamp,
  ];
  const text = Buffer.from(JSON.stringify([head, items.map(pack)]));
  return Buffer.concat([digestOf(hash('sha256', text, 'buffer')), text]);
}

function decodeRow(entry: Uint8Array): RowRead {
  const [head, packed] = JSON.parse(new TextDecoder().decode(entry.subarray(DIGEST_BYTES))) as [RowRead['head'], PackedItem[]];
  const unpack = ([item, position, value, writtenAtMs, stamp]: PackedItem): StoredItem => ({
    item,
    position,
    value: Buffer.from(value, 'latin1'),
    writtenAtMs,
    stamp,
  });
  return { head, items: packed.map(unpack) };
}
