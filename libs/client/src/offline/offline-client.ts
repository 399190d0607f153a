/** The client's methods with an offline queue: single writes are queued, and reads include the queued changes. */
import type { Bookmark, HomeCell, Rating } from '../api-types.js';
import type { AskOptions, CallOptions } from '../call-options.js';
import { checkId, checkListName, checkNumber, checkPosition } from '../check.js';
import type { ClientParts } from '../client.js';
import { ClientError } from '../client-error.js';
import type { Marks } from '../interfaces.js';
import type { AnyChange, MarkList } from './change.js';
import type { OfflineClient, OfflineOptions } from './interfaces.js';
import type { Mark } from './known-lists.js';
import { offlineList, type QueuedCalls } from './offline-list.js';
import { openOfflineQueue } from './offline-queue.js';
import { fieldOf, markOf, queuedMarks } from './overlay.js';
import type { OfflinePorts } from './ports.js';

/** How long a read waits for the gateways if the device has a copy to fall back on. */
const READ_MS = 2_000;

const isOutage = ({ advice, code }: ClientError): boolean =>
  (advice === 'retry' && code !== 'ABORTED') || code === 'NOT_A_GATEWAY';

/** @throws ClientError if an option is invalid */
export function offlineClientOver(parts: ClientParts, offline: OfflinePorts, options: OfflineOptions): OfflineClient {
  const { client } = parts;
  const queueParts = openOfflineQueue(parts, offline, options);
  const { queue, loaded, enqueue, reload, erased, close } = queueParts;
  const { known } = queueParts.copyOf('favorites');

  const write: QueuedCalls['write'] = async (change, { signal } = {}) => {
    const noun = 'filmId' in change ? 'film' : 'item';
    checkId(change[`${noun}Id`], noun);
    if (change.position !== undefined || change.type === 'move') checkPosition(change.position, noun);
    if (signal && signal.aborted) throw new ClientError('ABORTED', 'the change was cancelled');
    return enqueue(change);
  };

  const read: QueuedCalls['read'] = async (given, remote, local) => {
    await Promise.all([loaded, reload()]);
    const before = queue.status.changes;
    const quick: AskOptions = local() === undefined ? {} : { triesMax: 1, deadlineMs: READ_MS };
    const result = await remote({ ...quick, ...given! }).catch((error: ClientError) => {
      const copy = isOutage(error) ? local() : undefined;
      if (copy === undefined) throw error;
      return copy;
    });
    // A change that was acknowledged during the read may be missing from the result.
    const { changes, conflicts } = queue.status;
    const others = new Set([...changes, ...conflicts.map(({ change }) => change)].map(({ id }) => id));
    return [result, [...before.filter(({ id }) => !others.has(id)), ...changes]];
  };

  const lists = new Map<string, ReturnType<typeof offlineList>>();
  const listOf = (name: string): ReturnType<typeof offlineList> =>
    lists.get(name) || lists.set(name, offlineList(parts, queueParts, { read, write }, name)).get(name)!;

  const marks = <Item extends Mark, Page extends { readonly items: readonly Item[]; readonly nextCursor: string | null }>(
    name: MarkList,
    remote: Marks<Item, Page>,
    min: number,
    max: number,
  ): Marks<Item, Page> => {
    const seen = known.marks[name] as Map<string, Item | null>;
    const queued = (changes: readonly AnyChange[] = queue.status.changes): Map<string, Item | null> =>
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

  const withQueued = (changes: readonly AnyChange[]): ((cell: HomeCell) => HomeCell) => {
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
    favorites: listOf('favorites'),
    list: (name) => listOf(checkListName(name)),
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
