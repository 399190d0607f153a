/** Reads the rows of a running cluster, on either engine. */
import { concatMap, defer, lastValueFrom, type Observable, retry, throwError, timer } from 'rxjs';
import { type RowKey, TriptychError } from '@app/contracts';
import type { TableScan } from '@app/list-store';
import { type Connection, type JobPorts, pacedPorts } from '@app/migration-control';
import { isRowOfList, type NamedList, scanRows } from '@app/privacy';
import { concurrently } from '@app/runtime';
import { callContext, servingStore } from './list-options.js';

const RETRIES = 10;
const RETRY_PAUSE_MS = 500;

/** A job on all rows must outlast timeouts, such as those of a cluster that is busy shrinking its files during a drop. */
export function patiently<T>(call: () => Observable<T>): Observable<T> {
  const delay = (error: unknown): Observable<unknown> =>
    error instanceof TriptychError && error.about !== 'request' ? timer(RETRY_PAUSE_MS) : throwError(() => error);
  return defer(call).pipe(retry({ count: RETRIES, delay }));
}

/** Yields the rows of a list or a table, including empty ones, in no particular order. */
export async function* liveRows(
  engine: Connection['engine'],
  of: NamedList | string,
  signal: AbortSignal,
): AsyncGenerator<RowKey> {
  // A scan cannot continue in another store, so it stays in this one even after a cutover.
  const store = servingStore(engine);
  const patient: TableScan = { scan: (request) => patiently(() => store.scan(request, callContext())) };
  for await (const key of scanRows(patient, typeof of === 'string' ? of : of.table, callContext)) {
    signal.throwIfAborted();
    if (typeof of === 'string' || isRowOfList(key, of)) yield key;
  }
}

/** Visits the rows of the list that have items. */
export async function forEachRow(
  engine: Connection['engine'],
  list: NamedList,
  ports: JobPorts,
  visit: (key: RowKey) => unknown,
): Promise<void> {
  const { turn, concurrency } = pacedPorts(ports);
  await concurrently(liveRows(engine, list, ports.signal), concurrency, async (key) => {
    const page$ = turn().pipe(
      concatMap(() => patiently(() => engine.store.list({ ...key, limit: 1, level: 'QUORUM' }, callContext()))),
    );
    if ((await lastValueFrom(page$)).items.length > 0) await visit(key);
  });
}
