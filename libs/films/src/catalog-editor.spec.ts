import { concat, ignoreElements, map, NEVER, type Observable, throwError } from 'rxjs';
import { beforeEach, describe, expect, it } from 'vitest';
import { type RowKey, serviceContext, TriptychError } from '@app/contracts';
import type { WriteAllRequest } from '@app/list-store';
import { MemoryListStore } from '@app/list-store/testing';
import { SeededRandom, SimClock } from '@app/time';
import {
  type CatalogEdit,
  declineSampleFilms,
  editCatalog,
  offerSampleFilms,
  readCatalog,
  SAMPLES_EDITION,
} from './catalog-editor.js';
import { ALL_FILMS, CATALOG_LOADED, catalogRows, encodeFilm, FILM_STAMPS, genreRow, shardOf, TOP_RATED } from './catalog-rows.js';
import { FilmCollection } from './film-collection.js';
import { checkFilm, type Film } from './film.js';
import { CATALOG_BYTES_MAX, CATALOG_FILMS_MAX, checkEdit, planEdit } from './plan-edit.js';
import { SETTLE_MS, StoredCatalog, SWEEP_MS } from './stored-catalog.js';
import { topRated } from './top-rated.js';

const film = (id: string, fields: Partial<Film> = {}): Film =>
  checkFilm({ id, title: id, genre: 'Drama', imdbRating: 7, imdbVotes: 20_000, ...fields }).film!;
const films = (count: number, prefix = 'film'): Film[] => Array.from({ length: count }, (_, at) => film(`${prefix}-${at}`));
const context = () => serviceContext('test', Infinity);

let clock: SimClock;
let store: MemoryListStore;
let gateway: StoredCatalog;
/** The rows that were read, once for each call. */
let reads: string[];
function newStore(): void {
  clock = new SimClock();
  store = new MemoryListStore(clock);
  reads = [];
  gateway = new StoredCatalog({ list: (request, call) => (reads.push(request.row), store.list(request, call)) }, { clock });
}
beforeEach(newStore);

function run<T>(work$: Observable<T>): T {
  let outcome: { value: T } | { error: unknown } | undefined;
  work$.subscribe({ next: (value) => (outcome = { value }), error: (error: unknown) => (outcome = { error }) });
  clock.runUntil(() => outcome !== undefined, 60_000);
  if ('error' in outcome!) throw outcome.error;
  return outcome!.value;
}
const edit = (wanted: CatalogEdit) => run(editCatalog(store, wanted, context));
const stored = (): Film[] => run(readCatalog(store, context));
const itemsOf = (row: RowKey): string[] => run(store.list({ ...row, limit: 500 }, context())).items.map(({ item }) => item);
/** Refreshes every second, like a gateway. */
function follow(durationMs = 0): FilmCollection {
  for (let ms = 0; ms < durationMs; ms += 1_000) {
    run(gateway.refresh());
    clock.advance(1_000);
  }
  return run(gateway.refresh());
}
/** Returns the store with a replacement for `writeAll`. */
const withWrites = (writeAll: (request: WriteAllRequest) => ReturnType<MemoryListStore['writeAll']>) => ({
  list: store.list.bind(store),
  get: store.get.bind(store),
  writeAll,
});
function loadAsEarlierRelease(all: readonly Film[]): void {
  for (const { row, films: ofRow } of catalogRows(all))
    run(
      store.addAll({ ...row, items: ofRow.map((one) => ({ item: one.id, value: Buffer.from(JSON.stringify(one)) })) }, context()),
    );
}

