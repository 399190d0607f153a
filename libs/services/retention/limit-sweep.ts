/**
 * Trims the lists of owners who make no requests. Every gateway runs the sweep, and they share its parts through a row that records
 * when each part of a table was last begun. That record is not a lock, because trimming a row twice is harmless.
 *
 * Each list divides time into periods of its own length, and is due in a part once a new period has started since the part was last
 * begun. One time for each part therefore serves all lists. The periods of the parts start evenly apart, which spreads a pass out.
 */
import { catchError, concat, concatMap, defer, EMPTY, expand, ignoreElements, map, type Observable, of, repeat } from 'rxjs';
import { pause } from '@app/circuit';
import { type CallContext, type RowKey, serviceContext, SYSTEM_TABLE } from '@app/contracts';
import { type ListStore, readList, type TableScan } from '@app/list-store';
import { pacedScan } from '@app/paced-scan';
import { type Clock, pollTimers, type Random } from '@app/time';
import { AgreedTime } from './agreed-time.js';
import { type LimitsByList, limitsOfRow, listIdOf, maintainRecord } from './limit-record.js';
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

/** The length of the period of each limited list in ms, by the list's id. */
type Periods = ReadonlyMap<string, number>;

interface DuePart {
  readonly table: string;
  readonly part: number;
  /** The ids of the lists that are due in it. */
  readonly lists: ReadonlySet<string>;
}

const PROGRESS: RowKey = { table: SYSTEM_TABLE, row: 'limit-sweep' };
const PARTS = 32;
/** A gateway takes one of this many parts that have waited longest, so that none starves and two gateways rarely take the same. */
const CHOICES = 8;
const POLL_MS = 60_000;
const IDLE_POLL_MS = 120_000;
/** The period of a list, unless it expires its items sooner. */
const PASS_EVERY_MS = 6 * 3_600_000;
/** The share of the time for which a gateway's sweep has a call in flight. */
const SHARE = 0.1;
/** The limits are read again this often, so that the sweep soon follows a limit that was loosened. */
const LIMITS_EVERY_MS = 10_000;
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
  const retries = { clock, count: SCAN_RETRIES, pauseMs: CALL_TIMEOUT_MS };
  const share = { clock, fraction: SHARE };

  const sweepPart = ({ table, part, lists: due }: DuePart): Observable<never> => {
    let hasFailed = false;
    const report = (error: unknown): Observable<never> => {
      if (!hasFailed) ports.onFailure(error);
      hasFailed = true;
      return EMPTY;
    };
    let copy: { readonly lists: LimitsByList; readonly mayDelete: KnownLimits['mayDelete'] } | null = null;
    let readAtMs = -Infinity;
    const currentCopy$ = defer(() => {
      if (copy?.mayDelete() && clock.monotonicMs() - readAtMs < LIMITS_EVERY_MS) return of(copy);
      readAtMs = clock.monotonicMs();
      const mayDelete = recordIsCurrent(clock);
      return lists$.pipe(map((lists) => (copy = { lists, mayDelete })));
    });
    const trimRow = (key: RowKey): Observable<never> =>
      currentCopy$.pipe(
        concatMap(({ lists, mayDelete }) => {
          const all = limitsOfRow(lists, key);
          if (all === undefined) return EMPTY;
          return trim({ store, retention, time, clock }, { all, mayDelete }, key, context()).pipe(
            concatMap(({ failure }) => (failure === undefined ? EMPTY : report(failure))),
            catchError(report),
          );
        }),
      );
    return pacedScan(
      { engine: ports.engine(), context, retries, share },
      { table, part, parts: PARTS, takesTurns: true, skipsEmpty: true },
      ({ row }) => (due.has(listIdOf({ table, row }) ?? '') ? trimRow({ table, row }) : null),
    ).pipe(catchError(report));
  };

  /** Emits once it has swept a part, and completes without a value if none is due. */
  const sweepNext = (periods: Periods, nowMs: number): Observable<null> =>
    readList(store, PROGRESS, context).pipe(
      concatMap((records) => {
        const begun = new Map(records.map(({ item, value }) => [item, Number(Buffer.from(value).toString())]));
        const due = dueParts(periods, begun, nowMs);
        if (due.length === 0) return EMPTY;
        const chosen = due[Math.floor(random.fraction() * Math.min(due.length, CHOICES))]!;
        const operation = { kind: 'add', value: Buffer.from(String(nowMs)) } as const;
        const begun$ = store.write({ ...PROGRESS, item: itemOf(chosen), operation, level: 'QUORUM' }, context());
        return begun$.pipe(concatMap(() => concat(sweepPart(chosen), of(null))));
      }),
    );

  const next$ = lists$.pipe(
    map(periodsOf),
    concatMap((periods) => (periods.size === 0 ? EMPTY : time.now().pipe(concatMap((nowMs) => sweepNext(periods, nowMs))))),
    // The gateway's readiness already reports that the store is unreachable.
    catchError(() => EMPTY),
  );
  return pause(pollTimers(clock, IDLE_POLL_MS), POLL_MS).pipe(
    expand(() => next$),
    repeat(),
    ignoreElements(),
  );
}

function periodsOf(lists: LimitsByList): Periods {
  const limited = [...lists].filter(([, all]) => all.every(isLimited));
  return new Map(
    limited.map(([list, all]) => [list, Math.max(POLL_MS, Math.min(PASS_EVERY_MS, widest(all).expireAfterMs ?? Infinity))]),
  );
}

/** Returns the part's name in the row of the sweep's progress. The sweep of 0.4.0 uses the same names and values. */
const itemOf = ({ table, part }: Omit<DuePart, 'lists'>): string => `${table}.${part}`;

/** Returns the parts in which a list is due, the least recently begun first. */
function dueParts(periods: Periods, begun: ReadonlyMap<string, number>, nowMs: number): DuePart[] {
  const begunMsOf = (part: Omit<DuePart, 'lists'>): number => begun.get(itemOf(part)) || 0;
  const isDue = (table: string, part: number, periodMs: number): boolean => {
    const begunMs = begunMsOf({ table, part });
    const periodAt = (ms: number): number => Math.floor(ms / periodMs - part / PARTS);
    // A wrong clock may have recorded a time in the future.
    return periodAt(nowMs) > periodAt(begunMs) || begunMs - nowMs >= periodMs;
  };
  const partsOf = (table: string, own: readonly (readonly [string, number])[]): DuePart[] =>
    Array.from({ length: PARTS }, (_, part) => {
      const due = own.filter(([, periodMs]) => isDue(table, part, periodMs));
      return { table, part, lists: new Set(due.map(([list]) => list)) };
    });
  const byTable = Map.groupBy(periods, ([list]) => list.split('.')[0]!);
  return [...byTable]
    .flatMap(([table, own]) => partsOf(table, own))
    .filter(({ lists }) => lists.size > 0)
    .sort((a, b) => begunMsOf(a) - begunMsOf(b));
}
