/**
 * Lets a follower's scan notice late writes. A hint or a repair keeps its original stamp, so it can change a row's items without
 * changing the head, which is all that a scan reads. The version of a recent row therefore also has a digest of its items.
 *
 * Reading every row in every scan would cost too much. So a page reads only the rows whose heads have changed and a few
 * others, and repeats the last digest of the rest. A head hides only a write that is older than itself, so rows with young heads are
 * read most often. A digest is taken before the follower reads the row, so a write between the two changes the next digest.
 */
import { hash } from 'node:crypto';
import { type ScannedRow, type TableScanRequest, withDigest } from '@app/list-store';
import type { Clock } from '@app/time';
import { catchError, defer, EMPTY, from, map, mergeMap, type Observable, tap, toArray } from 'rxjs';
import { readTimeout } from './at-levels.js';
import type { Partitions, StoredItem } from './partitions.js';
import { ANY_LIST_MAX_ITEMS } from './read-page.js';
import { within } from './within.js';

export interface StampedRow extends ScannedRow {
  readonly stamp: number;
  /** See `TableRow`. */
  readonly isEmpty?: true | undefined;
}

/** The last read of a row. */
interface Check {
  /** The version of the head at that time. */
  readonly version: string;
  /** Empty until a read has succeeded. */
  readonly digest: string;
  readonly atMs: number;
  /** The minimum time until the next read, unless the head changes. */
  readonly restMs: number;
}

/** Operators must repair within `gc_grace_seconds`, so a write is not later than its default. */
const LATE_MAX_MS = 10 * 86_400_000;
/** Heads up to this age, including those from a clock that is ahead, are equally urgent. */
const YOUNG_MS = 60_000;
/** The number of unchanged rows that a page reads. */
const RECHECKED_MAX = 20;
/** An unchanged row rests this long for each of its items. */
const REST_PER_ITEM_MS = 5;
/** A row whose read has failed rests this long, so that it cannot use up the time of every scan. */
const FAILED_REST_MS = 60_000;
const READS_AT_ONCE = 2;
/** The checks of a part are dropped once the process has not scanned it for this long. */
const ABANDONED_MS = 3_600_000;

export class LateWrites {
  readonly #parts = new Map<string, { readonly checks: Map<string, Check>; readonly scannedAtMs: number }>();

  constructor(
    private readonly partitions: Partitions,
    private readonly clock: Clock,
  ) {}

  /**
   * Emits the rows of a page that end with `suffix`, with their digests. Never fails: a row that cannot be read by `untilMs` is read
   * in a later scan.
   */
  withDigests(request: TableScanRequest, suffix: string, page: readonly StampedRow[], untilMs: number): Observable<ScannedRow[]> {
    const { partitions, clock } = this;
    const checks = this.#checksOf(request, suffix);
    const rows = page.filter(({ row }) => row.endsWith(suffix));
    const check = ({ row, version, isEmpty }: StampedRow): Observable<unknown> =>
      defer(() => {
        const atMs = clock.monotonicMs();
        const timeoutMs = untilMs - atMs;
        if (isEmpty) checks.set(row, { version, digest: digestOf([]), atMs, restMs: 0 });
        if (isEmpty || timeoutMs <= 0) return EMPTY;
        checks.set(row, { version, digest: checks.get(row)?.digest ?? '', atMs, restMs: FAILED_REST_MS });
        return partitions
          .readRow({ table: request.table, row }, ANY_LIST_MAX_ITEMS, { consistency: 'LOCAL_QUORUM', timeoutMs })
          .pipe(
            within(clock, timeoutMs, readTimeout),
            tap(({ items }) =>
              checks.set(row, { version, digest: digestOf(items), atMs, restMs: items.length * REST_PER_ITEM_MS }),
            ),
            catchError(() => EMPTY),
          );
      });
    return from(this.#toCheck(rows, checks)).pipe(
      mergeMap(check, READS_AT_ONCE),
      toArray(),
      map(() => rows.map(({ row, version }) => ({ row, version: version + (checks.get(row)?.digest ?? '') }))),
    );
  }

  #checksOf({ table, part, parts }: TableScanRequest, suffix: string): Map<string, Check> {
    const [id, nowMs] = [[table, suffix, part, parts].join(' '), this.clock.monotonicMs()];
    const checks = this.#parts.get(id)?.checks ?? new Map<string, Check>();
    this.#parts.set(id, { checks, scannedAtMs: nowMs });
    for (const [other, { scannedAtMs }] of this.#parts) if (nowMs - scannedAtMs > ABANDONED_MS) this.#parts.delete(other);
    return checks;
  }

  /** Also forgets the rows that have become too old. */
  #toCheck(rows: readonly StampedRow[], checks: Map<string, Check>): StampedRow[] {
    const [nowMs, wallMs] = [this.clock.monotonicMs(), this.clock.wallMs()];
    const changed: StampedRow[] = [];
    const rested: { readonly one: StampedRow; readonly urgency: number }[] = [];
    for (const one of rows) {
      const [last, ageMs] = [checks.get(one.row), Math.max(YOUNG_MS, wallMs - one.stamp / 1_000)];
      if (ageMs > LATE_MAX_MS) checks.delete(one.row);
      else if (last?.version !== one.version) changed.push(one);
      else if (nowMs - last.atMs >= last.restMs) rested.push({ one, urgency: (nowMs - last.atMs) / ageMs });
    }
    const rechecked = rested.sort((a, b) => b.urgency - a.urgency).slice(0, RECHECKED_MAX);
    return [...rechecked.map(({ one }) => one), ...changed];
  }
}

/** The items of a read are in name order. */
const digestOf = (items: readonly StoredItem[]): string =>
  hash(
    'sha256',
    JSON.stringify(items.map(withDigest).map((one) => [one.item, one.position, one.writtenAtMs, one.digest])),
    'base64',
  ).slice(0, 12);
