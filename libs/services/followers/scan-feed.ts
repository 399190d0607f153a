/** A ChangeFeed for a store without journals. It scans the list's table periodically, and keeps each row's version in memory. */
import { defer, forkJoin, map, type Observable, of } from 'rxjs';
import { type CallContext, FOLLOWER_PARTS } from '@app/contracts';
import type { ChangeFeed, FeedPage, FeedRequest, TableScan, TableScanRequest } from '@app/list-store';
import { type ScanPage, scanPage } from '@app/paced-scan';
import type { Clock } from '@app/time';

interface Position {
  /** The versions that the last complete scan found, if there was one. */
  readonly known: ReadonlyMap<string, string> | null;
  readonly found: Map<string, string>;
  /** The next page of the scan in progress. */
  readonly next?: TableScanRequest;
  readonly dueMs: number;
}

export class ScanFeed implements ChangeFeed<Position> {
  static readonly STORE_ID = 'scanned';
  readonly isResumable = false;

  /** @param restMs the time between the end of a part's scan and the start of its next */
  constructor(
    private readonly engine: TableScan,
    private readonly clock: Clock,
    private readonly restMs: number,
  ) {}

  storeId(): string {
    return ScanFeed.STORE_ID;
  }

  read({ table, suffix, parts, mayScan }: FeedRequest<Position>, context: CallContext): Observable<FeedPage<Position>[]> {
    return defer(() => {
      const positions = parts.map(
        ({ position }): Position => position ?? { known: null, found: new Map(), dueMs: this.clock.monotonicMs() },
      );
      const ports = { engine: this.engine, context: () => context };
      const scans = positions.map(({ known, next, dueMs }, at) =>
        dueMs > this.clock.monotonicMs() || (known === null && !mayScan)
          ? of(null)
          : scanPage(
              ports,
              next ?? {
                table,
                part: parts[at]!.part,
                parts: FOLLOWER_PARTS,
                followedSuffix: suffix,
                ...(known === null && { skipsEmpty: true }),
              },
            ),
      );
      return forkJoin(scans).pipe(
        map((replies) =>
          replies.map((reply, at) => ({
            ...this.#pageOf(positions[at]!, reply, suffix),
            startsOver: parts[at]!.position === undefined,
          })),
        ),
      );
    });
  }

  #pageOf(position: Position, reply: ScanPage | null, suffix: string): Omit<FeedPage<Position>, 'startsOver'> {
    if (reply === null) return { changed: [], scanned: [], empty: [], position, more: false };
    const { known, found } = position;
    const { next } = reply;
    const rows = reply.rows.filter(({ row }) => row.endsWith(suffix));
    const skipped = (reply.skipped ?? []).filter(({ row }) => row.endsWith(suffix));
    for (const { row, version } of [...rows, ...skipped]) found.set(row, version);
    const differing = rows.flatMap(({ row, version }) => (known?.get(row) === version ? [] : row));
    const vanished = next === null ? [...(known?.keys() ?? [])].filter((row) => !found.has(row)) : [];
    return {
      changed: known === null ? [] : [...differing, ...vanished],
      scanned: known === null ? differing : [],
      empty: skipped.map(({ row }) => row),
      position:
        next === null ? { known: found, found: new Map(), dueMs: this.clock.monotonicMs() + this.restMs } : { ...position, next },
      more: next !== null,
      currentAtMs: next === null ? position.dueMs : undefined,
    };
  }
}
