/** The ports that every long-running job of `triptych migrate` and `triptych import` needs. */
import { type CallContext, STORED_TABLES, serviceContext } from '@app/contracts';
import type { ListStore, TableScan } from '@app/list-store';
import { type CopyPorts, isCopied, partsOf, type TablePart } from '@app/migration';
import type { Output } from '@app/terminal';
import type { Clock } from '@app/time';
import { map } from 'rxjs';
import { type Pace, permitsOf } from './pace.js';

export interface JobPorts {
  readonly clock: Clock;
  readonly output: Output;
  readonly pace: Pace;
  /** Aborted when the user stops the command. */
  readonly signal: AbortSignal;
}

export type ListSource = CopyPorts['source'];
export type ListTarget = Pick<ListStore, 'list' | 'write' | 'addAll'> & TableScan;

/** A migration divides each table into 64 parts. The names of the checkpoint files depend on this number. */
export const MIGRATED_PARTS: readonly TablePart[] = partsOf(
  STORED_TABLES.map(({ name }) => name),
  64,
);

export const callContext = (clock: Clock, timeoutMs: number = 10_000): CallContext =>
  serviceContext('migrate', clock.monotonicMs() + timeoutMs);

/** Returns the ports that limit the rate and the concurrency of a copy or a check. */
export const pacedPorts = ({
  clock,
  pace,
}: JobPorts): Pick<CopyPorts, 'context' | 'permit' | 'concurrency'> & { clock: Clock } => ({
  clock,
  context: () => callContext(clock),
  permit: permitsOf(pace, clock),
  concurrency: pace.workers,
});

/** Hides the rows that are specific to one store, which must not be copied or compared. */
export const withoutLocalRows = (store: ListSource): ListSource => ({
  list: (request, call) => store.list(request, call),
  scan: (request, call) =>
    store
      .scan(request, call)
      .pipe(map((page) => ({ ...page, rows: page.rows.filter(({ row }) => isCopied({ table: request.table, row })) }))),
});
