/**
 * Follows the latest bookmarks by polling one page, whose cost does not grow with the list. A stream would take one of the six
 * connections that a browser opens to a server, and one of the user's 20 streams, for a value that is read again before playback.
 */
import type { Bookmark, BookmarksPage } from './api-types.js';
import { type ClientError, mistake } from './client-error.js';
import { isSameList } from './core/followed-list.js';
import type { Cancel } from './core/index.js';
import type { CallEnvironment } from './flight.js';
import type { Bookmarks } from './interfaces.js';
import { cloneOf } from './outcome.js';
import { newSignal } from './signal.js';
import { callSafely } from './status-board.js';

const POLL_MS = 5_000;
const LATEST_MAX = 100;

/**
 * @param read returns the bookmarks to show
 * @param watch subscribes to another source of bookmarks
 */
export function bookmarksFollower(
  { ports, running }: CallEnvironment,
  read: (options: Parameters<Bookmarks['list']>[0]) => Promise<Pick<BookmarksPage, 'items'>>,
  watch?: (show: (items: readonly Bookmark[]) => void) => Cancel,
): Bookmarks['follow'] {
  return (listener, { signal, onError } = {}) => {
    if (typeof listener !== 'function') throw mistake('the listener must be a function');
    let shown: readonly Bookmark[] | undefined;
    let cancel: Cancel;
    const show = (items: readonly Bookmark[]): void => {
      if (shown && isSameList(shown, items)) return;
      shown = items;
      callSafely(ports.clock, () => listener({ items: cloneOf(items) }));
    };
    const poll = (): void => {
      const call = newSignal();
      cancel = call.abort;
      const then = (use: () => void): void => {
        if (call.signal.aborted) return;
        cancel = ports.clock.after(POLL_MS, poll);
        callSafely(ports.clock, use);
      };
      if (!ports.isHidden())
        read({ limit: LATEST_MAX, order: 'desc', signal: call.signal }).then(
          (page) => then(() => show(page.items)),
          (error: ClientError) => then(() => onError && error.advice !== 'retry' && onError(error)),
        );
    };
    const stops = [
      () => cancel(),
      ports.onWake(() => {
        cancel();
        poll();
      }),
    ];
    if (watch) stops.push(watch(show));
    const stop = (): void => {
      running.delete(stop);
      if (signal) signal.removeEventListener('abort', stop);
      stops.forEach((each) => each());
    };
    poll();
    running.add(stop);
    if (signal) signal.addEventListener('abort', stop);
    if (signal && signal.aborted) stop();
    return stop;
  };
}
