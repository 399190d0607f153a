import { concat, ignoreElements, lastValueFrom, throwError } from 'rxjs';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { type CallContext, ITEMS_AT_ONCE_MAX, type RowKey, TriptychError } from '@app/contracts';
import { MemoryListStore } from '@app/list-store/testing';
import { ALL_FILMS, CATALOG_LOADED, type Film, genreRow, readFilms, TOP_RATED, topRated } from '@app/films';
import { systemClock } from '@app/time';
import { plainOutput } from '@app/terminal';
import { fillCatalog } from './catalog-loader.js';

/** A subset of the films, to keep the specs fast. */
const FILMS: readonly Film[] = readFilms().slice(1_000, 1_200);
const WRITES = FILMS.length + FILMS.filter(({ genre }) => genre !== null).length + topRated(FILMS).length;
const context: CallContext = {
  deadlineMs: Infinity,
  traceId: 't',
  priority: 'read',
  principal: { kind: 'service', name: 'test' },
};

let store: MemoryListStore;
let written: string[];
let cut: AbortController;
beforeEach(() => {
  store = new MemoryListStore(systemClock);
  written = [];
  cut = new AbortController();
  const [write, addAll] = [store.write.bind(store), store.addAll.bind(store)];
  store.write = (request, itsContext) => {
    written.push(`${request.row}/${request.item}`);
    return write(request, itsContext);
  };
  store.addAll = (request, itsContext) => {
    written.push(...request.items.map(({ item }) => `${request.row}/${item}`));
    return addAll(request, itsContext);
  };
});

const fill = (films = FILMS): Promise<number> =>
  fillCatalog(
    store,
    films,
    plainOutput(() => {}),
    cut.signal,
  );
const itemsOf = async (row: RowKey): Promise<string[]> =>
  (await lastValueFrom(store.list({ ...row, limit: 500 }, context))).items.map(({ item }) => item);

