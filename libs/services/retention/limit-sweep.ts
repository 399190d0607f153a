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
  map,
  type Observable,
  of,
  repeat,
  retry,
} from 'rxjs';
import { pause } from '@app/circuit';
import { type CallContext, type RowKey, serviceContext, SYSTEM_TABLE } from '@app/contracts';
import { type ListStore, readList, type TableScan, type TableScanRequest } from '@app/list-store';
import { type Clock, pollTimers, type Random } from '@app/time';
import { AgreedTime } from './agreed-time.js';
import { type LimitsByList, limitsOfRow, maintainRecord } from './limit-record.js';
import type { KnownLimits } from './limit-source.js';
import { isLimited, widest } from './limits.js';
import { recordIsCurrent, trim } from './trim.js';

export interface LimitSweepPorts {
  readonly store: ListStore;
  readonly engine: () => TableScan;
  readonly clock: Clock;
  readonly random: Random;
  /** Called for the first failure in a part. Its rows are trimmed in the next pass. */
  readonly onFailure: (error: unknown) => void;
}

interface Part {
  readonly table: string;
  readonly part: number;
  readonly everyMs: number;
  /** Its name in the row of the sweep's progress. */
  readonly item: string;
}

const PROGRESS: RowKey = { table: SYSTEM_TABLE, row: 'limit-sweep' };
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
  const lists$ = defer(() => maintainRecord(store, context, clock.wallMs()));
  const rest$ = pause(clock, REST_MS).pipe(ignoreElements());

  const sweepPart = (part: TableScanRequest): Observable<never> => {
    let hasFailed = false;
    const report = (error: unknown): Observable<never> => {
      if (!hasFailed) ports.onFailure(error);
      hasFailed = true;
      return EMPTY;
    };
    let copy: { readonly lists: LimitsByList; readonly mayDelete: KnownLimits['mayDelete'] } | null = null;
    const currentCopy$ = defer(() => {
      if (copy?.mayDelete()) return of(copy);
      const mayDelete = recordIsCurrent(clock);
      return lists$.pipe(map((lists) => (copy = { lists, mayDelete })));
    });
    const trimRow = (key: RowKey): Observable<never> =>
      currentCopy$.pipe(
        concatMap(({ lists, mayDelete }) => {
          const all = limitsOfRow(lists, key);
          if (all === undefined) return EMPTY;
          const trimmed$ = trim({ store, retention, time, clock }, { all, mayDelete }, key, context()).pipe(
            concatMap(({ failure }) => (failure === undefined ? EMPTY : report(failure))),
            catchError(report),
          );
          return concat(trimmed$, rest$);
        }),
      );
    // The limits are read again for each page, so that the sweep soon follows a limit that was loosened.
    const trimRows = (keys: readonly RowKey[]): Observable<never> => {
      copy = null;
      return from(keys).pipe(concatMap(trimRow));
    };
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
  const sweepNext = (parts: readonly Part[], nowMs: number): Observable<null> =>
    readList(store, PROGRESS, context).pipe(
      concatMap((records) => {
        const begun = new Map(records.map(({ item, value }) => [item, Number(Buffer.from(value).toString())]));
        const due = parts.filter(({ item, everyMs }) => Math.abs(nowMs - (begun.get(item) ?? Infinity)) >= everyMs);
        if (due.length === 0) return EMPTY;
        const { item, table, part } = due[Math.floor(random.fraction() * due.length)]!;
        const operation = { kind: 'add', value: Buffer.from(String(nowMs)) } as const;
        const begun$ = store.write({ ...PROGRESS, item, operation, level: 'QUORUM' }, context());
        return begun$.pipe(concatMap(() => concat(sweepPart({ table, part, parts: PARTS }), of(null))));
      }),
    );

  const next$ = lists$.pipe(
    map(partsOf),
    concatMap((parts) => (parts.length === 0 ? EMPTY : time.now().pipe(concatMap((nowMs) => sweepNext(parts, nowMs))))),
    // The gateway's readiness already reports that the store is unreachable.
    catchError(() => EMPTY),
  );
  return pause(pollTimers(clock, IDLE_POLL_MS), POLL_MS).pipe(
    expand(() => next$),
    repeat(),
    ignoreElements(),
  );
}

function partsOf(lists: LimitsByList): Part[] {
  const limited = [...lists].filter(([, all]) => all.every(isLimited));
  return [...Map.groupBy(limited, ([list]) => list.split('.')[0]!)].flatMap(([table, own]) => {
    const everyMs = Math.max(POLL_MS, Math.min(PASS_EVERY_MS, ...own.map(([, all]) => widest(all).expireAfterMs ?? Infinity)));
    return Array.from({ length: PARTS }, (_, part) => ({ table, part, everyMs, item: `${table}.${part}` }));
  });
}
