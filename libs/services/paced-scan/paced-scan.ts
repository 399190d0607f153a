/**
 * Pages through a table for a sweep, a copy, an export or a follower. A page is read only once the work on the previous page has
 * ended, so a scan holds one page in memory, and never loads the store faster than its caller works.
 */
import {
  BehaviorSubject,
  concat,
  concatMap,
  defer,
  from,
  ignoreElements,
  last,
  map,
  mergeMap,
  type Observable,
  of,
  retry,
  takeWhile,
  tap,
  throwError,
} from 'rxjs';
import { pause } from '@app/circuit';
import { type CallContext, TriptychError } from '@app/contracts';
import type { ScannedRow, TableScan, TableScanReply, TableScanRequest } from '@app/list-store';
import type { Clock } from '@app/time';

interface ScanPorts {
  /** A position is valid in one engine only, so a scan stays in this one even after a cutover. */
  readonly engine: TableScan;
  /** Called for each attempt to read a page. */
  readonly context: () => CallContext;
  /** How often a page is read again after a failure of the store. Default: never. */
  readonly retries?: { readonly clock: Clock; readonly count: number; readonly pauseMs: number };
  /** The number of rows that are worked on at once. Default: 1. */
  readonly concurrency?: number;
  /** Emits once the work on another row may begin. Default: at once. */
  readonly permit?: () => Observable<unknown>;
  /** Rests after each page and each row, so that the work takes about `fraction` of the time. Default: no rests. */
  readonly share?: { readonly clock: Clock; readonly fraction: number };
}

export interface ScanPage extends Omit<TableScanReply, 'next'> {
  /** The request for the following page, or null at the end of the part. */
  readonly next: TableScanRequest | null;
}

const REST_MIN_MS = 10;
/** A step that took longer has mostly waited, for a timeout or for its zone's turn. */
const REST_MAX_MS = 1_000;

/**
 * Emits what the work on the rows emits, and completes at the end of the part. Fails like `TableScan.scan`, or if the work fails.
 * Unsubscribing ends the scan.
 * @param workOn called once for each row, when its page arrives. Returns null to skip the row, which costs no permit and no rest.
 */
export function pacedScan<Result>(
  ports: ScanPorts,
  first: TableScanRequest,
  workOn: (row: ScannedRow) => Observable<Result> | null,
): Observable<Result> {
  const { concurrency = 1, permit = () => of(null), share } = ports;
  const workOnPage = ({ rows }: ScanPage): Observable<Result> =>
    from(rows.map((row) => workOn(row)).filter((work$) => work$ !== null)).pipe(
      mergeMap((work$) => permit().pipe(concatMap(() => withRest(work$, share))), concurrency),
    );
  return defer(() => {
    const requests$ = new BehaviorSubject<TableScanRequest | null>(first);
    const scan = (request: TableScanRequest): Observable<Result> =>
      withRest(scanPage(ports, request), share).pipe(
        last(),
        concatMap((page) => workOnPage(page).pipe(tap({ complete: () => requests$.next(page.next) }))),
      );
    return requests$.pipe(
      takeWhile((request) => request !== null),
      concatMap(scan),
    );
  });
}

/** Emits one page, for a caller that is itself asked for one page at a time. Fails like `TableScan.scan`. */
export function scanPage({ engine, context, retries }: ScanPorts, request: TableScanRequest): Observable<ScanPage> {
  const page$ = defer(() => engine.scan(request, context())).pipe(
    map(({ next, ...page }) => ({ ...page, next: next === null ? null : { ...request, after: next } })),
  );
  if (retries === undefined) return page$;
  const delay = (error: unknown): Observable<unknown> =>
    error instanceof TriptychError && error.about !== 'request' ? pause(retries.clock, retries.pauseMs) : throwError(() => error);
  return page$.pipe(retry({ count: retries.count, delay }));
}

/** The rest grows with the time that the step took, so a scan slows down by itself on a cold disk or a busy node. */
function withRest<T>(step$: Observable<T>, share: ScanPorts['share']): Observable<T> {
  if (share === undefined) return step$;
  const { clock, fraction } = share;
  return defer(() => {
    const begunMs = clock.monotonicMs();
    const rest$ = defer(() => {
      const restMs = ((clock.monotonicMs() - begunMs) * (1 - fraction)) / fraction;
      return pause(clock, Math.min(Math.max(restMs, REST_MIN_MS), REST_MAX_MS));
    });
    return concat(step$, rest$.pipe(ignoreElements()));
  });
}
