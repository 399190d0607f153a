/**
 * Trims the lists of owners who make no requests. Every gateway runs the sweep, and they share its parts through a row that records
 * when each part was last begun. That record is not a lock, because trimming a row twice is harmless.
 */
import {
  catchError,
  concat,
  concatMap,
  defer,
  EMPTY,
  expand,
  from,
  ignoreElements,
  type Observable,
  of,
  repeat,
  retry,
} from 'rxjs';
import { pause } from '@app/circuit';
import { type CallContext, type RowKey, serviceContext, SHARED_TABLE } from '@app/contracts';
import { type ListStore, readList, type TableScan, type TableScanRequest } from '@app/list-store';
import { type Clock, pollTimers, type Random } from '@app/time';
import { AgreedTime } from './agreed-time.js';
import { type LimitedList, limitsOfRow } from './limits.js';
import { trim } from './trim.js';

export interface LimitSweepPorts {
  readonly store: ListStore;
  readonly engine: () => TableScan;
  /** Emits the limits that are in force (F41). */
  readonly lists: (time: AgreedTime, context: () => CallContext) => Observable<readonly LimitedList[]>;
  readonly clock: Clock;
  readonly random: Random;
  /** Called for the first failure in a part. Its rows are trimmed in the next pass. */
  readonly onFailure: (error: unknown) => void;
}

const PROGRESS: RowKey = { table: SHARED_TABLE, row: 'limit-sweep' };
const PARTS = 32;
const POLL_MS = 60_000;
const IDLE_POLL_MS = 120_000;
/** The interval between passes, unless a list expires its items sooner. */
const PASS_EVERY_MS = 6 * 3_600_000;
/** The rest after each row and each page of a scan. */
const REST_MS = 10;
const SCAN_RETRIES = 3;
const CALL_TIMEOUT_MS = 10_000;

/** Runs until it is unsubscribed. */
export function sweepLimitedLists(ports: LimitSweepPorts): Observable<never> {
  const { store, clock, random } = ports;
  const { retention } = store;
  if (retention === undefined) return EMPTY;
  const time = new AgreedTime(retention, clock);
  const context = (): CallContext => serviceContext('limits', clock.monotonicMs() + CALL_TIMEOUT_MS);
  const lists$ = defer(() => ports.lists(time, context));
  const rest$ = pause(clock, REST_MS).pipe(ignoreElements());

  const sweepPart = (part: TableScanRequest): Observable<never> => {
    let hasFailed = false;
    const report = (error: unknown): Observable<never> => {
      if (!hasFailed) ports.onFailure(error);
      hasFailed = true;
      return EMPTY;
    };
    const trimRow = (key: RowKey, lists: readonly LimitedList[]): Observable<never> => {
      const limits = limitsOfRow(lists, key);
      if (limits === undefined) return EMPTY;
      const trimmed$ = trim({ store, retention, limits, time, clock }, key, context()).pipe(
        concatMap(({ failure }) => (failure === undefined ? EMPTY : report(failure))),
        catchError(report),
      );
      return concat(trimmed$, rest$);
    };
    // The limits are read again for each page, so that the sweep soon stops applying a limit that was corrected.
    const trimRows = (keys: readonly RowKey[]): Observable<never> =>
      keys.length === 0 ? EMPTY : lists$.pipe(concatMap((lists) => from(keys).pipe(concatMap((key) => trimRow(key, lists)))));
    const sweepPage = (page: TableScanRequest): Observable<TableScanRequest> =>
      defer(() => ports.engine().scan(page, context())).pipe(
        retry({ count: SCAN_RETRIES, delay: () => pause(clock, CALL_TIMEOUT_MS) }),
        concatMap(({ rows, next }) =>
          concat(
            trimRows(rows.map(({ row }) => ({ table: part.table, row }))),
            rest$,
            next === null ? EMPTY : of({ ...part, after: next }),
          ),
        ),
      );
    return of(part).pipe(expand(sweepPage), ignoreElements(), catchError(report));
  };

  /** Emits once it has swept a part, and completes without a value if none is due. */
  const sweepNext = (lists: readonly LimitedList[], nowMs: number): Observable<null> =>
    readList(store, PROGRESS, context).pipe(
      concatMap((records) => {
        const begun = new Map(records.map(({ item, value }) => [item, Number(Buffer.from(value).toString())]));
        const due = partsOf(lists).filter(({ item, everyMs }) => Math.abs(nowMs - (begun.get(item) ?? Infinity)) >= everyMs);
        if (due.length === 0) return EMPTY;
        const { item, table, part } = due[Math.floor(random.fraction() * due.length)]!;
        const operation = { kind: 'add', value: Buffer.from(String(nowMs)) } as const;
        const begun$ = store.write({ ...PROGRESS, item, operation, level: 'QUORUM' }, context());
        return begun$.pipe(concatMap(() => concat(sweepPart({ table, part, parts: PARTS }), of(null))));
      }),
    );

  const next$ = lists$.pipe(
    concatMap((lists) => (lists.length === 0 ? EMPTY : time.now().pipe(concatMap((nowMs) => sweepNext(lists, nowMs))))),
    // The gateway's readiness already reports that the store is unreachable.
    catchError(() => EMPTY),
  );
  return pause(pollTimers(clock, IDLE_POLL_MS), POLL_MS).pipe(
    expand(() => next$),
    repeat(),
    ignoreElements(),
  );
}

function partsOf(lists: readonly LimitedList[]) {
  return [...Map.groupBy(lists, ({ table }) => table)].flatMap(([table, own]) => {
    const everyMs = Math.max(POLL_MS, Math.min(PASS_EVERY_MS, ...own.map(({ limits }) => limits.expireAfterMs ?? Infinity)));
    return Array.from({ length: PARTS }, (_, part) => ({ table, part, everyMs, item: `${table}.${part}` }));
  });
}
