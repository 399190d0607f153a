/** Finds the rows of a table by their tokens, as Cassandra stores them. */
import type { TableScanReply, TableScanRequest } from '@app/list-store';
import { map, type Observable } from 'rxjs';
import type { CellCall, Cells, TokenRange } from './cells.js';

const PAGE_ROWS = 500;
const FIRST_TOKEN = -(2n ** 63n);
const TOKENS = 2n ** 64n;
/** Longer than a write can be under way, ms. */
const SETTLED_AFTER_MS = 10_000;

/** The tokens of a part of a table, `after` exclusive. No partition has the first token. */
export function tokensOf(part: number, parts: number): Pick<TokenRange, 'after' | 'to'> {
  const endOf = (at: number): bigint => FIRST_TOKEN + (TOKENS * BigInt(at)) / BigInt(parts) - 1n;
  return { after: part === 0 ? FIRST_TOKEN : endOf(part), to: endOf(part + 1) };
}

/** @param nowMs wall time */
export function scanTable(
  cells: Cells,
  { table, part, parts, after }: TableScanRequest,
  call: CellCall,
  nowMs: number,
): Observable<TableScanReply> {
  const range = tokensOf(part, parts);
  return cells
    .readTable({ table, ...range, ...(after !== undefined && { after: BigInt(after) }), limit: PAGE_ROWS }, call)
    .pipe(
      map((rows) => ({
        rows: rows.map(({ row, stamp }) => ({ row, version: versionOf(stamp, nowMs) })),
        next: rows.length < PAGE_ROWS ? null : String(rows.at(-1)!.token),
      })),
    );
}

/** A write that was overtaken by a later one leaves the head as it is. So a row counts as changed once more when no such write can be left. */
const versionOf = (stamp: number, nowMs: number): string =>
  stamp / 1_000 > nowMs - SETTLED_AFTER_MS ? `${stamp} new` : String(stamp);
