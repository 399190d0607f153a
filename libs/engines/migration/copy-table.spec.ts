import { type CallContext, type ConsistencyLevel, TriptychError } from '@app/contracts';
import { MemoryListStore } from '@app/list-store/testing';
import { SimClock } from '@app/time';
import { defer, firstValueFrom, lastValueFrom, of, throwError, toArray } from 'rxjs';
import { beforeEach, describe, expect, it } from 'vitest';
import { checkPart, type CheckPorts, type ComparedList, ComparedRows } from './check-part.js';
import type { CopyPorts, TablePart } from './copy-part.js';
import { copyRound, type CopyRound, isComplete, partsOf } from './copy-table.js';
import { repairLists } from './repair-lists.js';

const USERS = Array.from({ length: 40 }, (_, user) => `user-${user}`);
const parts = partsOf(['favorites', 'bookmarks'], 4);
const level: ConsistencyLevel = 'QUORUM';
const unavailable = new TriptychError('STORE_QUORUM_UNAVAILABLE', 'no quorum');

let clock: SimClock;
let source: MemoryListStore;
let target: MemoryListStore;
let saved: Map<string, Uint8Array>;
let turns: number;
let ports: CopyPorts & { clock: SimClock; target: MemoryListStore };
beforeEach(async () => {
  clock = new SimClock();
  clock.advance(1_000_000);
  [source, target] = [new MemoryListStore(clock), new MemoryListStore(clock)];
  saved = new Map();
  turns = 0;
  const nameOf = ({ table, part }: TablePart): string => `${table} ${part}`;
  ports = {
    source,
    target,
    clock,
    context: () =>
      ({
        deadlineMs: Infinity,
        traceId: 't',
        priority: 'background',
        principal: { kind: 'service', name: 'test' },
      }) satisfies CallContext,
    checkpoints: { load: (part) => saved.get(nameOf(part)) ?? null, save: (part, bytes) => void saved.set(nameOf(part), bytes) },
    permit: () => defer(() => of(++turns)),
    concurrency: 3,
  };
  for (const row of USERS) await add(source, 'favorites', row, 'alien', 'brazil');
  await add(source, 'bookmarks', 'user-1', 'alien');
});

async function add(store: MemoryListStore, table: string, row: string, ...items: string[]): Promise<void> {
  for (const item of items)
    await firstValueFrom(
      store.write({ table, row, item, operation: { kind: 'add', value: Buffer.from(item) }, level }, ports.context()),
    );
}
const remove = (store: MemoryListStore, row: string, item: string) =>
  firstValueFrom(store.write({ table: 'favorites', row, item, operation: { kind: 'remove' }, level }, ports.context()));
const listOf = async (store: MemoryListStore, row: string) =>
  (await firstValueFrom(store.list({ table: 'favorites', row, limit: 10 }, ports.context()))).items.map(({ item }) => item);
const round = (): Promise<CopyRound> => lastValueFrom(copyRound(ports, parts, 2));

async function check(): Promise<{ lists: number; different: readonly ComparedList[] }> {
  // Each store divides its rows into parts differently.
  const divided: CheckPorts['target'] = {
    list: (request, call) => target.list(request, call),
    scan: (request) => target.scan({ ...request, part: (request.part + 1) % request.parts }),
  };
  const compared = new ComparedRows();
  const all = await after20Seconds(
    Promise.all(parts.map((part) => lastValueFrom(checkPart({ ...ports, target: divided }, part, compared)))),
  );
  return { lists: all.reduce((sum, { lists }) => sum + lists, 0), different: all.flatMap(({ different }) => different) };
}

async function after20Seconds<T>(result: Promise<T>): Promise<T> {
  for (let turn = 0; turn < 200; turn++) {
    await Promise.resolve();
    clock.advance(100);
  }
  return result;
}

