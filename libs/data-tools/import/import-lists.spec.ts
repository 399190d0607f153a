/** Imports a Cassandra table that devices continue to use, in virtual time. */
import { setImmediate } from 'node:timers/promises';
import { type CallContext, TriptychError } from '@app/contracts';
import { MemoryListStore } from '@app/list-store/testing';
import { eraseUser } from '@app/privacy';
import { aFilm, catalogWrites } from '@app/films/testing';
import { plainOutput, streamOutput } from '@app/terminal';
import { type Clock, SeededRandom, SimClock } from '@app/time';
import { defer, firstValueFrom, throwError } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { importLists } from './import-lists.js';
import { TableOfMembers } from './testing/table-of-members.js';

const MEMBERS = [1, 2, 3, 4];
const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

let clock: SimClock;
let table: TableOfMembers;
let target: MemoryListStore;
let said: string[];
let ending: AbortController;
let running: Promise<number>;
beforeEach(() => {
  clock = new SimClock();
  table = new TableOfMembers();
  target = new MemoryListStore(clock);
  said = [];
  ending = new AbortController();
  for (const member of MEMBERS) add(member, 'alien');
});
afterEach(async () => {
  ending.abort();
  await running;
});

const add = (member: number, film: string): void =>
  void table.lists.set(member, new Map([...(table.lists.get(member) ?? []), [film, new Date(clock.wallMs())]]));
const context = (): CallContext => ({
  deadlineMs: clock.monotonicMs() + 10_000,
  traceId: 't',
  priority: 'background',
  principal: { kind: 'service', name: 'test' },
});
const films = async (member: number): Promise<string[]> =>
  (await firstValueFrom(target.list({ table: 'favorites', row: String(member), limit: 100 }, context()))).items.map(
    ({ item }) => item,
  );

function begin(
  follows: boolean,
  { host = 'db', perSecond = Infinity, shown = clock as Clock, output = plainOutput((line) => said.push(line)) } = {},
): void {
  const pace = { listsPerSecond: perSecond, workers: 2 };
  const ports = { target, clock: shown, openCql: async () => table, pace, signal: ending.signal, output };
  running = importLists(`cassandra://${host}/shop/favorites`, { follow: follows }, ports).then(
    ({ isComplete }) => (isComplete ? 0 : 1),
    (error: unknown) => {
      if (error !== ending.signal.reason) throw error;
      return 1;
    },
  );
}

/** Advances virtual time. Yields to the event loop at each step, because the table responds with promises. */
async function pass(durationMs: number, stepMs = 50): Promise<void> {
  for (const endMs = clock.monotonicMs() + durationMs; clock.monotonicMs() < endMs;) {
    await setImmediate();
    clock.advance(stepMs);
  }
}

it('reports what it imported', async () => {
  add(1, 'heat');
  begin(false);
  await pass(5_000);
  expect(await running).toBe(0);
  expect(said.at(-1)).toBe('4 lists found, 4 imported, 5 items added');
});

it('shows progress with each list', async () => {
  for (let member = 5; member <= 400; member++) add(member, 'alien');
  const shown: string[] = [];
  const stream = { write: (text: string) => shown.push(text) };
  begin(false, { perSecond: 2, output: streamOutput(stream, stream, clock) });
  await pass(11_000);
  expect(shown.filter((line) => line.startsWith('copying'))).toEqual([
    expect.stringMatching(/^copying lists: 2% 1[01]\/400 lists, .* 1[01] imported/),
    expect.stringMatching(/^copying lists: 5% 2[01]\/400 lists, .* 2[01] imported/),
  ]);
});

it('keeps what users have written in the cluster, even if it follows the source', async () => {
  clock.advance(HOUR_MS);
  for (const item of ['alien', 'heat']) {
    const operation = { kind: 'add', value: Buffer.from('own') } as const;
    await firstValueFrom(target.write({ table: 'favorites', row: '1', item, operation }, context()));
  }
  const list$ = defer(() => target.list({ table: 'favorites', row: '1', limit: 10 }, context()));
  const { items } = await firstValueFrom(list$);
  begin(false);
  await pass(5_000);
  expect((await firstValueFrom(list$)).items).toEqual(items);
  begin(true);
  await pass(2_000);
  expect((await firstValueFrom(list$)).items).toEqual(items);
  table.lists.get(1)!.delete('alien');
  await pass(10_000);
  expect((await firstValueFrom(list$)).items).toEqual(items);
});

