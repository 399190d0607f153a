/**
 * Keeps the settings of a process like those in the store. The store sends each change within milliseconds, so nothing is polled.
 *
 * The changes are a row of the table `catalog`, which has what all users share. With a table of their own, a cluster could not return to
 * the release before them: a new table is a feature (libs/store, features.ts) that is in use as soon as every member knows it. Gateways of
 * that release do not look at this row, and use their own settings.
 */
import { catchError, concat, concatMap, defer, EMPTY, expand, ignoreElements, type Observable, of, repeat, tap } from 'rxjs';
import { pause } from '@app/circuit';
import type { CallContext, Item, RowKey } from '@app/contracts';
import type { ListReply, ListStore } from '@app/list-store';
import type { Clock } from '@app/time';
import type { LiveSettings } from './live-settings.js';

export const SETTINGS_ROW: RowKey = { table: 'catalog', row: 'settings' };

export interface FollowSettingsPorts {
  readonly store: Pick<ListStore, 'list' | 'watch'>;
  readonly clock: Clock;
}

const READ_TIMEOUT_MS = 1_000;
const RETRY_MS = 250;
const PAGE = 500;

/** Subscribe once, when the process starts. Never completes or fails: while the store cannot be reached, what was read last counts. */
export function followSettings(settings: LiveSettings, { store, clock }: FollowSettingsPorts): Observable<never> {
  const context = (deadlineMs: number): CallContext => ({ ...BACKGROUND_CALL, deadlineMs });
  const follow$ = defer(() =>
    // A single replica may have been away while the settings changed. So it has to know as much as a quorum, if there is one.
    store.list({ ...SETTINGS_ROW, limit: 1, level: 'QUORUM', fallback: 'ONE' }, context(clock.monotonicMs() + READ_TIMEOUT_MS)),
  ).pipe(
    concatMap(({ seen }) => store.watch({ ...SETTINGS_ROW, atLeast: seen }, context(Infinity))),
    tap((event) => settings.take(event)),
  );
  return follow$.pipe(
    catchError(() => of(null)),
    repeat({ delay: () => pause(clock, RETRY_MS) }),
    ignoreElements(),
  );
}

/** Takes all changes from a quorum. Completes when those that were acknowledged before are known here. Errors: those of a read. */
export function readSettings(
  settings: Pick<LiveSettings, 'take'>,
  { store, clock }: { readonly store: Pick<ListStore, 'list'>; readonly clock: Clock },
): Observable<never> {
  const page = (last?: Item): Observable<ListReply> =>
    store.list(
      { ...SETTINGS_ROW, limit: PAGE, level: 'QUORUM', ...(last && { after: { position: last.position, item: last.item } }) },
      { ...BACKGROUND_CALL, deadlineMs: clock.monotonicMs() + READ_TIMEOUT_MS },
    );
  return defer(() => page()).pipe(
    expand(({ more, items }) => (more ? page(items.at(-1)) : EMPTY)),
    tap(({ items, seen }) => settings.take({ kind: 'full', items, seen })),
    ignoreElements(),
  );
}

/**
 * Repeats `readSettings` until it finds nothing new. During a migration, only one of the two stores may have the latest changes. If the first
 * read is from the other one, the settings there say where to read next.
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

const BACKGROUND_CALL = {
  traceId: 'settings',
  priority: 'background',
  principal: { kind: 'service', name: 'settings' },
} as const;