describe('the catalog', () => {
  it('is marked as loaded only after a quorum has all of it, also if a write ended with an unknown outcome', async () => {
    const levels = new Set();
    const [get, list, addAll] = [store.get.bind(store), store.list.bind(store), store.addAll.bind(store)];
    store.get = (request, itsContext) => (levels.add(request.level), get(request, itsContext));
    store.list = (request, itsContext) => (levels.add(request.level), list(request, itsContext));
    let lost = '';
    store.addAll = (request, itsContext) => {
      levels.add(request.level);
      if (lost !== '' || request.row !== ALL_FILMS.row) return addAll(request, itsContext);
      lost = request.items[5]!.item;
      const some$ = addAll({ ...request, items: request.items.slice(0, 5) }, itsContext);
      return concat(
        some$.pipe(ignoreElements()),
        throwError(() => new TriptychError('STORE_WRITE_UNCERTAIN', 'no quorum answered')),
      );
    };
    expect(await fill()).toBe(FILMS.length);
    expect(levels).toEqual(new Set(['QUORUM']));
    expect(await itemsOf(ALL_FILMS)).toContain(lost);
    expect(written).toHaveLength(WRITES + 1);
    expect(written.at(-1)).toMatch(/^loaded\//);
  });

  it('is loaded into an empty store without asking for any film', async () => {
    const get = vi.spyOn(store, 'get');
    expect(await fill()).toBe(FILMS.length);
    expect(get.mock.calls.map(([{ row }]) => row)).toEqual([CATALOG_LOADED.row]);
  });

  it('holds all films, the films of each genre, and the top rated in order', async () => {
    expect(await fill()).toBe(FILMS.length);
    expect((await itemsOf(ALL_FILMS)).toSorted()).toEqual(FILMS.map(({ id }) => id).toSorted());
    expect((await itemsOf(genreRow('Horror'))).toSorted()).toEqual(
      FILMS.filter(({ genre }) => genre === 'Horror')
        .map(({ id }) => id)
        .toSorted(),
    );
    expect(topRated(FILMS).length).toBeGreaterThan(10);
    expect(await itemsOf(TOP_RATED)).toEqual(topRated(FILMS).map(({ id }) => id));
    expect(written).toHaveLength(WRITES + 1);
  });

  it('is not written again once it is complete', async () => {
    await fill();
    written = [];
    expect(await fill()).toBe(0);
    expect(written).toEqual([]);
  });

  it('gets the films of a new edition at the next start, and keeps the others as they are', async () => {
    const [added, ...released] = FILMS;
    await fill(released);
    await lastValueFrom(
      store.write({ ...CATALOG_LOADED, item: (await itemsOf(CATALOG_LOADED))[0]!, operation: { kind: 'remove' } }, context),
    );
    await lastValueFrom(
      store.write({ ...CATALOG_LOADED, item: 'movies-2', operation: { kind: 'add', value: new Uint8Array(0) } }, context),
    );
    written = [];
    expect(await fill([...released, added!])).toBe(FILMS.length);
    expect(written.filter((each) => each.startsWith('films/'))).toEqual([`films/${added!.id}`]);
    expect(await itemsOf(ALL_FILMS)).toEqual([...released, added!].map(({ id }) => id));
  });

  it('continues after an interrupted load, without writing a film twice', async () => {
    const many = readFilms().slice(0, 450);
    const addAll = store.addAll.bind(store);
    store.addAll = (request, itsContext) => {
      if (request.row === ALL_FILMS.row) cut.abort();
      return addAll(request, itsContext);
    };
    expect(await fill(many)).toBe(0);
    expect(await itemsOf(CATALOG_LOADED)).toEqual([]);
    expect(written).toHaveLength(ITEMS_AT_ONCE_MAX);
    store.addAll = addAll;
    cut = new AbortController();
    expect(await fill(many)).toBe(many.length);
    expect(new Set(written).size).toBe(written.length);
    expect(await itemsOf(TOP_RATED)).toEqual(topRated(many).map(({ id }) => id));
  });

  it('is complete after a retry of writes that failed; if all fail it reports why', async () => {
    const addAll = store.addAll.bind(store);
    const refused = new TriptychError('STORE_QUORUM_UNAVAILABLE', 'too few are up');
    let failures = 1;
    store.addAll = (request, itsContext) => (failures-- > 0 ? throwError(() => refused) : addAll(request, itsContext));
    expect(await fill()).toBe(FILMS.length);
    await lastValueFrom(
      store.write({ ...CATALOG_LOADED, item: (await itemsOf(CATALOG_LOADED))[0]!, operation: { kind: 'remove' } }, context),
    );
    failures = Infinity;
    await expect(fill(readFilms().slice(0, 300))).rejects.toThrow(/still missing after 3 attempts: too few are up/);
  });

  it('gets only the new and changed films of a later edition', async () => {
    await fill(FILMS.map((film, at) => (at === 7 ? { ...film, title: 'once called otherwise' } : film)));
    await lastValueFrom(
      store.write({ ...CATALOG_LOADED, item: (await itemsOf(CATALOG_LOADED))[0]!, operation: { kind: 'remove' } }, context),
    );
    for (const film of topRated(FILMS))
      await lastValueFrom(store.write({ ...TOP_RATED, item: film.id, operation: { kind: 'remove' } }, context));
    written = [];
    expect(await fill()).toBe(FILMS.length);
    const changed = FILMS[7]!;
    const rows = ['films', ...(changed.genre === null ? [] : [genreRow(changed.genre).row])];
    const expected = [
      ...rows.map((row) => `${row}/${changed.id}`),
      ...topRated(FILMS).map(({ id }) => `top-rated/${id}`),
      (await itemsOf(CATALOG_LOADED)).map((edition) => `loaded/${edition}`)[0],
    ];
    expect(new Set(written)).toEqual(new Set(expected));
    expect(written).toHaveLength(expected.length);
  });
});
