import { from, lastValueFrom } from 'rxjs';
import { exportedLine, type RowFilter } from '@app/backup';
import type { RowKey } from '@app/contracts';
import type { Connection, JobPorts } from '@app/migration-control';
import { isRowOfList, readerWithinLimits, rowsOfUser, subjectOf } from '@app/privacy';
import { concurrently } from '@app/runtime';
import { CommandError } from '@app/terminal';
import { systemClock } from '@app/time';
import { callContext, listNamed, registerAll } from './list-options.js';
import { liveRows, patiently } from './live-rows.js';

/**
 * Prints the selected rows of a running cluster, in the format of a backup's export. Each row is read at quorum, and its lines stay
 * together. The rows are in no particular order, and are not read at the same instant.
 */
export async function exportLive(
  engine: Connection['engine'],
  filter: RowFilter,
  { output, pace, signal }: JobPorts,
): Promise<void> {
  const read = await lastValueFrom(patiently(() => from(readerWithinLimits(engine.store, systemClock, callContext, 'QUORUM'))));
  await concurrently(selectedRows(engine, filter, signal), pace.workers, async (key) => {
    const items = await lastValueFrom(patiently(() => from(read(key))));
    for (const item of items) output.print(exportedLine(key.row, item));
  });
}

async function* selectedRows(
  engine: Connection['engine'],
  { table, list: name, owner }: RowFilter,
  signal: AbortSignal,
): AsyncGenerator<RowKey> {
  const list = name === undefined ? undefined : await listNamed(engine, name, owner?.isGroup);
  if (list && table !== undefined && list.table !== table)
    throw new CommandError(`the list ${name} is in the table ${list.table}, not ${table}`);
  if (owner === undefined) return yield* liveRows(engine, list ?? table!, signal);
  if (owner.isGroup) await registerAll(engine);
  const keys = await lastValueFrom(rowsOfUser(engine.store, subjectOf(owner), callContext));
  yield* keys.filter((key) => (list ? isRowOfList(key, list) : key.table === table));
}
