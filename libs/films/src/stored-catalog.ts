/**
 * The catalog of a store, in memory. A refresh reads the stamps (catalog-rows.ts), and then only the rows whose stamp has changed.
 * Three further rules cover the writes that do not update a stamp:
 *
 * - An editor can crash between a write and the stamp that follows it. It has stamped the row before the write too, so every changed
 *   row is read once more after that write's deadline has passed.
 * - A restore, and the loader of an earlier release, write rows without regard to stamps. A failed write can take effect at any
 *   later time. A row is therefore also read again after a hint of its own, at a rate of one row per refresh.
 * - Hints can be lost or unavailable. So a refresh probes one row for items that have not been read, at most once a second, and all
 *   rows after it has found any. A probe misses a film that was replaced, so every tenth probe is a read of a whole row.
 */
import { crc32 } from 'node:zlib';
import {
  catchError,
  concatMap,
  defer,
  EMPTY,
  expand,
  filter,
  from,
  last,
  map,
  mergeMap,
  type Observable,
  of,
  pairwise,
  reduce,
  tap,
} from 'rxjs';
import { hintsOf } from '@app/circuit';
import { type CallContext, type Item, type ListRequest, type RowKey, serviceContext, TriptychError } from '@app/contracts';
import type { HintingStore, ListReply, ListStoreRequest } from '@app/list-store';
import { type Clock, systemClock } from '@app/time';
import { ALL_FILMS, decodeFilm, FILM_STAMPS, shardOf, SHARDS } from './catalog-rows.js';
import { type CatalogEntry, FilmCollection } from './film-collection.js';
import { FollowedCatalog } from './followed-catalog.js';

/** A page of the largest films still fits in one frame. */
export const CATALOG_PAGE_FILMS = 400;
/** Longer than the deadline of an editor's write. */
export const SETTLE_MS = 15_000;
/** On the first read, a stamp that is younger than this may belong to an unfinished write. It allows for clock skew. */
const RECENT_MS = 2 * SETTLE_MS;
const PROBE_INTERVAL_MS = 1_000;
const IDLE_PROBE_INTERVAL_MS = 30_000;
const PROBES_PER_REREAD = 10;
/** If it is refreshed every second, a catalog reads every row again within this time. */
export const SWEEP_MS = (SHARDS.length + 1) * PROBES_PER_REREAD * PROBE_INTERVAL_MS;
const READ_TIMEOUT_MS = 5_000;
const ROWS_AT_ONCE = 4;
/** The order of the first film in the legacy row. Its films precede those in the shards. */
const LEGACY_ORDER = -1_000_000;

type Achieved = ListReply['achieved'];
type Levels = Pick<ListStoreRequest, 'level' | 'fallback'>;

export interface StoredCatalogOptions {
  /** Must be the store's clock. Default: the system clock. */
  readonly clock?: Clock | undefined;
  /** Returns the context of each call to the store. Default: a background call with a timeout of 5 seconds. */
  readonly context?: () => CallContext;
  /** Whether to read one replica if there is no quorum. Such rows are read again once there is one. Default: true. */
  readonly fallsBack?: boolean;
}

class FilmRow {
  entries = new Map<string, CatalogEntry>();
  /** The stamp that was read before the entries. It is empty if the row has none, and null if the row must be read. */
  stamp: string | null = null;
  itemCount = 0;
  lastItem: ListRequest['after'];
  readAgainAtMs = Infinity;
  /** Whether a change has been hinted since the last read began. */
  isHinted = false;
  /** The level that was achieved, if there was no quorum. */
  fellBackTo: Achieved | undefined;

  constructor(readonly key: RowKey) {}
}

export class StoredCatalog extends FollowedCatalog {
  readonly #films = new FilmCollection();
  readonly #legacy = new FilmRow(ALL_FILMS);
  readonly #shards = new Map(SHARDS.map((key) => [key, new FilmRow(key)]));
  readonly #rows = [this.#legacy, ...this.#shards.values()];
  readonly #levels: Levels;
  readonly #context: () => CallContext;
  #probes = 0;
  #rereads = 0;
  #probedAtMs = -Infinity;
  #probesAll = false;
  #haveStampsQuorum = true;

  constructor(
    private readonly store: HintingStore<'list'>,
    { clock = systemClock, context, fallsBack = true }: StoredCatalogOptions = {},
  ) {
    super(clock);
    this.#levels = { level: 'QUORUM', ...(fallsBack && { fallback: 'ONE' }) };
    this.#context = context ?? (() => serviceContext('catalog-reader', clock.monotonicMs() + READ_TIMEOUT_MS));
  }

