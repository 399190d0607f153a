/** Scans the rows of a table in token order. */
import type { TableScanRequest } from '@app/list-store';
import { map, type Observable } from 'rxjs';
import type { PartitionCall, Partitions, TokenRange } from './partitions.js';
import type { StampedRow } from './late-writes.js';

const PAGE_ROWS = 500;
const FIRST_TOKEN = -(2n ** 63n);
const TOKENS = 2n ** 64n;
/** Longer than any request can be in flight. */
const SETTLED_AFTER_MS = 10_000;

/**
 * Returns the token range of one part of a table. `after` is exclusive, which is safe because no partition has the minimum token.
 */
export function tokensOf(part: number, parts: number): Pick<TokenRange, 'after' | 'to'> {
  const endOf = (at: number): bigint => FIRST_TOKEN + (TOKENS * BigInt(at)) / BigInt(parts) - 1n;
  return { after: part === 0 ? FIRST_TOKEN : endOf(part), to: endOf(part + 1) };
}

/** @param nowMs wall-clock time, in ms since 1970 */
export function scanTable(
  partitions: Partitions,
  { table, part, parts, after, skipsEmpty }: TableScanRequest,
  call: PartitionCall,
  nowMs: number,
): Observable<{ readonly rows: readonly StampedRow[]; readonly next: string | null }> {
  const range = tokensOf(part, parts);
  return partitions
    .readTable(
      { table, ...range, ...(after !== undefined && { after: BigInt(after) }), limit: PAGE_ROWS, findsEmpty: skipsEmpty },
      call,
    )
    .pipe(
      map((rows) => ({
        rows: rows.map(({ row, stamp, isEmpty }) => ({ row, stamp, isEmpty, version: versionOf(stamp, nowMs) })),
        next: rows.length < PAGE_ROWS ? null : String(rows.at(-1)!.token),
      })),
    );
}

/**
 * Derives a row's version from its head stamp. A delayed request with a lower stamp changes the row but not the head, so the
 * version changes once more when such requests have had time to arrive. late-writes.ts covers hints and repairs.
 */
const versionOf = (stamp: number, nowMs: number): string =>
  stamp / 1_000 > nowMs - SETTLED_AFTER_MS ? `${stamp} new` : String(stamp);