describe('copying tables', () => {
  it('copies everything once, and then only what has changed', async () => {
    const first = await round();
    expect(first).toMatchObject({
      lists: 41,
      changed: 41,
      copied: 41,
      items: 81,
      left: 0,
      partsDone: 8,
      parts: 8,
      beganMs: 1_000_000,
    });
    expect(turns).toBe(41);
    expect(isComplete(first)).toBe(true);
    expect(await round()).toMatchObject({ lists: 41, changed: 0 });
    await remove(source, 'user-3', 'alien');
    await add(source, 'favorites', 'new-user', 'contact');
    expect(await round()).toMatchObject({ lists: 42, changed: 2, copied: 2, items: 2 });
    expect([await listOf(target, 'user-3'), await listOf(target, 'new-user')]).toEqual([['brazil'], ['contact']]);
  });

  it('tells how far it is, list by list', async () => {
    const seen = await lastValueFrom(copyRound(ports, parts, 2).pipe(toArray()));
    expect([...new Set(seen.map(({ partsDone }) => partsDone))]).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8]);
    expect(new Set(seen.map(({ copied }) => copied)).size).toBe(1 + 41);
    expect(isComplete(seen[3]!)).toBe(false);
  });

  it('tries lists and parts again that failed', async () => {
    target.failNext(unavailable, unavailable);
    const first = await round();
    expect(first).toMatchObject({ changed: 41, left: 2 });
    expect(isComplete(first)).toBe(false);
    source.failNext(unavailable);
    const second = await round();
    expect(second.failedParts).toMatchObject([{ error: unavailable }]);
    expect(isComplete(second)).toBe(false);
    expect(isComplete(await round())).toBe(true);
    expect((await check()).different).toEqual([]);
  });
});

describe('checking a copy', () => {
  it('finds every difference, also lists that only the copy has', async () => {
    await round();
    expect(await check()).toEqual({ lists: 41, different: [] });
    await remove(target, 'user-3', 'alien');
    await add(target, 'favorites', 'user-4', 'extra');
    await add(target, 'favorites', 'nobody', 'ghost');
    const { different } = await check();
    expect(
      Object.fromEntries(different.map(({ key, difference }) => [key.row, [difference!.missing, difference!.extra]])),
    ).toEqual({ nobody: [[], ['ghost']], 'user-3': [['alien'], []], 'user-4': [[], ['extra']] });
  });

  it('asks a busy store again, and says which lists it could not compare', async () => {
    await round();
    target.failNext(...Array.from({ length: 30 }, () => unavailable));
    expect(await check()).toEqual({ lists: 41, different: [] });
    const list = (request: Parameters<MemoryListStore['list']>[0], call: CallContext) =>
      request.row === 'user-3' ? throwError(() => unavailable) : source.list(request, call);
    ports = { ...ports, source: { list, scan: (request) => source.scan(request) } };
    expect((await check()).different).toEqual([{ key: { table: 'favorites', row: 'user-3' }, difference: null }]);
  });

  it('waits once for all lists that differ, however many there are', async () => {
    const begunMs = clock.monotonicMs();
    const checked = lastValueFrom(checkPart(ports, { table: 'favorites', part: 0, parts: 1 }, new ComparedRows()));
    let foundMs = Infinity;
    void checked.then(() => (foundMs = clock.monotonicMs()));
    for (let turn = 0; turn < 100 && foundMs === Infinity; turn++) {
      await new Promise((resolve) => setImmediate(resolve));
      clock.advance(100);
    }
    expect((await checked).different).toHaveLength(40);
    expect(foundMs - begunMs).toBeLessThan(3_000);
  });

  it('is followed by repairing, which asks a busy store again and counts what it could not repair', async () => {
    const keys = USERS.map((row) => ({ table: 'favorites', row }));
    target.failNext(...Array.from({ length: 10 }, () => unavailable));
    expect(await after20Seconds(lastValueFrom(repairLists(ports, keys)))).toBe(0);
    expect((await check()).different).toMatchObject([{ key: { table: 'bookmarks', row: 'user-1' } }]);
    source.failNext(...Array.from({ length: 1_000 }, () => unavailable));
    expect(await after20Seconds(lastValueFrom(repairLists(ports, keys.slice(0, 3))))).toBe(3);
  });
});