  /** The level of a row that had to be read without a quorum, or undefined if there is no such row. */
  get fellBackTo(): Achieved | undefined {
    return this.#rows.find((row) => row.fellBackTo !== undefined)?.fellBackTo;
  }

  /** Makes one small read, and tells whether a refresh is needed to see what that read saw. Errors: those of `ListStore.list`. */
  check(levels: Levels, context: CallContext): Observable<Pick<ListReply, 'achieved'> & { readonly isBehind: boolean }> {
    return this.#readStamps(levels, context).pipe(
      map(({ achieved, stamps }) => ({ achieved, isBehind: this.#rows.some((row) => isBehind(row, stamps, achieved)) })),
    );
  }

  /** Makes the next refresh read the shards of these films, whatever their stamps are. */
  invalidate(films: readonly string[]): void {
    for (const film of films) this.#shards.get(shardOf(film))!.stamp = null;
  }

  /** Returns the entries that a row holds, whether or not another row overrides them. */
  entriesIn(row: RowKey): ReadonlyMap<string, CatalogEntry> {
    return (this.#shards.get(row) ?? this.#legacy).entries;
  }

  protected override hints(): Observable<boolean> {
    return hintsOf(this.store, [FILM_STAMPS]);
  }

  protected override doubts(): Observable<unknown> {
    return from(this.#rows).pipe(
      mergeMap((row) =>
        hintsOf(this.store, [row.key]).pipe(
          // The other hints only tell that waiting has begun or ended, which must not cost a read of the whole catalog.
          pairwise(),
          filter(([was, is]) => was && is),
          tap(() => (row.isHinted = true)),
        ),
      ),
    );
  }

  protected override get isSettled(): boolean {
    const isDue = (row: FilmRow): boolean => row.isHinted || row.readAgainAtMs < Infinity || row.fellBackTo !== undefined;
    return this.#haveStampsQuorum && !this.#probesAll && !this.#rows.some(isDue);
  }

  protected readChanges(): Observable<FilmCollection> {
    return this.#probe().pipe(
      concatMap(() => this.#readStamps(this.#levels, this.#context())),
      concatMap(({ achieved, stamps }) => {
        const nowMs = this.clock.monotonicMs();
        const hinted = this.#rows.find((row) => row.isHinted && row.readAgainAtMs === Infinity);
        if (hinted !== undefined) hinted.readAgainAtMs = nowMs;
        this.#haveStampsQuorum = !achieved.fallback;
        const isDue = (row: FilmRow): boolean => isBehind(row, stamps, achieved) || nowMs >= row.readAgainAtMs;
        return from(this.#rows.filter(isDue)).pipe(mergeMap((row) => this.#read(row, stamps.get(row.key.row)), ROWS_AT_ONCE));
      }),
      reduce((films) => films, this.#films),
    );
  }

  #readStamps(levels: Levels, context: CallContext): Observable<Pick<ListReply, 'achieved'> & { stamps: Map<string, Item> }> {
    return defer(() => this.store.list({ ...FILM_STAMPS, ...levels, limit: CATALOG_PAGE_FILMS }, context)).pipe(
      map(({ achieved, items }) => ({ achieved, stamps: new Map(items.map((item) => [item.item, item])) })),
    );
  }

  #read(row: FilmRow, stampItem: Item | undefined): Observable<void> {
    const startedAtMs = this.clock.monotonicMs();
    const wasHinted = row.isHinted;
    row.isHinted = false;
    const entries = new Map<string, CatalogEntry>();
    let itemCount = 0;
    let fellBackTo: Achieved | undefined;
    let lastItem: ListRequest['after'];
    const page = (): Observable<ListReply> =>
      this.store.list({ ...row.key, ...this.#levels, limit: CATALOG_PAGE_FILMS, after: lastItem }, this.#context()).pipe(
        tap(({ items, achieved }) => {
          for (const item of items) {
            const entry = entryOf(item, row.entries.get(item.item), row === this.#legacy ? LEGACY_ORDER + itemCount : undefined);
            if (entry !== null) entries.set(entry.id, entry);
            itemCount++;
          }
          const end = items.at(-1);
          if (end !== undefined) lastItem = { position: end.position, item: end.item };
          if (achieved.fallback) fellBackTo = achieved;
        }),
      );
    return page().pipe(
      expand(({ more }) => (more ? page() : EMPTY)),
      last(),
      tap({ error: () => (row.isHinted ||= wasHinted) }),
      map(() => {
        const stamp = stampOf(stampItem);
        const isRecent = stampItem !== undefined && stampItem.writtenAtMs > this.clock.wallMs() - RECENT_MS;
        if (row.stamp === null ? isRecent : row.stamp !== stamp) row.readAgainAtMs = startedAtMs + SETTLE_MS;
        else if (startedAtMs >= row.readAgainAtMs) row.readAgainAtMs = Infinity;
        Object.assign(row, { stamp, itemCount, lastItem, fellBackTo });
        this.#replace(row, entries);
      }),
    );
  }

  #replace(row: FilmRow, entries: Map<string, CatalogEntry>): void {
    const before = row.entries;
    row.entries = entries;
    const changes = new Map<string, CatalogEntry | null>();
    const note = (id: string): void => {
      const legacy = this.#legacy.entries.get(id);
      const own = (row === this.#legacy ? this.#shards.get(shardOf(id))! : row).entries.get(id);
      changes.set(id, own && legacy ? { ...own, order: legacy.order } : (own ?? legacy ?? null));
    };
    for (const [id, entry] of entries) if (before.get(id) !== entry) note(id);
    for (const id of before.keys()) if (!entries.has(id)) note(id);
    this.#films.update(changes);
  }

  /** Marks the probed rows that have changed. Alternates between the legacy row and the shards. Never fails. */
  #probe(): Observable<unknown> {
    const nowMs = this.clock.monotonicMs();
    const intervalMs = this.clock.activity?.isIdle ? IDLE_PROBE_INTERVAL_MS : PROBE_INTERVAL_MS;
    if (this.latest === null || nowMs - this.#probedAtMs < intervalMs) return of(null);
    this.#probedAtMs = nowMs;
    const count = this.#probes++;
    // The full read takes the legacy row's place, so that no shard misses a probe.
    if (count % PROBES_PER_REREAD === PROBES_PER_REREAD - 2 && !this.#probesAll) return of(this.#rereadNextRow(nowMs));
    const rows = this.#probesAll ? this.#rows : [this.#rows[count % 2 === 0 ? 0 : 1 + ((count >> 1) % SHARDS.length)]!];
    this.#probesAll = false;
    const probe = (row: FilmRow): Observable<unknown> =>
      this.store.list({ ...row.key, ...this.#levels, limit: 1, after: row.lastItem }, this.#context()).pipe(
        map(({ items, total = row.itemCount }) => items.length > 0 || total !== row.itemCount),
        // After a cutover, the new engine may reject a position from the old one.
        catchError((error: unknown) => of(error instanceof TriptychError && error.about === 'request')),
        tap((hasChanged) => {
          if (!hasChanged) return;
          row.readAgainAtMs = nowMs;
          this.#probesAll = true;
        }),
      );
    return from(rows.filter(({ readAgainAtMs }) => readAgainAtMs === Infinity)).pipe(
      mergeMap(probe, SHARDS.length),
      reduce(() => null, null),
    );
  }

  #rereadNextRow(nowMs: number): void {
    const row = this.#rows[this.#rereads++ % this.#rows.length]!;
    if (row.readAgainAtMs === Infinity) row.readAgainAtMs = nowMs;
  }
}

const isBehind = (row: FilmRow, stamps: ReadonlyMap<string, Item>, { level }: Achieved): boolean =>
  row.stamp !== stampOf(stamps.get(row.key.row)) || (row.fellBackTo !== undefined && level !== 'ONE');

const stampOf = (item: Item | undefined): string =>
  item === undefined ? '' : String.fromCodePoint(...item.value.subarray(0, 32));

/** Returns `known` itself if the item has not changed, so that reading a row again parses only its changed films. */
function entryOf({ item, value }: Item, known: CatalogEntry | undefined, order: number | undefined): CatalogEntry | null {
  const checksum = crc32(value);
  if (known?.checksum === checksum && known.bytes === value.length)
    return order === undefined || order === known.order ? known : { ...known, order };
  const decoded = decodeFilm(value);
  if (decoded === null) return null;
  // Sharing the film's string saves a copy of each id.
  const id = decoded.film.id === item ? decoded.film.id : item;
  return { id, film: decoded.film, order: order ?? decoded.order, checksum, bytes: value.length };
}
