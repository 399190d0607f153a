/** Reads the rows of a running cluster, on either engine. */
import { defer, lastValueFrom, type Observable, retry, throwError, timer } from 'rxjs';
import { type CallContext, type RowKey, TriptychError } from '@app/contracts';
import { type Connection, type JobPorts, pacedPorts } from '@app/migration-control';
import { pacedScan } from '@app/paced-scan';
import { isRowOfList, type NamedList } from '@app/privacy';
import { callContext, servingStore } from './list-options.js';

const RETRIES = 10;
const RETRY_PAUSE_MS = 500;

/** A job on all rows must outlast timeouts, such as those of a cluster that is busy shrinking its files during a drop. */
export function patiently<T>(call: () => Observable<T>): Observable<T> {
  const delay = (error: unknown): Observable<unknown> =>
    error instanceof TriptychError && error.about !== 'request' ? timer(RETRY_PAUSE_MS) : throwError(() => error);
  return defer(call).pipe(retry({ count: RETRIES, delay }));
}

/** Visits the rows of a list or a table, in no particular order. Skips those that the store knows to be empty. */
export async function visitLiveRows(
  engine: Connection['engine'],
  of: NamedList | string,
  ports: JobPorts,
  visit: (key: RowKey) => Promise<void>,
): Promise<void> {
  const { clock, permit, concurrency } = pacedPorts(ports);
  const table = typeof of === 'string' ? of : of.table;
  const context = (): CallContext => {
    ports.signal.throwIfAborted();
    return callContext();
  };
  const retries = { clock, count: RETRIES, pauseMs: RETRY_PAUSE_MS };
  const scan = { engine: servingStore(engine), context, retries, permit, concurrency };
  const visited$ = pacedScan(scan, { table, part: 0, parts: 1, skipsEmpty: true }, ({ row }) => {
    if (typeof of !== 'string' && !isRowOfList({ table, row }, of)) return null;
    return defer(() => {
      ports.signal.throwIfAborted();
      return visit({ table, row });
    });
  });
  await lastValueFrom(visited$, { defaultValue: undefined });
}

/** Visits the rows of the list that have items. */
export const forEachRow = (
  engine: Connection['engine'],
  list: NamedList,
  ports: JobPorts,
  visit: (key: RowKey) => unknown,
): Promise<void> =>
  visitLiveRows(engine, list, ports, async (key) => {
    const page$ = patiently(() => engine.store.list({ ...key, limit: 1, level: 'QUORUM' }, callContext()));
    if ((await lastValueFrom(page$)).items.length > 0) await visit(key);
  });
