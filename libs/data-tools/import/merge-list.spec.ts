/** Imports into lists that their owners use, on every engine, in virtual time. */
import { mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { CassandraListStore, MemoryPartitions } from '@app/cassandra-store/testing';
import { STORED_TABLES, serviceContext } from '@app/contracts';
import { type ListStore, readList } from '@app/list-store';
import { MemoryListStore } from '@app/list-store/testing';
import { withLastWrites } from '@app/migration';
import { declaredRow, eraseUser, storedValue } from '@app/privacy';
import { fixedLimits, limitedStore, listIdOf, type ListLimits, recordLimits } from '@app/retention';
import { storedJson } from '@app/services';
import { clientOf } from '@app/store-client/testing';
import { testCluster } from '@app/store/testing';
import { plainOutput } from '@app/terminal';
import { SeededRandom, SimClock } from '@app/time';
import { concatMap, from, type Observable } from 'rxjs';
import { afterAll, describe, expect, it } from 'vitest';
import { SlowPartitions } from '../../engines/cassandra-store/testing/slow-partitions.js';
import { slowStore } from '../../engines/migration/testing/slow-store.js';
import { importLists } from './import-lists.js';
import type { SourceOptions } from './sources/open-source.js';
import { inVirtualTime } from './testing/copied-lists.js';

const DAY_MS = 86_400_000;
const MONTH = { expireAfterMs: 30 * DAY_MS };
const tables = STORED_TABLES.map((table) => ({ ...table, addedLater: false, activatedByUse: false }));
const directory = mkdtempSync(path.join(tmpdir(), 'triptych-merge-'));
afterAll(() => rmSync(directory, { recursive: true }));

type Engine = () => { readonly store: ListStore; readonly clock: SimClock };
const ENGINES: Record<string, Engine> = {
  'the in-memory store': (clock = new SimClock()) => ({
    clock,
    store: slowStore(new MemoryListStore(clock), clock, new SeededRandom(1)),
  }),
  'the built-in engine': () => clientOf(testCluster({ tablesOf: () => tables })),
  Cassandra: (clock = new SimClock(), random = new SeededRandom(1)) => ({
    clock,
    store: new CassandraListStore({
      partitions: new SlowPartitions(new MemoryPartitions(), clock, random),
      clock,
      random,
      tables,
    }),
  }),
};

async function open(engine: Engine, table: string, limits: ListLimits) {
  const { store, clock } = engine();
  const context = () => serviceContext('test', clock.monotonicMs() + 10_000);
  const run = <T>(work$: Observable<T>): Promise<T> => inVirtualTime(clock, work$);
  const list = { table, name: 'cart', declaredAs: 'cart', isShared: false, schema: { type: 'string' } };
  await run(recordLimits(store, listIdOf(declaredRow(list, 'any'))!, [limits], context));
  const limited = limitedStore(store, fixedLimits(limits), clock);
  const said: string[] = [];
  const beganMs = clock.wallMs();
  const dateOf = (age?: string): string => (age && age !== '-' ? new Date(beganMs - Number(age) * DAY_MS).toJSON() : '');
  return {
    store,
    clock,
    run,
    said,
    /** The owner's own write. */
    add: (item: string, owner = 'ann') =>
      limited.write({ ...declaredRow(list, owner), item, operation: { kind: 'add', value: storedJson('"own"') } }, context()),
    remove: (item: string) => run(limited.write({ ...declaredRow(list, 'ann'), item, operation: { kind: 'remove' } }, context())),
    erase: (subject: string) => run(eraseUser({ store, clock, random: new SeededRandom(2) }, subject, context)),
    /** Each row is `owner item age [value] [age of the last view]`, with the ages in days, or `-` for no date. */
    load: (rows: readonly string[], options: SourceOptions = {}, target = store) => {
      const file = path.join(directory, 'cart.csv');
      const lines = rows
        .map((row) => row.split(' '))
        .map(([owner, item, age, value = 'file', viewed]) => [owner, item, dateOf(age), value, dateOf(viewed)]);
      writeFileSync(file, ['user,item,date,value,last_viewed_at', ...lines].join('\n') + '\n');
      utimesSync(file, new Date(), new Date(clock.wallMs()));
      const output = plainOutput((line) => said.push(line));
      const ports = { target, clock, output, pace: { workers: 2 }, signal: new AbortController().signal };
      return run(from(importLists(file, { order: 'rows', ...options, declared: { list, columns: {} } }, ports)));
    },
    /** Returns `item age value` for each stored item, even beyond the limits. */
    stored: async (owner = 'ann') =>
      (await run(readList(withLastWrites(store), declaredRow(list, owner), context))).map(
        ({ item, writtenAtMs, value }) => `${item} ${Math.round((beganMs - writtenAtMs) / DAY_MS)} ${String(storedValue(value))}`,
      ),
  };
}

describe.each(Object.keys(ENGINES).flatMap((name) => ['user-sets', 'user-maps'].map((table) => [table, name])))(
  'an import into %s on %s',
  (table, name) => {
    const engine = ENGINES[name]!;

    it('leaves an item that was written after its date in the file', async () => {
      const { run, add, load, stored, said } = await open(engine, table, MONTH);
      for (const item of ['tea', 'jam']) await run(add(item));
      const summary = await load(['ann tea 60', 'ann rye 3', 'ann jam 2']);
      expect(await stored()).toEqual(['tea 0 own', 'rye 3 file', 'jam 0 own']);
      expect(summary).toMatchObject({ isComplete: true, copiedItems: 1, outdatedItems: 2, discardedItems: 0 });
      expect(said.at(-1)).toBe('1 list found, 1 imported, 1 item added, 2 skipped because the list has a later write');
    });

    it('replaces an item in place if the file is as new or newer', async () => {
      const { load, stored } = await open(engine, table, MONTH);
      await load(['ann tea 9', 'ann jam 9', 'ann rye 9']);
      // A move is no write of the item.
      await load(['ann jam 9', 'ann tea 9', 'ann rye 9'], { force: true });
      await load(['ann jam 9 corrected', 'ann tea 4 later', 'ann rye 9']);
      expect(await stored()).toEqual(['jam 9 corrected', 'tea 4 later', 'rye 9 file']);
    });

    it.each([
      ['a new item', []],
      ['an item that the file replaces', ['tea 25']],
    ])('does not outdate a concurrent write of %s', async (_, before) => {
      const { store, clock, add, load, stored } = await open(engine, table, MONTH);
      const owners = Array.from({ length: 80 }, (_, at) => `owner-${at}`);
      if (before.length > 0) await load(owners.map((owner) => `${owner} ${before[0]}`));
      // Each owner writes at a different time after the import has first touched the list.
      const waiting = new Map(owners.map((owner, at) => [`${owner}:cart`, { owner, delayMs: (at / 13) ** 2 }]));
      let written = 0;
      const race = ({ row }: { readonly row: string }): void => {
        const { owner, delayMs } = waiting.get(row) ?? {};
        if (waiting.delete(row)) clock.after(delayMs!, () => add('tea', owner).subscribe(() => written++));
      };
      const target: ListStore = {
        ...withLastWrites(store, () => false),
        list: (request, call) => (race(request), store.list(request, call)),
        addAll: (request, call) => (race(request), store.addAll(request, call)),
      };
      const rows = owners.map((owner) => `${owner} tea 20`);
      expect(await load(rows, {}, target)).toMatchObject({ isComplete: true });
      clock.advance(1_000);
      expect(written).toBe(owners.length);
      // In a set, a write keeps the value that it finds.
      for (const owner of owners)
        expect((await stored(owner)).join()).toMatch(table === 'user-maps' ? /^tea 0 own$/ : /^tea 0 \w+$/);
    });

    it('withholds what a user has removed since an earlier import, also from a later dump, unless it is forced', async () => {
      const { load, remove, stored, said } = await open(engine, table, MONTH);
      const rows = ['ann tea 9', 'ann jam 8'];
      await load(rows);
      expect(await load(rows)).toMatchObject({ isComplete: true, copiedItems: 0 });
      await remove('jam');
      expect(await load([...rows, 'ann rye 7', 'bob jam 9'])).toMatchObject({ isComplete: false, withheldItems: 1 });
      expect(said.at(-1)).toMatch(/^withheld 1 item .* --force$/);
      expect([await stored(), await stored('bob')]).toEqual([['tea 9 file', 'rye 7 file'], ['jam 9 file']]);
      await remove('tea');
      expect(await load(rows)).toMatchObject({ isComplete: false, withheldItems: 2, copiedItems: 0 });
      expect(await load(rows, { force: true })).toMatchObject({ isComplete: true, copiedItems: 2 });
    });

    it('adds the older items of an unrelated file, and does not reorder a list when it is repeated', async () => {
      const { load, stored } = await open(engine, table, MONTH);
      await load(['ann tea 3', 'ann jam 2']);
      expect(await load(['ann rye 9'])).toMatchObject({ isComplete: true });
      expect(await load(['ann jam 2', 'ann tea 3'])).toMatchObject({ isComplete: false, withheldItems: 1 });
      expect(await stored()).toEqual(['tea 3 file', 'jam 2 file', 'rye 9 file']);
    });

    it("does not take a file's modification time for the date of a write", async () => {
      const { clock, run, add, load, stored } = await open(engine, table, MONTH);
      await run(add('tea'));
      clock.advance(1_000);
      expect(await load(['ann tea -'])).toMatchObject({ isComplete: false, withheldItems: 1 });
      expect(await stored()).toEqual(['tea 0 own']);
    });

    it.each(['ann', 'ann/cart', `ann/${table}.cart`])(
      'skips what is undated or older than the erasure of %s',
      async (subject) => {
        const { clock, load, erase, stored, said } = await open(engine, table, MONTH);
        for (const erased of [subject, 'bob/notes', '@bob']) await erase(erased);
        clock.advance(0.02 * DAY_MS);
        const rows = ['ann tea 3', 'ann jam -', 'ann rye -0.01', 'bob tea 3'];
        const options = { undated: new Date(clock.wallMs()).toISOString(), force: true };
        expect(await load(rows, { ...options, dryRun: true })).toMatchObject({ erasedItems: 2, copiedItems: 0 });
        expect(await load(rows, options)).toMatchObject({ isComplete: true, erasedItems: 2, copiedItems: 2 });
        expect(said.at(-1)).toBe('2 lists found, 2 imported, 2 items added, 2 skipped as undated or older than an erasure');
        expect([await stored(), await stored('bob')]).toEqual([['rye 0 file'], ['tea 3 file']]);
      },
    );

    it('counts the items beyond the limits, in a dry run too, and does not write them', async () => {
      const { load, stored, said } = await open(engine, table, { ...MONTH, keepNewest: 2 });
      const rows = ['ann a 40', 'ann b 3', 'ann c 4', 'ann d 2', 'bob a 31'];
      expect(await load(rows, { dryRun: true })).toMatchObject({ isComplete: true, lists: 2, copiedItems: 0, discardedItems: 3 });
      expect(said.at(-2)).toBe("dry run: 2 lists found, 3 discarded by the list's limits");
      expect(await stored()).toEqual([]);
      expect(await load(rows)).toMatchObject({ isComplete: true, copiedLists: 1, copiedItems: 2, discardedItems: 3 });
      expect(said.at(-1)).toBe("2 lists found, 1 imported, 2 items added, 3 discarded by the list's limits");
      expect([await stored(), await stored('bob')]).toEqual([['b 3 file', 'd 2 file'], []]);
    });

    it("does not push the owner's items out of a list with keepNewest", async () => {
      const { clock, run, add, load, stored } = await open(engine, table, { keepNewest: 3 });
      for (const item of ['tea', 'jam']) await run(add(item));
      clock.advance(20_000);
      const later = (seconds: number): number => -seconds / 86_400;
      const summary = await load([`ann a ${later(11)}`, `ann b ${later(13)}`, `ann c ${later(12)}`]);
      expect((await stored()).map((one) => one.split(' ')[0])).toEqual(['tea', 'jam', 'b']);
      expect(summary).toMatchObject({ copiedItems: 1, discardedItems: 2 });
    });
  },
);

it('ends although the store replaces dates that are ahead of its clock', async () => {
  const clock = new SimClock();
  const behind: Engine = () => ({ clock, store: new MemoryListStore(clock.at(() => -DAY_MS)) });
  const { load, stored } = await open(behind, 'user-sets', MONTH);
  expect(await load(['ann tea 0'])).toMatchObject({ isComplete: true, copiedItems: 1 });
  expect(await stored()).toEqual(['tea 1 file']);
});

it('dates the items of a set with limits by their last refresh', async () => {
  const { load, stored } = await open(ENGINES['the in-memory store']!, 'user-sets', MONTH);
  await load(['ann tea 45 file 1', 'ann jam 20']);
  expect(await stored()).toEqual(['tea 1 file', 'jam 20 file']);
});

it('ends although a follower trims each list after every write', async () => {
  const limits = { keepNewest: 200 };
  const { store, clock, load, stored } = await open(ENGINES['the in-memory store']!, 'user-sets', limits);
  const follower = limitedStore(store, fixedLimits(limits), clock);
  const target: ListStore = {
    ...withLastWrites(store, () => false),
    addAll: (request, call) =>
      store
        .addAll(request, call)
        .pipe(concatMap((reply) => follower.list({ ...request, limit: 1 }, call).pipe(concatMap(() => [reply])))),
  };
  const rows = Array.from({ length: 600 }, (_, at) => `ann item-${at} ${600 - at}`);
  expect(await load(rows, {}, target)).toMatchObject({ isComplete: true, copiedItems: 200, discardedItems: 400 });
  expect((await stored())[0]).toBe('item-400 200 file');
});
