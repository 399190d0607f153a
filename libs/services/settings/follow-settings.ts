/**
 * Keeps a process's settings in sync with the store, by reading their row after each hint.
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
  filter,
  ignoreElements,
  map,
  Observable,
  repeat,
  takeLast,
  takeUntil,
  tap,
} from 'rxjs';
import { hintsOf, pause, readOnHints } from '@app/circuit';
import { type CallContext, type Item, type RowKey, serviceContext, TriptychError } from '@app/contracts';
import type { HintingStore, ListReply, ListStore, ListStoreRequest } from '@app/list-store';
import { type Clock, pollTimers } from '@app/time';
import type { LiveSettings } from './live-settings.js';

export const SETTINGS_ROW: RowKey = { table: 'catalog', row: 'settings' };

export interface FollowSettingsPorts {
  readonly store: HintingStore<'list' | 'watch'>;
  readonly clock: Clock;
  /** Whether the store consists of the two sides of a migration. */
  readonly isMigrating?: boolean;
}

const READ_TIMEOUT_MS = 1_000;
const RETRY_MS = 250;
const POLL_MS = 1_000;
/** Operators change settings when the store is slow, so a read that follows a hint waits longer. */
const HINTED_READ_TIMEOUT_MS = 5_000;
const PAGE = 500;

type Reader = { readonly store: Pick<ListStore, 'list'>; readonly clock: Clock };

/** Subscribe once at startup. Never completes or fails: while the store is unreachable, the last known settings apply. */
export function followSettings(settings: LiveSettings, ports: FollowSettingsPorts): Observable<never> {
  const { store, clock, isMigrating } = ports;
  if (isMigrating || store.hints === undefined) return watchSettings(settings, ports);
  const read = (): Observable<never> =>
    readPages(settings, ports, { level: 'QUORUM', fallback: 'ONE' }, HINTED_READ_TIMEOUT_MS).pipe(
      filter(({ achieved }) => achieved.fallback),
      takeLast(1),
      // One replica is better than the local values, but it may lack the change that was hinted.
      map(() => {
        throw new TriptychError('STORE_QUORUM_UNAVAILABLE', 'no quorum has confirmed the settings');
      }),
    );
  return readOnHints({ hints$: hintsOf(store, [SETTINGS_ROW]), clock, pollMs: POLL_MS, retryMs: RETRY_MS }, read);
}

/**
 * Follows the settings where hints do not suffice: Cassandra has none, and a cutover holds all writes until every gateway has seen
 * a change. A watch costs several messages per second, so an idle process reads the row every few seconds instead.
 */
function watchSettings(settings: LiveSettings, ports: FollowSettingsPorts): Observable<never> {
  const { store, clock } = ports;
  const watch$ = defer(() =>
    // The watched replica may have missed changes. Read at quorum first, if possible, and require the replica to catch up with
    // that result.
    store.list({ ...SETTINGS_ROW, limit: 1, level: 'QUORUM', fallback: 'ONE' }, readContext(clock)),
  ).pipe(
    concatMap(({ seen }) =>
      store
        .watch({ ...SETTINGS_ROW, atLeast: seen }, serviceContext('settings', Infinity))
        .pipe(catchError(() => readSettings(settings, ports))),
    ),
    tap((event) => settings.take(event)),
    takeUntil(new Observable<void>((idle) => clock.activity?.onIdle(() => idle.next()))),
  );
  return defer(() => (clock.activity?.isIdle ? readSettings(settings, ports) : watch$)).pipe(
    catchError(() => EMPTY),
    repeat({ delay: () => pause(pollTimers(clock), RETRY_MS) }),
    ignoreElements(),
  );
}

const readContext = (clock: Clock, timeoutMs = READ_TIMEOUT_MS): CallContext =>
  serviceContext('settings', clock.monotonicMs() + timeoutMs);

function readPages(
  settings: Pick<LiveSettings, 'take'>,
  { store, clock }: Reader,
  levels: Pick<ListStoreRequest, 'level' | 'fallback'>,
  timeoutMs?: number,
): Observable<ListReply> {
  const page = (last?: Item): Observable<ListReply> =>
    store.list(
      { ...SETTINGS_ROW, ...levels, limit: PAGE, ...(last && { after: { position: last.position, item: last.item } }) },
      readContext(clock, timeoutMs),
    );
  return defer(() => page()).pipe(
    expand(({ more, items }) => (more ? page(items.at(-1)) : EMPTY)),
    tap(({ items, seen }) => settings.take({ kind: 'full', items, seen })),
  );
}

/** Reads from a quorum, and completes once all previously acknowledged changes are known. Fails with any read error. */
export const readSettings = (settings: Pick<LiveSettings, 'take'>, ports: Reader): Observable<never> =>
  readPages(settings, ports, { level: 'QUORUM' }).pipe(ignoreElements());

/**
 * Repeats `readSettings` until it finds nothing new. During a migration, the latest changes may be in only one of the two stores.
 * If the first read goes to the outdated store, the settings found there direct the next read to the other store.
 */
export function readLatestSettings(settings: Pick<LiveSettings, 'take' | 'version'>, ports: Reader): Observable<never> {
  return defer(() => {
    const { version } = settings;
    return concat(
      readSettings(settings, ports),
      defer(() => (settings.version === version ? EMPTY : readLatestSettings(settings, ports))),
    );
  });
}
