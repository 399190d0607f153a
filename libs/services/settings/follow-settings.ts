/**
 * Keeps a process's settings in sync with the store, which pushes each change within milliseconds. A watch costs several
 * heartbeats per second, so an idle process reads the row every few seconds instead.
 *
 * The changes are stored in a row of the shared `catalog` table. A dedicated table would be a new feature (features.ts in
 * libs/store), and a feature is activated as soon as every member supports it. The cluster could then no longer roll back to the
 * release that predates run-time settings. Gateways of that release simply ignore this row and use their local settings.
 */
import {
  catchError,
  concat,
  concatMap,
  defer,
  EMPTY,
  expand,
  ignoreElements,
  Observable,
  of,
  repeat,
  takeUntil,
  tap,
} from 'rxjs';
import { pause } from '@app/circuit';
import { type CallContext, type Item, type RowKey, serviceContext, TriptychError } from '@app/contracts';
import type { ListReply, ListStore } from '@app/list-store';
import { type Clock, pollTimers } from '@app/time';
import type { LiveSettings } from './live-settings.js';

export const SETTINGS_ROW: RowKey = { table: 'catalog', row: 'settings' };

export interface FollowSettingsPorts {
  readonly store: Pick<ListStore, 'list' | 'watch'>;
  readonly clock: Clock;
}

const READ_TIMEOUT_MS = 1_000;
const RETRY_MS = 250;
/** A replica serves a limited number of listeners for each row. In a very large cluster, the other gateways must poll. */
const UNWATCHED_PAUSE_MS = 2_000;
const PAGE = 500;

/** Subscribe once at startup. Never completes or fails: while the store is unreachable, the last known settings apply. */
export function followSettings(settings: LiveSettings, { store, clock }: FollowSettingsPorts): Observable<never> {
  const context = (deadlineMs: number): CallContext => serviceContext('settings', deadlineMs);
  // Any error may hide the limit: if one replica is down and the others are full, a watch reports that no quorum is available.
  const readInstead = (error: unknown): Observable<never> => {
    const isFull = error instanceof TriptychError && error.code === 'WATCH_LIMIT';
    return concat(
      readSettings(settings, { store, clock }),
      isFull ? pause(clock, UNWATCHED_PAUSE_MS).pipe(ignoreElements()) : EMPTY,
    );
  };
  const follow$ = defer(() =>
    // The watched replica may have missed changes. Read at quorum first, if possible, and require the replica to catch up with
    // that result.
    store.list({ ...SETTINGS_ROW, limit: 1, level: 'QUORUM', fallback: 'ONE' }, context(clock.monotonicMs() + READ_TIMEOUT_MS)),
  ).pipe(
    concatMap(({ seen }) => store.watch({ ...SETTINGS_ROW, atLeast: seen }, context(Infinity)).pipe(catchError(readInstead))),
    tap((event) => settings.take(event)),
    takeUntil(new Observable<void>((idle) => clock.activity?.onIdle(() => idle.next()))),
  );
  return defer(() => (clock.activity?.isIdle ? readSettings(settings, { store, clock }) : follow$)).pipe(
    catchError(() => of(null)),
    repeat({ delay: () => pause(pollTimers(clock), RETRY_MS) }),
    ignoreElements(),
  );
}

/** Reads from a quorum, and completes once all previously acknowledged changes are known. Fails with any read error. */
export function readSettings(
  settings: Pick<LiveSettings, 'take'>,
  { store, clock }: { readonly store: Pick<ListStore, 'list'>; readonly clock: Clock },
): Observable<never> {
  const page = (last?: Item): Observable<ListReply> =>
    store.list(
      { ...SETTINGS_ROW, limit: PAGE, level: 'QUORUM', ...(last && { after: { position: last.position, item: last.item } }) },
      serviceContext('settings', clock.monotonicMs() + READ_TIMEOUT_MS),
    );
  return defer(() => page()).pipe(
    expand(({ more, items }) => (more ? page(items.at(-1)) : EMPTY)),
    tap(({ items, seen }) => settings.take({ kind: 'full', items, seen })),
    ignoreElements(),
  );
}

/**
 * Repeats `readSettings` until it finds nothing new. During a migration, the latest changes may be in only one of the two stores.
 * If the first read goes to the outdated store, the settings found there direct the next read to the other store.
 */
export function readLatestSettings(
  settings: Pick<LiveSettings, 'take' | 'version'>,
  ports: Parameters<typeof readSettings>[1],
): Observable<never> {
  return defer(() => {
    const { version } = settings;
    return concat(
      readSettings(settings, ports),
      defer(() => (settings.version === version ? EMPTY : readLatestSettings(settings, ports))),
    );
  });
}
