/** The client's methods with an offline queue: single writes are queued, and reads include the queued changes. */
import type { Bookmark, Favorite, FavoritesPage, HomeCell, Rating } from '../api-types.js';
import type { AskOptions, CallOptions } from '../call-options.js';
import { checkId, checkNumber, checkPosition } from '../check.js';
import type { ClientParts } from '../client.js';
import { ClientError, mistake } from '../client-error.js';
import { isSameList } from '../core/followed-list.js';
import type { Favorites, ListOptions, Marks } from '../interfaces.js';
import type { OfflineClient, OfflineOptions, QueuedChange } from './interfaces.js';
import type { Mark, MarkList, Reading } from './known-lists.js';
import { type NewChange, openOfflineQueue } from './offline-queue.js';
import { favoriteOf, fieldOf, markOf, queuedMarks, withChanges } from './overlay.js';
import type { OfflinePorts } from './ports.js';

/** How long a read waits for the gateways if the device has a copy to fall back on. */
const READ_MS = 2_000;
/** Marks the cursor of a page that the device served itself. No cursor of a gateway starts with it. */
const LOCAL = 'local:';

const isOutage = ({ advice, code }: ClientError): boolean =>
  (advice === 'retry' && code !== 'ABORTED') || code === 'NOT_A_GATEWAY';

/** @param asked the requested films; those that are missing from `items` are recorded as absent */
const entriesOf = (items: readonly Favorite[], asked: readonly string[] = []): Reading =>
  new Map<string, Favorite | null>([
    ...asked.map((film) => [film, null] as const),
    ...items.map((item) => [item.filmId, item] as const),
  ]);