describe('an import that follows its source', () => {
  const remove = (member: number, item: string) =>
    firstValueFrom(target.write({ table: 'favorites', row: String(member), item, operation: { kind: 'remove' } }, context()));
  async function stop(): Promise<void> {
    ending.abort();
    await running;
    ending = new AbortController();
  }

  it('counts its removals, also of what left the source while it was stopped', async () => {
    for (const film of ['heat', 'ran']) add(1, film);
    begin(true);
    await pass(10_000);
    table.lists.get(1)!.delete('heat');
    await pass(10_000);
    expect(said).toContain('4 lists found, 1 imported, 0 items added, 1 removed');
    await stop();
    table.lists.get(1)!.delete('ran');
    begin(true);
    await pass(10_000);
    expect(await films(1)).toEqual(['alien']);
  });

  it('does not remove what came from another source', async () => {
    const first = table;
    table = new TableOfMembers();
    add(1, 'heat');
    begin(false, { host: 'older' });
    await pass(5_000);
    table = first;
    for (let run = 0; run < 2; run++) {
      await stop();
      begin(true);
      await pass(10_000);
    }
    expect((await films(1)).sort()).toEqual(['alien', 'heat']);
  });

  it('does not bring back what a user has removed, and stops at that when it is started again', async () => {
    begin(true);
    await pass(10_000);
    await remove(1, 'alien');
    add(1, 'heat');
    await pass(10_000);
    expect(await films(1)).toEqual(['heat']);
    await stop();
    begin(true);
    await pass(10_000);
    expect([await running, await films(1)]).toEqual([1, ['heat']]);
    expect(said.at(-1)).toMatch(/^withheld 1 item .* --force$/);
  });

  it('notices an erasure, and copies only later items of that user', async () => {
    begin(true);
    await pass(10_000);
    const beforeErasure = new Date(clock.wallMs());
    await firstValueFrom(eraseUser({ store: target, clock, random: new SeededRandom(1) }, '1', context));
    await pass(1_000);
    table.lists.get(1)!.set('ran', beforeErasure);
    add(1, 'heat');
    await pass(10_000);
    expect(await films(1)).toEqual(['heat']);
    expect(said).toContain('4 lists found, 1 imported, 1 item added, 2 skipped as undated or older than an erasure');
  });
});

