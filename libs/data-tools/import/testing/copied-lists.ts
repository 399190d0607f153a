/** Copies a source as `triptych import` does, into an in-memory store and into a simulated cluster. */
import { setImmediate } from 'node:timers/promises';
import type { CallContext, RowKey } from '@app/contracts';
import { type ListStore, readList, type TableScan } from '@app/list-store';
import { MemoryListStore } from '@app/list-store/testing';
import { pacedScan } from '@app/paced-scan';
import { type CopyPorts, copyRound, isComplete, partsOf } from '@app/migration';
import { TestCluster } from '@app/store/testing';
import { SimClock } from '@app/time';
import { from, lastValueFrom, type Observable, of, toArray } from 'rxjs';
import { expect } from 'vitest';
import { clientOf } from '../../../store/store-client/testing/client-of-cluster.js';
import { copyFile } from '../copy-file.js';
import { mergeList } from '../merge-list.js';
import type { LiveSource } from '../sources/live-source.js';
import type { OpenedSource } from '../sources/open-source.js';

export type Lists = Readonly<Record<string, readonly string[]>>;

type Target = CopyPorts['target'] & TableScan;

const PARTS = 4;
/** The initial time of a SimClock. */
export const NOW_MS = new SimClock().wallMs();

/** Returns each list's items, dates and values after the copy, and checks that both stores agree. */
export async function copiedLists(source: OpenedSource['source'], table = 'favorites'): Promise<Lists> {
  const cluster = new TestCluster({ seed: 5 });
  const memory = new MemoryListStore(cluster.clock);
  const inMemory = await copied(source, memory, cluster.clock, table);
  expect(await copied(source, clientOf(cluster).store, cluster.clock, table)).toEqual(inMemory);
  return inMemory;
}

export async function copied(source: OpenedSource['source'], target: Target, clock: SimClock, table: string): Promise<Lists> {
  const context = (): CallContext => ({
    deadlineMs: clock.monotonicMs() + 60_000,
    traceId: 'test',
    priority: 'background',
    principal: { kind: 'service', name: 'test' },
  });
  const ports = {
    target,
    clock,
    context,
    checkpoints: { load: () => null, save: () => {} },
    permit: () => of(null),
    concurrency: 2,
  };
  const copyList = (key: RowKey) => mergeList(ports, key, readList(source as LiveSource, key, context));
  const round$ =
    'listsIn' in source ? copyFile(source, ports) : copyRound({ ...ports, source, copyList }, partsOf([table], PARTS), 2);
  const round = await inVirtualTime(clock, round$);
  expect(round.failedParts).toEqual([]);
  expect(isComplete(round)).toBe(true);
  return await listsIn(target, clock, context, table);
}

async function listsIn(
  store: Pick<ListStore, 'list'> & TableScan,
  clock: SimClock,
  context: () => CallContext,
  table: string,
): Promise<Lists> {
  const lists: Record<string, string[]> = {};
  for (let part = 0; part < PARTS; part++) {
    const rows$ = pacedScan({ engine: store, context }, { table, part, parts: PARTS }, ({ row }) => of(row));
    for (const row of await inVirtualTime(clock, rows$.pipe(toArray()))) {
      const { items } = await inVirtualTime(clock, store.list({ table, row, limit: 500, level: 'QUORUM' }, context()));
      lists[row] = items.map(
        ({ item, writtenAtMs, value }) =>
          `${item} ${new Date(writtenAtMs).toISOString().replace('.000Z', 'Z')} ${Buffer.from(value).toString().slice(1)}`,
      );
    }
  }
  return lists;
}

/** Advances virtual time and also yields to the event loop, because the source may be a real server. */
export async function inVirtualTime<T>(clock: SimClock, work$: Observable<T>): Promise<T> {
  let isOver = false;
  const result = lastValueFrom(from(work$)).finally(() => (isOver = true));
  // Avoid an unhandled rejection. The caller gets the error when it awaits the result.
  result.catch(() => {});
  while (!isOver) {
    clock.advance(1);
    await setImmediate();
  }
  return result;
}
