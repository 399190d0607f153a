/**
 * Caches whole lists for sessions. The token keeps replies correct, and invalidation only keeps them fresh.
 *
 * The head's stamp cannot serve as a version: a removal with a lower stamp may land after an add with a higher one, and leave the
 * head unchanged. Instead, the token carries a digest of the list that the session last read, and an entry is used only if it
 * has that digest. Any other reply of the store drops the digest, so a session never gets a list that it knows to be outdated.
 */
import { hash } from 'node:crypto';
import { bytesCodec, type CacheApp, type ZonedCache } from '@app/cache';
import { ownerOfRow, type RowKey } from '@app/contracts';
import type { Achieved, ListStoreRequest, RowReply } from '@app/list-store';
import { concatMap, defer, finalize, map, type MonoTypeOperatorFunction, type Observable, of, tap } from 'rxjs';
import type { RowCells, RowReader, StoredItem } from './cells.js';
import { decodeSeen, DIGEST_BYTES, digestIn, withDigest } from './seen.js';

const TTL_MS = 10_000;
const ITEMS_MAX = 200;

export class ListCache {
  #app: CacheApp<Uint8Array> | undefined;

  /** @param isEnabled returns the current value of the setting `cache-lists` */
  constructor(
    private readonly cache: ZonedCache,
    private readonly isEnabled: () => boolean,
  ) {}

  /**
   * Runs `read` on the cached list if the session's token admits it, and otherwise on `cells`.
   * @param kind only a page reads the whole list, and so can fill the cache
   */
  read<R extends RowReply>(
    kind: 'page' | 'lookup',
    request: ListStoreRequest,
    cells: RowReader,
    read: (cells: RowReader) => Observable<R>,
  ): Observable<R> {
    const { level, seen } = request;
    const app = level === 'SESSION' || level === 'ONE' ? this.#appFor(request) : null;
    const { stamp, pending } = decodeSeen(seen);
    if (app === null || stamp === 0 || pending !== 0) return read(cells);
    const key = keyOf(request);
    const fromStore = (result: Achieved['cache']): Observable<R> =>
      (kind === 'page' && result !== 'unavailable' ? refill(app, key, cells, read) : read(cells)).pipe(
        map((reply) => served(reply, result)),
      );
    const digest = digestIn(seen);
    if (digest === null) {
      app.reads.miss++;
      return fromStore('miss');
    }
    return app
      .lookUp(key, (entry) => Buffer.compare(digestOf(entry), digest) === 0)
      .pipe(
        concatMap(({ value: entry, result }) =>
          entry === undefined
            ? fromStore(result)
            : read(readerOf(decodeRow(entry))).pipe(map((reply) => served({ ...reply, seen: seen! }, result))),
        ),
      );
  }

  /** Deletes the row's entry in all zones when a write ends in any way. The write does not wait. */
  invalidating<T>(row: RowKey): MonoTypeOperatorFunction<T> {
    return finalize(() => this.#appFor(row)?.delete(keyOf(row)).subscribe());
  }

  #appFor(row: RowKey): CacheApp<Uint8Array> | null {
    if (!this.isEnabled() || !this.cache.hasNodes || ownerOfRow(row) === null) return null;
    return (this.#app ??= this.cache.app({ name: 'lists', ttlMs: TTL_MS, quarantineMs: TTL_MS, codec: bytesCodec }));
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
  cells: RowReader,
  read: (cells: RowReader) => Observable<R>,
): Observable<R> {
  let whole: RowCells | null = null;
  const recording: RowReader = {
    readRow: (...args) =>
      cells.readRow(...args).pipe(tap((row) => (whole = row.isWhole && row.items.length <= ITEMS_MAX ? row : null))),
    readPlaces: (...args) => cells.readPlaces(...args),
    readItems: (...args) => cells.readItems(...args),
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

function readerOf({ head, items }: RowCells): RowReader {
  return {
    readRow: () => of({ head, items, isWhole: true }),
    readPlaces: () => of({ head, places: items }),
    readItems: (_, names) => of({ head, items: items.filter(({ item }) => names.includes(item)) }),
  };
}

type PackedItem = [item: string, position: string, value: string, writtenAtMs: number, stamp: number];

/** An entry is the digest of its JSON text, followed by that text. */
function encodeRow({ head, items }: RowCells): Uint8Array {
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

function decodeRow(entry: Uint8Array): RowCells {
  const [head, packed] = JSON.parse(new TextDecoder().decode(entry.subarray(DIGEST_BYTES))) as [RowCells['head'], PackedItem[]];
  const unpack = ([item, position, value, writtenAtMs, stamp]: PackedItem): StoredItem => ({
    item,
    position,
    value: Buffer.from(value, 'latin1'),
    writtenAtMs,
    stamp,
  });
  return { head, items: packed.map(unpack) };
}
