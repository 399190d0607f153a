/** The client's methods with an offline queue: single writes are queued, and reads include the queued changes. */
import type { Bookmark, HomeCell, HomePage, Rating } from '../api-types.js';
import type { AskOptions } from '../call-options.js';
import type { ClientParts } from '../client.js';
import type { ClientError } from '../client-error.js';
import type { Listed } from '../core/followed-list.js';
import type { ListMethods } from '../open-list.js';
import type { AnyChange } from './change.js';
import type { OfflineClient, OfflineOptions } from './interfaces.js';
import { offlineBookmarks } from './offline-bookmarks.js';
import { offlineList, type QueuedRead } from './offline-list.js';
import { openOfflineQueue } from './offline-queue.js';
import { queuedEntries } from './overlay.js';
import type { OfflinePorts } from './ports.js';

/** How long a read waits for the gateways if the device has a copy to fall back on. */
const READ_MS = 2_000;

const isOutage = ({ advice, code }: ClientError): boolean =>
  (advice === 'retry' && code !== 'ABORTED') || code === 'NOT_A_GATEWAY';

/** @throws ClientError if an option is invalid */
export function offlineClientOver(parts: ClientParts, offline: OfflinePorts, options: OfflineOptions): OfflineClient {
  const { client } = parts;
  const queueParts = openOfflineQueue(parts, offline, options);
  const { queue, loaded, copyOf, reload, erase, close } = queueParts;

  const read: QueuedRead = async (given, remote, local = () => undefined) => {
    await Promise.all([loaded, reload()]);
    const before = queueParts.changes();
    const quick: AskOptions = local() === undefined ? {} : { triesMax: 1, deadlineMs: READ_MS };
    const result = await remote({ ...quick, ...given! }).catch((error: ClientError) => {
      const copy = isOutage(error) ? local() : undefined;
      if (copy === undefined) throw error;
      return copy;
    });
    // A change that was acknowledged during the read may be missing from the result.
    const changes = queueParts.changes();
    const others = new Set([...changes, ...queue.status.conflicts.map(({ change }) => change)].map(({ id }) => id));
    return [result, [...before.filter(({ id }) => !others.has(id)), ...changes]];
  };

  const lists = new Map<string, ListMethods>();
  const listOf = <Typed>(key: string): Typed =>
    (lists.get(key) || lists.set(key, offlineList(parts, queueParts, read, key)).get(key)) as Typed;

  /** Stores the bookmarks or the ratings of a home page. */
  const storingMarks = (part: 'bookmark' | 'rating', call: () => Promise<HomePage>): Promise<HomePage> => {
    const { known, callAndStore } = copyOf(`${part}s`);
    return callAndStore(call, ({ rows }) => {
      const marks = new Map<string, Listed | null>();
      for (const { cells } of rows)
        for (const { filmId, degraded, [part]: mark } of cells)
          if (mark || (known.singles.has(filmId) && !degraded.includes(part))) marks.set(filmId, mark && { filmId, ...mark });
      return marks;
    });
  };

  const withQueued = (changes: readonly AnyChange[]): ((cell: HomeCell) => HomeCell) => {
    const favorites = queuedEntries('favorites', changes);
    const [bookmarks, ratings] = [queuedEntries('bookmarks', changes), queuedEntries('ratings', changes)];
    return (cell) => {
      const { filmId } = cell;
      return {
        ...cell,
        ...(bookmarks.has(filmId) && { bookmark: bookmarks.get(filmId) as Bookmark | null }),
        ...(ratings.has(filmId) && { rating: ratings.get(filmId) as Rating | null }),
        ...(favorites.has(filmId) && { isFavorite: !!favorites.get(filmId) }),
      };
    };
  };

  return {
    ...client,
    get status() {
      return client.status;
    },
    queue,
    // An application that never uses the favorites must not request them.
    get favorites() {
      return listOf<OfflineClient['favorites']>('favorites');
    },
    ...offlineBookmarks(parts, queueParts, read, listOf('bookmarks')),
    ratings: listOf('ratings'),
    list: (name, given) => listOf(parts.keyOf(name, given)),
    async home(given) {
      // The page shows the favorites, so the user may change them next.
      copyOf('favorites');
      const [page, changes] = await read(given, (each) =>
        storingMarks('bookmark', () => storingMarks('rating', () => client.home(each))),
      );
      const overlay = withQueued(changes);
      return { ...page, rows: page.rows.map((row) => ({ ...row, cells: row.cells.map(overlay) })) };
    },
    eraseUser: (given) => erase(() => client.eraseUser(given)),
    close() {
      close();
      client.close();
    },
  };
}