describe('an edit', () => {
  it('appends new films in order, keeps the place of changed ones, and reports each film', () => {
    edit({ put: ['c', 'a', 'b'].map((id) => film(id)) });
    const wanted = { put: [film('z'), film('c', { year: 1995 }), film('b'), film('y')], remove: ['a', 'none'] };
    const changes = { added: ['z', 'y'], changed: ['c'], unchanged: ['b'], removed: ['a'], absent: ['none'], total: 4 };
    expect([edit({ ...wanted, dryRun: true }), stored().map(({ id }) => id)]).toEqual([changes, ['c', 'a', 'b']]);
    expect([edit(wanted), stored()]).toEqual([changes, [film('c', { year: 1995 }), film('b'), film('z'), film('y')]]);
    expect([edit({ put: [film('z')], remove: 'others' }).removed, stored()]).toEqual([['c', 'b', 'y'], [film('z')]]);
  });

  it('writes nothing if it is invalid or too large', () => {
    const readOnly = withWrites(() => throwError(() => new Error('written')));
    const attempt = (wanted: CatalogEdit) => () => run(editCatalog(readOnly, wanted, context));
    expect(attempt({ put: [film('a'), { ...film('b'), year: 5 }] })).toThrow('film "b": year must be a whole number');
    expect(attempt({ put: [film('a'), film('a')] })).toThrow('occurs twice');
    expect(attempt({ put: [film('a')], remove: ['a'] })).toThrow('both stored and removed');
    expect(attempt({ put: Array.from<Film>({ length: CATALOG_FILMS_MAX + 1 }).fill(film('a')) })).toThrow(
      'the catalog would have 200,001 films, but the limit is 200,000',
    );
  });

  it('may not grow a catalog that is at a limit, but may replace its films', () => {
    const plan = (full: FilmCollection, remove: string[]) => () =>
      planEdit(checkEdit([film('new')], remove), full, { entriesIn: () => new Map() });
    const old = new Map([['old', { id: 'old', film: film('old'), order: 0, checksum: 0, bytes: CATALOG_BYTES_MAX }]]);
    const large = new FilmCollection();
    large.update(old);
    expect(plan(large, [])).toThrow('the catalog would take 257 MiB, but the limit is 256 MiB');
    Object.defineProperty(large, 'size', { value: CATALOG_FILMS_MAX });
    expect(plan(large, [])).toThrow('the catalog would have 200,001 films');
    expect(plan(large, ['old'])).not.toThrow();
  });

  it('is retried after an unknown outcome, and fails if the store stays unavailable', () => {
    let writes = 0;
    const flaky = withWrites((request) => {
      if (writes++ % 3 === 0) store.loseNextReply(writes % 2 === 0);
      return store.writeAll(request, context());
    });
    run(editCatalog(flaky, { put: films(20) }, context));
    expect(stored()).toEqual(films(20));
    const down = withWrites(() => throwError(() => new TriptychError('STORE_QUORUM_UNAVAILABLE', 'too few are up')));
    expect(() => run(editCatalog(down, { put: films(21) }, context))).toThrow('too few are up');
  });

  it('is never planned from what one replica holds', () => {
    edit({ put: films(1) });
    const list: MemoryListStore['list'] = (request, call) => {
      if (request.row !== shardOf('film-0').row) return store.list(request, call);
      store.failNext(new TriptychError('STORE_QUORUM_UNAVAILABLE', 'too few are up'));
      return store.list(request, call).pipe(map((reply) => ({ ...reply, items: [] })));
    };
    const partial = { ...withWrites((request) => store.writeAll(request, context())), list };
    const removal$ = editCatalog(partial, { remove: ['film-0'] }, context, new StoredCatalog(partial, { clock }));
    expect(() => run(removal$)).toThrow('too few are up');
  });

  it('that dies after any write leaves whole films, which gateways see, and a repeat completes it in order', () => {
    const before = [...films(4, 'legacy'), ...films(4, 'own')];
    const put = [film('legacy-1', { genre: 'Horror' }), film('own-1', { imdbRating: 9 }), ...films(12)];
    const wanted = { put, remove: ['legacy-0', 'legacy-2', 'own-0'] };
    for (let writesMax = 1, isComplete = false; !isComplete; writesMax++) {
      newStore();
      loadAsEarlierRelease(before.slice(0, 4));
      edit({ put: [film('legacy-2', { year: 2000 }), ...before.slice(4)] });
      follow(SETTLE_MS + 1_000);
      let writes = 0;
      const dying = withWrites((request) => {
        if (++writes > writesMax) return NEVER;
        // The gateway checks just before the write, which is the worst time.
        follow();
        const write$ = store.writeAll(request, context());
        return writes < writesMax ? write$ : concat(write$.pipe(ignoreElements()), NEVER);
      });
      editCatalog(dying, wanted, context).subscribe(() => (isComplete = true));
      expect(stored()).not.toContainEqual(film('legacy-2'));
      expect(follow(SETTLE_MS).films()).toEqual(stored());
      edit(wanted);
      expect(follow().films()).toEqual([put[0], before[3], put[1], ...before.slice(6), ...films(12)]);
    }
  });

  it.each([1, 2, 3])('beside another editor ends in one catalog, with matching lists (seed %i)', (seed) => {
    const random = new SeededRandom(seed);
    const pick = <T>(...all: T[]): T => all[Math.floor(random.fraction() * all.length)]!;
    const someEdit = (): CatalogEdit => {
      const { put = [], remove = [] } = Object.groupBy(films(40), () => pick('put', 'put', 'remove', 'skip'));
      const varied = () => ({ genre: pick('Drama', 'Драма', null), imdbRating: pick(5, 8, null), director: pick('Mann', null) });
      return { put: put.map(({ id }) => film(id, varied())), remove: remove.map(({ id }) => id) };
    };
    loadAsEarlierRelease(films(10));
    store.delayMs = 3;
    for (let round = 0; round < 4; round++) {
      let running = 2;
      const edits = [someEdit(), someEdit()];
      for (const wanted of edits) {
        editCatalog(store, wanted, context).subscribe(() => running--);
        clock.advance(pick(0, 7, 40));
      }
      while (running > 0) follow();
      const [seen, all] = [follow(), stored()];
      expect(seen.films()).toEqual(all);
      expect(seen.films('drama')).toEqual(all.filter(({ genre }) => genre === 'Drama'));
      expect(seen.directedBy('Mann').map((entry) => entry.film)).toEqual(all.filter(({ director }) => director === 'Mann'));
      expect(seen.topRated()).toEqual(topRated(all));
      expect(seen.version).toBe(run(new StoredCatalog(store, { clock }).refresh()).version);
      for (const { id } of films(40)) {
        const outcomes = edits.flatMap(
          ({ put, remove }) => put!.find((one) => one.id === id) ?? (remove!.includes(id) ? [null] : []),
        );
        if (outcomes.length > 0) expect(outcomes).toContainEqual(seen.film(id));
      }
    }
  });
});