describe('lists that devices continue to use', () => {
  it('get the films that are added during a copy of hours', async () => {
    begin(false, { perSecond: 1 / 3_600 });
    await pass(HOUR_MS, MINUTE_MS);
    for (const member of MEMBERS) add(member, 'heat');
    await pass(4 * HOUR_MS, MINUTE_MS);
    expect(await running, said.join('\n')).toBe(0);
    expect(await Promise.all(MEMBERS.map(films))).toContainEqual(['alien', 'heat']);
  });

  it('are left alone if the command is ended while it opens their source', async () => {
    begin(false);
    ending.abort();
    await pass(10_000);
    expect(await running).toBe(1);
    expect(await Promise.all(MEMBERS.map(films))).toEqual(MEMBERS.map(() => []));
  });

  it('are named if the store rejects them, with the cause', async () => {
    target = new MemoryListStore(clock, { maxItems: 1 });
    add(2, 'heat');
    begin(false);
    await pass(60_000);
    expect(await running).toBe(1);
    expect(said.at(-1)).toBe('could not copy the favorites of 2: a list holds at most 1 items');
  });

  it('are all copied although the store is unavailable at first, and again in every round', async () => {
    for (let member = 5; member <= 8; member++) add(member, 'alien');
    const unavailable = new TriptychError('STORE_QUORUM_UNAVAILABLE', 'cut off');
    target.failNext(unavailable);
    const addAll = target.addAll.bind(target);
    let lastMs = -Infinity;
    target.addAll = (request, call) => {
      if (clock.monotonicMs() < lastMs + 1_000) return throwError(() => unavailable);
      lastMs = clock.monotonicMs();
      return addAll(request, call);
    };
    begin(false);
    await pass(60_000);
    expect([await running, await films(8)]).toEqual([0, ['alien']]);
    expect(said.filter((line) => line.endsWith('the copy is incomplete'))).toHaveLength(7);
  });

  it.each([
    ['with 1 before they were all copied once', 0.001, 1],
    ['with 0 after that', Infinity, 0],
  ])('are followed until a signal, which ends the command %s', async (_, perSecond, code) => {
    begin(true, { perSecond });
    await pass(10_000);
    ending.abort();
    expect(await running).toBe(code);
  });

  it('are followed for hours', async () => {
    begin(true);
    await pass(10_000);
    expect(await films(1)).toEqual(['alien']);
    await pass(3 * HOUR_MS, MINUTE_MS);
    add(1, 'heat');
    await pass(30_000);
    expect(await films(1), said.join('\n')).toEqual(['alien', 'heat']);
  });

  it('get the genres of films that are new in the catalog', async () => {
    begin(true);
    await pass(10_000);
    add(1, 'heat');
    await pass(10_000);
    for (const request of catalogWrites([aFilm('heat', { genre: 'Action' })]))
      await firstValueFrom(target.write(request, context()));
    await pass(2 * MINUTE_MS);
    const { items } = await firstValueFrom(target.list({ table: 'favorites', row: '1', limit: 10 }, context()));
    expect(items.map(({ value }) => Buffer.from(value).toString().slice(1))).toEqual([
      '{"zone":null,"device":null}',
      '{"zone":null,"device":null,"genre":"action"}',
    ]);
  });

  it('are in the new store once two more rounds have ended, whatever the clocks show', async () => {
    begin(true, { perSecond: 1, shown: clock.at(() => HOUR_MS) });
    const rounds = (): string[] => said.filter((line) => line.startsWith('copied: '));
    await pass(20_000);
    expect(rounds().slice(0, 2)).toEqual(['copied: everything up to 3 s ago', 'copied: everything up to 0 s ago']);
    for (let turn = 0; turn < 20; turn++) {
      await pass(700);
      add(4, `film-${turn}`);
      const before = rounds().length;
      while (rounds().length < before + 2) await pass(50);
      expect(await films(4)).toContain(`film-${turn}`);
    }
  });

  it('are removed with their last film', async () => {
    begin(true);
    await pass(10_000);
    table.lists.delete(1);
    table.lists.delete(2);
    await pass(10_000);
    expect(await Promise.all(MEMBERS.map(films))).toEqual([[], [], ['alien'], ['alien']]);
  });

  it.each([
    ['all', 0],
    ['most', 1],
  ])('are kept while %s of them are gone from the source, and followed when they are back', async (_, left) => {
    begin(true);
    await pass(10_000);
    const lost = [...table.lists].slice(left);
    for (const [member] of lost) table.lists.delete(member);
    await pass(HOUR_MS, MINUTE_MS);
    expect(await Promise.all(MEMBERS.map(films))).toEqual(MEMBERS.map(() => ['alien']));
    expect(said.at(-1)).toMatch(new RegExp(`^copying is paused: only ${left} of 4 lists remain in the table "favorites"`));
    for (const [member, list] of lost) table.lists.set(member, list);
    add(1, 'heat');
    await pass(20_000);
    expect(await films(1)).toEqual(['alien', 'heat']);
  });

  it('are kept if they disappeared while they were being read', async () => {
    begin(true);
    await pass(10_000);
    for (const member of MEMBERS) add(member, 'heat');
    const execute = table.execute.bind(table);
    let reads = 0;
    table.execute = async (statement, options) => {
      if (statement.query.includes('"movie_id"') && ++reads === 6) table.lists.clear();
      return execute(statement, options);
    };
    await pass(HOUR_MS, MINUTE_MS);
    expect(table.lists.size).toBe(0);
    for (const member of MEMBERS) expect(await films(member)).toContain('alien');
  });
});