/** @throws ClientError if an option is invalid */
export function offlineClientOver(parts: ClientParts, offline: OfflinePorts, options: OfflineOptions): OfflineClient {
  const { client, device } = parts;
  const {
    queue,
    known,
    loaded,
    enqueue,
    learn: learnFavorites,
    reload,
    onChange,
    erased,
    close,
  } = openOfflineQueue(parts, offline, options);

  const write = async (change: NewChange, { signal }: CallOptions = {}): Promise<QueuedChange> => {
    checkId(change.filmId, 'film');
    if (change.position !== undefined || change.type === 'move') checkPosition(change.position);
    if (signal && signal.aborted) throw new ClientError('ABORTED', 'the change was cancelled');
    return enqueue(change);
  };

  /**
   * Reads from a gateway, or from the device if none responds.
   * @param local returns undefined if the device has no copy
   * @returns the result, and the changes that it may lack
   */
  const read = async <Result, Options extends CallOptions>(
    given: Options | undefined,
    remote: (options: Options) => Promise<Result>,
    local: () => Result | undefined,
  ): Promise<readonly [Result, readonly QueuedChange[]]> => {
    await Promise.all([loaded, reload()]);
    const before = queue.status.changes;
    const quick: AskOptions = local() === undefined ? {} : { triesMax: 1, deadlineMs: READ_MS };
    const result = await remote({ ...quick, ...given } as Options).catch((error: ClientError) => {
      const copy = isOutage(error) ? local() : undefined;
      if (copy === undefined) throw error;
      return copy;
    });
    // A change that was acknowledged during the read may be missing from the result.
    const { changes, conflicts } = queue.status;
    const others = new Set([...changes, ...conflicts.map(({ change }) => change)].map(({ id }) => id));
    return [result, [...before.filter(({ id }) => !others.has(id)), ...changes]];
  };

  const knownItems = (state = known.latest): readonly Favorite[] | undefined =>
    state ? state.items.map(({ position: _position, ...item }) => item) : undefined;
  const isQueued = (): boolean => queue.status.changes.some(({ list }) => list === 'favorites');
  const glimpsed = (): Favorite[] => [...known.glimpsed.values()].filter(Boolean) as Favorite[];
  /** A device that has never seen the whole list shows the films that it has seen, and its own changes. */
  const localItems = (state = known.latest): readonly Favorite[] | undefined =>
    knownItems(state) || (isQueued() && queue.status.isDelayed ? glimpsed() : undefined);
  const shownItem = (change: QueuedChange): Favorite =>
    (knownItems() || glimpsed()).find(({ filmId }) => filmId === change.filmId) || favoriteOf(change, device);

  const all: Favorites['all'] = async (given) =>
    withChanges(
      ...(await read(
        given,
        (each) =>
          learnFavorites(
            () => client.favorites.all(each),
            (items) => items.slice(),
          ),
        localItems,
      )),
      device,
    );

  const getMany: Favorites['getMany'] = async (films, given) => {
    const [items, changes] = await read(
      given,
      (each) =>
        learnFavorites(
          () => client.favorites.getMany(films, each),
          (found) => entriesOf(found, films),
        ),
      () => localItems() || (films.every((film) => known.glimpsed.has(film)) ? glimpsed() : undefined),
    );
    const byFilm = new Map(withChanges(items, changes, device).map((item) => [item.filmId, item]));
    return films.map((film) => byFilm.get(film)!).filter(Boolean);
  };
  const get: Favorites['get'] = async (film, given) => (await getMany([film], given))[0] || null;

  const pageOf = (items: readonly Favorite[], { cursor, limit = 50, device: from, sort, order }: ListOptions): FavoritesPage => {
    const found = items.filter(({ addedFrom }) => !from || addedFrom.device === from);
    if (sort === 'added') found.sort((a, b) => (a.addedAt + a.filmId < b.addedAt + b.filmId ? -1 : 1));
    if (order === 'desc') found.reverse();
    const start = cursor ? Number(cursor.slice(LOCAL.length)) : 0;
    const end = start + limit;
    return { items: found.slice(start, end), nextCursor: end < found.length ? LOCAL + end : null, total: found.length };
  };

  /** The pages that have been read in sequence from the start of the list. */
  let paged: FavoritesPage | null = null;
  const readingOf = (page: FavoritesPage, { cursor, genre, device: from, sort, order }: ListOptions): Reading => {
    const earlier = !cursor ? [] : paged && paged.nextCursor === cursor && paged.items;
    if (!earlier || genre || from || sort === 'added' || sort === 'title' || order === 'desc') return entriesOf(page.items);
    const films = new Set(page.items.map(({ filmId }) => filmId));
    const items = [...earlier.filter(({ filmId }) => !films.has(filmId)), ...page.items];
    paged = page.nextCursor ? { ...page, items } : null;
    // The earlier pages may be stale, so they must not replace a known list.
    return paged || (cursor && known.favorites) ? entriesOf(page.items) : items;
  };

  const list: Favorites['list'] = async (given = {}) => {
    const { cursor, genre, sort, limit } = given;
    if (limit !== undefined) checkNumber(limit, 'limit', 1, 500);
    // Genres and titles need the catalog, and only a gateway can read its own cursors.
    const isLocal = !genre && sort !== 'title' && (!cursor || cursor.startsWith(LOCAL));
    await loaded;
    if (isLocal && (cursor || isQueued())) return pageOf(await all(given), given);
    const [page, changes] = await read(
      given,
      (each) =>
        learnFavorites(
          () => client.favorites.list(each),
          (found) => readingOf(found, given),
        ),
      () => {
        const items = isLocal ? knownItems() : undefined;
        return items && pageOf(items, given);
      },
    );
    return {
      ...page,
      items: withChanges(
        page.items,
        changes.filter(({ type }) => type === 'remove'),
        device,
      ),
    };
  };

  const follow: Favorites['follow'] = (listener, given = {}) => {
    if (typeof listener !== 'function') throw mistake('the listener must be a function');
    let last: readonly Favorite[] | null = null;
    const update = (): void => {
      const base = localItems(known.favorites);
      const items = base && withChanges(base, queue.status.changes, device);
      if (!items || (last && isSameList(last, items))) return;
      last = items;
      listener({ items, changes: null });
    };
    const stops = [onChange(update), client.favorites.follow(() => {}, given), parts.ports.clock.after(0, update)];
    const stop = (): void => {
      parts.running.delete(stop);
      if (given.signal) given.signal.removeEventListener('abort', stop);
      stops.forEach((each) => each());
    };
    parts.running.add(stop);
    if (given.signal) given.signal.addEventListener('abort', stop);
    if (given.signal && given.signal.aborted) stop();
    return stop;
  };

  /** A write that cannot be queued must not overtake the queue. */
  const afterQueue = async <Result>(call: () => Promise<Result>): Promise<Result> => {
    await queue.flush().catch(({ code, message, status, details }: ClientError) => {
      throw new ClientError(code, message, { status, details });
    });
    return call();
  };

  const marks = <Item extends Mark, Page extends { readonly items: readonly Item[]; readonly nextCursor: string | null }>(
    name: MarkList,
    remote: Marks<Item, Page>,
    min: number,
    max: number,
  ): Marks<Item, Page> => {
    const seen = known.marks[name] as Map<string, Item | null>;
    const queued = (changes = queue.status.changes): Map<string, Item | null> =>
      queuedMarks(name, changes) as Map<string, Item | null>;
    const learn = (films: readonly string[], items: readonly Item[]): readonly Item[] => {
      const byFilm = new Map(items.map((item) => [item.filmId, item]));
      films.forEach((film) => known.sawMark(name, film, byFilm.get(film) || null));
      return items;
    };
    const lookUp = async (
      films: readonly string[],
      given: CallOptions | undefined,
      ask: (options: CallOptions) => Promise<readonly Item[]>,
    ): Promise<Item[]> => {
      const [items, changes] = await read(
        given,
        async (each) => learn(films, await ask(each)),
        () => {
          const own = queued();
          return films.every((film) => seen.has(film) || own.has(film))
            ? films.map((film) => seen.get(film)!).filter(Boolean)
            : undefined;
        },
      );
      const byFilm = new Map([...items.map((item) => [item.filmId, item] as const), ...queued(changes)]);
      return films.map((film) => byFilm.get(film)!).filter(Boolean);
    };
    return {
      async set(filmId, value, given) {
        checkNumber(value, fieldOf(name), min, max);
        return markOf(await write({ list: name, type: 'set', filmId, value }, given)) as Item;
      },
      remove: async (filmId, given) => void (await write({ list: name, type: 'remove', filmId }, given)),
      get: async (film, given) =>
        (await lookUp([film], given, async (each) => [(await remote.get(film, each))!].filter(Boolean)))[0] || null,
      getMany: (films, given) => lookUp(films, given, (each) => remote.getMany(films, each)),
      async list(given = {}) {
        const [page, changes] = await read(
          given,
          async (each) => {
            const found = await remote.list(each);
            learn(
              found.items.map(({ filmId }) => filmId),
              found.items,
            );
            return found;
          },
          () => {
            const items = [...seen.values()].filter(Boolean);
            const isKnown = !given.cursor && (items.length > 0 || queued().size > 0);
            return isKnown ? ({ items, nextCursor: null, total: null, degraded: true } as unknown as Page) : undefined;
          },
        );
        // Queued values come first, and are omitted from the pages that would otherwise contain them.
        const own = queued(changes);
        const first = given.cursor ? [] : [...own.values()].filter(Boolean);
        return { ...page, items: [...first, ...page.items.filter(({ filmId }) => !own.has(filmId))] };
      },
    };
  };

  const withQueued = (changes: readonly QueuedChange[]): ((cell: HomeCell) => HomeCell) => {
    const [bookmarks, ratings] = [queuedMarks('bookmarks', changes), queuedMarks('ratings', changes)];
    const listed = changes.filter((change) => change.list === 'favorites' && change.type !== 'move');
    const inList = new Map(listed.map(({ filmId, type }) => [filmId, type === 'add']));
    return (cell) => {
      const { filmId, bookmark, rating, degraded } = cell;
      if (bookmark || (known.marks.bookmarks.has(filmId) && !degraded.includes('bookmark')))
        known.sawMark('bookmarks', filmId, bookmark && { filmId, ...bookmark });
      if (rating || (known.marks.ratings.has(filmId) && !degraded.includes('rating')))
        known.sawMark('ratings', filmId, rating && { filmId, ...rating });
      return {
        ...cell,
        ...(bookmarks.has(filmId) && { bookmark: bookmarks.get(filmId) as Bookmark | null }),
        ...(ratings.has(filmId) && { rating: ratings.get(filmId) as Rating | null }),
        ...(inList.has(filmId) && { isFavorite: inList.get(filmId)! }),
      };
    };
  };

  return {
    ...client,
    get status() {
      return client.status;
    },
    queue,
    favorites: {
      add: async (filmId, given = {}) =>
        shownItem(await write({ list: 'favorites', type: 'add', filmId, position: given.position }, given)),
      move: async (filmId, position, given) =>
        shownItem(await write({ list: 'favorites', type: 'move', filmId, position }, given)),
      remove: async (filmId, given) => void (await write({ list: 'favorites', type: 'remove', filmId }, given)),
      batch: (changes, given) =>
        afterQueue(() =>
          learnFavorites(
            () => client.favorites.batch(changes, given),
            (results) =>
              new Map(results.map(({ filmId, result, favorite }) => [filmId, (result !== 'removed' && favorite) || null])),
          ),
        ),
      clear: (given) =>
        afterQueue(() =>
          learnFavorites(
            () => client.favorites.clear(given),
            () => [],
          ),
        ),
      has: async (film, given) => !!(await get(film, given)),
      ...{ get, getMany, list, all, follow },
    },
    bookmarks: marks('bookmarks', client.bookmarks, 0, 86_400),
    ratings: marks('ratings', client.ratings, 1, 5),
    async home(given) {
      const [page, changes] = await read(
        given,
        (each) => client.home(each),
        () => undefined,
      );
      const overlay = withQueued(changes);
      return { ...page, rows: page.rows.map((row) => ({ ...row, cells: row.cells.map(overlay) })) };
    },
    async continueWatching(given) {
      const [page, changes] = await read(
        given,
        (each) => client.continueWatching(each),
        () => undefined,
      );
      page.items.forEach(({ filmId, secondsWatched, at }) => known.sawMark('bookmarks', filmId, { filmId, secondsWatched, at }));
      const own = queuedMarks('bookmarks', changes);
      const films = new Map(page.items.map(({ filmId, film }) => [filmId, film]));
      const first = ([...own.values()].filter(Boolean) as Bookmark[]).map((mark) => ({
        ...mark,
        film: films.get(mark.filmId) || null,
      }));
      const items = [...first.reverse(), ...page.items.filter(({ filmId }) => !own.has(filmId))];
      return { ...page, items: items.slice(0, given && given.limit) };
    },
    async eraseUser(given) {
      // A failure of the storage must not prevent the erasure.
      await queue.discard().catch(() => {});
      const erasure = await client.eraseUser(given);
      await erased(erasure.erasedAt);
      return erasure;
    },
    close() {
      close();
      client.close();
    },
  };
}
