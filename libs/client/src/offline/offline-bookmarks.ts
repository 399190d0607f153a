/** Playback positions through an outage: `bookmarks.follow` and `continueWatching`, from the bookmarks that the device has stored. */
import type { Bookmark, ContinueWatching } from '../api-types.js';
import type { ClientParts } from '../client.js';
import { isSameList } from '../core/followed-list.js';
import { bookmarksFollower } from '../follow-bookmarks.js';
import type { Bookmarks, Client } from '../interfaces.js';
import type { AnyChange } from './change.js';
import type { QueuedRead } from './offline-list.js';
import type { QueueParts } from './offline-queue.js';
import { queuedEntries } from './overlay.js';
import { watchList } from './watch-list.js';

/** A film is finished after this fraction of its running time, as for the gateway. */
const FINISHED_SHARE = 0.95;
const STARTED_DEFAULT = 10;

/** Puts the queued bookmarks first. They cannot be sorted with the others, because their dates are from the device's clock. */
function withQueued(items: readonly Bookmark[], changes: readonly AnyChange[]): Bookmark[] {
  const own = queuedEntries('bookmarks', changes);
  return [...([...own.values()].filter(Boolean) as Bookmark[]).reverse(), ...items.filter(({ filmId }) => !own.has(filmId))];
}

const isStarted = ({ secondsWatched, film }: ContinueWatching['items'][number]): boolean =>
  secondsWatched !== 0 && !(secondsWatched >= FINISHED_SHARE * 60 * ((film && film.runtimeMinutes) || Infinity));

/** @param methods the methods of the bookmarks that every list has */
export function offlineBookmarks(
  parts: ClientParts,
  queued: QueueParts,
  read: QueuedRead,
  methods: Bookmarks,
): Pick<Client, 'bookmarks' | 'continueWatching'> {
  const { client } = parts;
  const { known, callAndStore } = queued.copyOf('bookmarks');
  /** Latest first. */
  const stored = (): Bookmark[] => (known.partial.items as Bookmark[]).sort((a, b) => (a.at < b.at ? 1 : -1));
  /** Omits the entries that the device already has, so that a poll without news writes nothing to the storage. */
  const newsIn = ({ items }: { readonly items: readonly Bookmark[] }): Map<string, Bookmark> =>
    new Map(
      items
        .filter((item) => !isSameList([{ ...item, film: undefined }], [known.singles.get(item.filmId) || {}]))
        .map((item) => [item.filmId, item]),
    );
  let hasRead = false;

  const poll: Parameters<typeof bookmarksFollower>[1] = async (options) => {
    await queued.loaded;
    const { items, nextCursor } = await callAndStore(() => client.bookmarks.list(options), newsIn);
    // A stored bookmark that belongs on this page, but is missing, has probably been removed.
    const since = nextCursor && items.length > 0 ? items[items.length - 1]!.at : '';
    const missing = stored().filter(({ filmId, at }) => at > since && !items.some((item) => item.filmId === filmId));
    const films = missing.map(({ filmId }) => filmId);
    if (films.length > 0) await methods.getMany(films, { signal: options!.signal });
    hasRead = true;
    return { items: withQueued(stored(), queued.changes()) };
  };

  const follow = bookmarksFollower(parts, poll, (show) =>
    watchList(queued, 'bookmarks', parts.ports.clock, (changes) => {
      const items = withQueued(stored(), changes);
      if (hasRead || known.singles.size + items.length > 0) show(items);
      return items.length;
    }),
  );

  return {
    bookmarks: { ...methods, follow },
    async continueWatching(given) {
      const [page, changes] = await read<ContinueWatching, NonNullable<typeof given>>(
        given,
        (options) => callAndStore(() => client.continueWatching(options), newsIn),
        () =>
          withQueued(stored(), queued.changes()).length > 0
            ? { items: stored().map((item) => ({ ...item, film: null })), degraded: true }
            : undefined,
      );
      const films = new Map(page.items.map(({ filmId, film }) => [filmId, film]));
      const items = withQueued(page.items as readonly Bookmark[], changes).map((item) => ({
        ...item,
        film: films.get(item.filmId) || null,
      }));
      return { ...page, items: items.filter(isStarted).slice(0, (given && given.limit) || STARTED_DEFAULT) };
    },
  };
}
