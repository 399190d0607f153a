import { setImmediate } from 'node:timers/promises';
import { SYSTEM_TABLE, TriptychError, type CallContext, type Item, type Operation } from '@app/contracts';
import { MemoryListStore } from '@app/list-store/testing';
import { plainOutput } from '@app/terminal';
import { SimClock } from '@app/time';
import { concatMap, firstValueFrom, from, map, of } from 'rxjs';
import { beforeEach, expect, it } from 'vitest';
import { ListChanges } from './list-changes.js';
import { putBack, type RowToFill, wholeRow } from './put-back.js';

const key = { table: 'favorites', row: 'ann' };
const context: CallContext = {
  deadlineMs: Infinity,
  traceId: 't',
  priority: 'write',
  principal: { kind: 'service', name: 'test' },
};
const itemsOf = (...names: string[]): Item[] =>
  names.map((item, i) => ({ item, position: String(i), value: Buffer.from(item), writtenAtMs: 1 }));

let store: MemoryListStore;
beforeEach(() => {
  store = new MemoryListStore(new SimClock());
});

const write = (item: string, operation: Operation) => firstValueFrom(store.write({ ...key, item, operation }, context));
const add = (item: string) => write(item, { kind: 'add', value: Buffer.from('now') });
const list = async () =>
  (await firstValueFrom(store.list({ ...key, limit: 100 }, context))).items.map(
    ({ item, value }) => `${item}=${Buffer.from(value).toString()}`,
  );

/** Returns the number of items that `putBack` added. */
async function added(to: Parameters<typeof putBack>[0], row: RowToFill): Promise<number> {
  let count = 0;
  await putBack(to, row, { isDryRun: false, onChange: () => count++, warn: () => {} });
  return count;
}

it('adds what is missing at its former place, with its value and date, and leaves everything else as it is', async () => {
  for (const item of ['brazil', 'new', 'dune']) await add(item);
  const row = {
    key,
    items: itemsOf('alien', 'brazil', 'contact', 'dune', 'fargo'),
    wanted: new Set(['alien', 'brazil', 'contact', 'fargo']),
  };
  expect(await added(store, row)).toBe(3);
  expect(await list()).toEqual(['alien=alien', 'brazil=now', 'contact=contact', 'new=now', 'dune=now', 'fargo=fargo']);
  expect((await firstValueFrom(store.get({ ...key, items: ['alien'] }, context))).items[0]!.writtenAtMs).toBe(1);
  expect(await added(store, row)).toBe(0);
});

it('skips what is not wanted, and fills an empty list', async () => {
  expect(await added(store, { key, items: itemsOf('alien', 'brazil', 'contact'), wanted: new Set(['alien', 'contact']) })).toBe(
    2,
  );
  expect(await list()).toEqual(['alien=alien', 'contact=contact']);
});

it('adds an item last if its neighbour is removed in the meantime', async () => {
  await add('alien');
  await add('dune');
  const removedAfterwards: Pick<MemoryListStore, 'list' | 'write'> = {
    list: (request, call) =>
      store.list(request, call).pipe(concatMap((reply) => from(write('alien', { kind: 'remove' })).pipe(map(() => reply)))),
    write: (request, call) => store.write(request, call),
  };
  expect(await added(removedAfterwards, { key, items: itemsOf('alien', 'brazil'), wanted: new Set(['alien', 'brazil']) })).toBe(
    1,
  );
  expect(await list()).toEqual(['dune=now', 'brazil=brazil']);
});

it('restores a list that had passed the item limit, but makes no list longer than that', async () => {
  store = new MemoryListStore(new SimClock(), { maxItems: 1 });
  const row = (...names: string[]): RowToFill => wholeRow({ items: () => itemsOf(...names) }, key);
  expect(await added(store, row('alien', 'brazil'))).toBe(2);
  await expect(added(store, row('contact', 'dune', 'fargo'))).rejects.toMatchObject({ code: 'LIST_FULL' });
  expect(await list()).toEqual(['contact=contact', 'alien=alien', 'brazil=brazil']);
});

it('restores the record of an erasure although its row has filled up since', async () => {
  store = new MemoryListStore(new SimClock(), { maxItems: 1 });
  const records = { table: SYSTEM_TABLE, row: 'erasures.7' };
  for (const user of ['ann', 'bob']) expect(await added(store, wholeRow({ items: () => itemsOf(user) }, records))).toBe(1);
});

it('finds in a dry run that a list would be full', async () => {
  const present = itemsOf(...Array.from({ length: 9_999 }, (_, at) => `film-${at}`));
  const nearlyFull = { list: () => of({ items: present, more: false }) } as unknown as MemoryListStore;
  const printed: string[] = [];
  const changes = new ListChanges(
    true,
    plainOutput((line) => printed.push(line)),
  );
  const rows = function* (): Generator<RowToFill> {
    yield wholeRow({ items: () => itemsOf('alien', 'brazil') }, key);
  };
  await changes.apply(rows(), (row, options) => putBack(nearlyFull, row, options));
  expect([changes.fullLists, ...printed]).toEqual([
    1,
    'favorites of ann: would put back alien',
    'favorites of ann: would not restore all items: a list holds at most 10000 items',
  ]);
});

it('continues with all other lists if some have no room, and names those', async () => {
  const codes = new Map<string, 'LIST_FULL' | 'POSITION_EXHAUSTED' | 'STORE_FAILED'>([
    ['user-1', 'LIST_FULL'],
    ['user-30', 'POSITION_EXHAUSTED'],
  ]);
  const users = Array.from({ length: 60 }, (_, i) => `user-${i}`);
  const rows = function* (): Generator<RowToFill> {
    for (const row of users) yield { key: { table: 'favorites', row }, items: itemsOf('alien'), wanted: new Set(['alien']) };
  };
  const printed: string[] = [];
  const fill = async () => {
    const changes = new ListChanges(
      false,
      plainOutput((line) => printed.push(line)),
    );
    await changes.apply(rows(), async (row, { onChange }) => {
      const code = codes.get(row.key.row);
      if (code !== undefined) throw new TriptychError(code, 'no room');
      for (const item of ['alien', 'brazil']) onChange({ key: row.key, item, kind: 'put back' });
    });
    return changes;
  };
  expect(await fill()).toMatchObject({ summary: '116 items put back, in 58 lists', fullLists: 2 });
  expect(printed).toEqual(['user-1', 'user-30'].map((user) => `favorites of ${user}: could not restore all items: no room`));
  codes.set('user-2', 'STORE_FAILED');
  await expect(fill()).rejects.toThrow('no room');
});

it('gives up on a table that is still inactive after 5 seconds', async () => {
  const clock = new SimClock();
  const changes = new ListChanges(
    false,
    plainOutput(() => {}),
    clock,
  );
  const rows = function* () {
    yield { key };
  };
  let failure: unknown;
  changes
    .apply(rows(), () => Promise.reject(new TriptychError('STORE_TABLE_UNKNOWN', 'not active')))
    .catch((error: unknown) => (failure = error));
  for (await setImmediate(); failure === undefined && clock.monotonicMs() < 10_000; await setImmediate()) clock.advance(250);
  expect([failure, clock.monotonicMs()]).toMatchObject([{ code: 'STORE_TABLE_UNKNOWN' }, 5_000]);
});