describe('a gateway', () => {
  it('makes two small reads per check, and reads one shard for one change, beyond the size of a row', () => {
    const all = films(10_100);
    for (const [row, ofRow] of Map.groupBy(all.entries(), ([, { id }]) => shardOf(id)))
      run(store.addAll({ ...row, items: ofRow.map(([at, one]) => ({ item: one.id, value: encodeFilm(one, at) })) }, context()));
    const unchanged = follow().film('film-8');
    expect([follow().size, reads.length]).toEqual([all.length, 1 + 65 + 2]);
    reads = [];
    follow(10_000);
    expect(reads).toHaveLength(1 + 2 * 10);
    const { version } = follow();
    edit({ put: [film('film-7', { genre: 'Horror' })] });
    reads = [];
    expect(
      follow()
        .genres()
        .map(({ count }) => count),
    ).toEqual([10_099, 1]);
    expect(reads).toEqual([FILM_STAMPS.row, shardOf('film-7').row]);
    expect([follow().version === version, follow().film('film-8') === unchanged]).toEqual([false, true]);
  });

  it('notices the rows that a restore adds without stamps', () => {
    expect(follow(5_000).size).toBe(0);
    loadAsEarlierRelease(films(3));
    for (const one of films(200, 'new'))
      run(store.addAll({ ...shardOf(one.id), items: [{ item: one.id, value: encodeFilm(one, 1) }] }, context()));
    expect(follow(3_000).size).toBe(203);
  });

  it('notices a change that takes effect long after its stamps, as a failed write can', () => {
    edit({ put: films(1) });
    follow(2 * SETTLE_MS);
    const changed = film('film-0', { year: 1995 });
    run(store.writeAll({ ...shardOf(changed.id), add: [{ item: changed.id, value: encodeFilm(changed, 0) }] }, context()));
    expect(edit({ put: [changed] }).unchanged).toEqual([changed.id]);
    expect(follow(SWEEP_MS).films()).toEqual([changed]);
  });

  it('keeps its catalog while the store fails, and skips a damaged film', () => {
    edit({ put: films(3) });
    run(store.addAll({ ...shardOf('bad'), items: [{ item: 'bad', value: Buffer.from('[1, {') }] }, context()));
    follow();
    store.delayMs = 10_000;
    expect(() => follow()).toThrow('the deadline passed');
    expect(gateway.latest!.films()).toEqual(films(3));
  });

  it('reads a row again if it had to read it from one replica', () => {
    follow();
    follow();
    edit({ put: films(1) });
    const noQuorum = new TriptychError('STORE_QUORUM_UNAVAILABLE', 'too few');
    store.failNext(noQuorum, noQuorum, noQuorum);
    reads = [];
    for (let check = 0; check < 4; check++) follow();
    const [stamps, shard] = [FILM_STAMPS.row, shardOf('film-0').row];
    expect(reads).toEqual([stamps, shard, stamps, stamps, shard, stamps]);
  });

  it('of an earlier release loses the removed films, and sees no other change', () => {
    loadAsEarlierRelease(films(3));
    edit({ put: [film('new'), film('film-1', { genre: 'Horror' })], remove: ['film-0'] });
    for (const row of [ALL_FILMS, genreRow('Drama'), TOP_RATED]) expect(itemsOf(row)).toEqual(['film-1', 'film-2']);
    edit({ remove: 'others' });
    expect([stored(), ...[ALL_FILMS, genreRow('Drama'), TOP_RATED].map(itemsOf)]).toEqual([[], [], [], []]);
  });
});

describe('the sample films', () => {
  const offer = (count: number) => run(offerSampleFilms(store, { put: films(count) }, context))?.added.length;
  const forgetEdition = () =>
    run(store.write({ ...CATALOG_LOADED, item: SAMPLES_EDITION, operation: { kind: 'remove' } }, context()));

  it('are loaded once for each edition', () => {
    expect([offer(3), offer(3)]).toEqual([3, undefined]);
    forgetEdition();
    expect([offer(4), stored()]).toEqual([1, films(4)]);
  });

  it.each([
    ['a removal', () => edit({ remove: ['film-0'] })],
    ['an import', () => edit({ put: [film('own')] })],
    ['a start without them', () => run(declineSampleFilms(store, context))],
  ])('are never loaded after %s, by any edition or release', (_, act) => {
    offer(3);
    act();
    forgetEdition();
    expect(offer(4)).toBeUndefined();
    expect(itemsOf(CATALOG_LOADED)).toEqual(expect.arrayContaining(['movies-2', 'movies-3']));
  });
});
