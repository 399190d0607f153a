import { defer, finalize, type Observable, of, throwError } from 'rxjs';
import { expect, expectTypeOf, it, vi } from 'vitest';
import { z } from 'zod';
import { type CallContext, serviceContext, TriptychError } from '@app/contracts';
import { MemoryListStore } from '@app/list-store/testing';
import { SimClock } from '@app/time';
import type { Client } from '../declaration/service-declaration.js';
import { checkHostedRights } from '../remote/hosted-rights.js';
import { defineList } from './list-declaration.js';
import { storedList } from './stored-list.js';

const DEADLINE_MS = 2_000;
const WISHES = defineList('wishes', { kind: 'set', indexed: true });
const readers = (count: number): string[] => Array.from({ length: count }, (_, at) => `reader-${1_000 + at}`);

function shop(declaration = WISHES) {
  const clock = new SimClock();
  const store = new MemoryListStore(clock);
  const list = storedList(declaration, store, clock);
  const context = (): CallContext => serviceContext('shop', clock.monotonicMs() + DEADLINE_MS, 'read');
  function settled<T>(reply$: Observable<T>): T {
    const outcome: { value?: T; error?: unknown } = {};
    reply$.subscribe({ next: (value) => (outcome.value = value), error: (error: unknown) => (outcome.error = error) });
    if (store.delayMs > 0) clock.advance(DEADLINE_MS);
    if ('error' in outcome) throw outcome.error;
    return outcome.value!;
  }
  const add = (item: string, ...users: string[]): void => users.forEach((user) => settled(list.add({ user, item }, context())));
  const page = (limit: number, after?: string | null, item = 'emma') =>
    settled(list.owners({ item, limit, after: after ?? undefined }, context()));
  return { clock, store, list, context, settled, add, page };
}

const failure = (code: string) => expect.objectContaining({ code });

it('pages through the owners of an item', () => {
  const { add, page } = shop();
  add('emma', ...readers(250));
  add('dune', 'bob');
  const first = page(240);
  expect(first.owners).toEqual(readers(240));
  expect(page(240, first.next)).toEqual({ owners: readers(250).slice(240), next: null });
  expect(page(1, null, 'kim')).toEqual({ owners: [], next: null });
});

it('returns the groups of a shared list, under its stored name', () => {
  const { add, page, store, settled, context, clock } = shop(
    defineList('shelves', { kind: 'set', shared: true, storedAs: 'shelf', indexed: true }),
  );
  add('emma', 'smith');
  settled(storedList(defineList('shelf', { kind: 'set' }), store, clock).add({ user: 'ann', item: 'emma' }, context()));
  expect(page(10).owners).toEqual(['smith']);
});

it('skips a candidate that a quorum does not confirm, and fills the page', () => {
  const { add, page, store } = shop();
  add('emma', 'bob', 'cat', 'dan');
  vi.spyOn(store.ownerIndex, 'candidates').mockReturnValueOnce(of({ rows: ['ann:wishes', 'bob:wishes'], next: 'm.bob:wishes' }));
  const get = vi.spyOn(store, 'get');
  expect(page(2).owners).toEqual(['bob', 'cat']);
  expect(get).toHaveBeenCalledTimes(3);
  for (const [request, { priority }] of get.mock.calls)
    expect([request.level, request.fallback, request.seen, priority]).toEqual(['QUORUM', undefined, undefined, 'background']);
});

it('skips an item that has expired or is beyond the limit, although the row still holds it', () => {
  const { add, page, clock } = shop(defineList('recent', { kind: 'set', indexed: true, keepNewest: 1, expireAfterMs: 60_000 }));
  add('emma', 'expired');
  clock.advance(3_600_000);
  add('emma', 'kept', 'overtaken');
  add('dune', 'overtaken');
  expect(page(10).owners).toEqual(['kept']);
});

it('fails the page if a candidate cannot be confirmed, without naming the candidate', () => {
  const { add, page, store } = shop();
  add('emma', 'ann', 'bob');
  const damaged = new TriptychError('STORE_ROW_DAMAGED', 'ann:wishes is damaged', { row: 'ann:wishes', alive: 1 });
  vi.spyOn(store, 'get').mockReturnValueOnce(throwError(() => damaged));
  expect(() => page(10)).toThrow(
    expect.objectContaining({ code: 'STORE_ROW_DAMAGED', message: expect.not.stringContaining('ann'), details: { alive: 1 } }),
  );
  expect(page(10).owners).toEqual(['ann', 'bob']);
});

it('confirms a few candidates at a time, and shortens a page rather than miss the deadline', () => {
  const { add, page, store } = shop();
  add('emma', ...readers(500));
  store.delayMs = 30;
  const get = store.get.bind(store);
  let [running, most] = [0, 0];
  store.get = (...call) => defer(() => ((most = Math.max(most, ++running)), get(...call))).pipe(finalize(() => running--));
  const found: string[] = [];
  let next: string | null = null;
  do {
    const reply = page(500, next);
    expect(reply.owners.length).toBeLessThan(500);
    found.push(...reply.owners);
    ({ next } = reply);
  } while (next !== null);
  expect(found).toEqual(readers(500));
  expect(most).toBeLessThanOrEqual(5);
});

it('ends a page after a fixed number of queries, however many rows of other lists the index passes', () => {
  const { add, page, store } = shop();
  add('emma', 'ann');
  const candidates = vi.spyOn(store.ownerIndex, 'candidates');
  for (let round = 0; round < 30; round++) candidates.mockReturnValueOnce(of({ rows: [], next: 'm.' }));
  const first = page(10);
  expect([first.owners, candidates.mock.calls.length]).toEqual([[], 20]);
  expect(page(10, first.next)).toEqual({ owners: ['ann'], next: null });
});

it('accepts a cursor in another process, but only unchanged and for the same list and item', () => {
  const { add, page, store, clock, settled, context } = shop();
  add('emma', 'ann', 'bob');
  const after = page(1).next!;
  const elsewhere = (declaration: typeof WISHES) =>
    settled(storedList(declaration, store, clock).owners({ item: 'emma', limit: 1, after }, context()));
  expect(elsewhere(WISHES).owners).toEqual(['bob']);
  expect(() => elsewhere(defineList('other', { kind: 'set', indexed: true }))).toThrow(failure('CURSOR_INVALID'));
  expect(() => page(1, after, 'dune')).toThrow(failure('CURSOR_INVALID'));
  for (const changed of ['', 'x', after.slice(0, -2), `${after}A`, {} as string])
    expect(() => page(1, changed)).toThrow(failure('CURSOR_INVALID'));
});

it('rejects a malformed item or limit', () => {
  const { page, list, settled, context } = shop();
  for (const limit of [0, 501, 1.5, NaN, undefined as never]) expect(() => page(limit)).toThrow(failure('REQUEST_INVALID'));
  expect(() => page(1, null, 'a b')).toThrow(failure('REQUEST_INVALID'));
  expect(() => settled(list.estimateOwners({ item: '' }, context()))).toThrow(failure('REQUEST_INVALID'));
});

it('extrapolates an estimate from the part of the table that was counted', () => {
  const { list, store, settled, context } = shop();
  const estimate = () => settled(list.estimateOwners({ item: 'emma' }, context()));
  vi.spyOn(store.ownerIndex, 'estimate').mockReturnValueOnce(of({ count: 30, coverage: 0.25 }));
  expect([estimate(), estimate()]).toEqual([{ count: 120 }, { count: 0 }]);
});

it("a host denies a device's context, and an application that may not read the list", () => {
  const { list, settled, context } = shop();
  const device: CallContext = { ...context(), principal: { kind: 'device', name: 'ann' } };
  for (const method of ['owners', 'estimateOwners'] as const) {
    expect(() => settled<unknown>(list[method]({ item: 'emma', limit: 1 }, device))).toThrow(failure('ACCESS_DENIED'));
    checkHostedRights({ read: ['wishes'], write: [] }, `wishes.${method}`, WISHES);
    expect(() => checkHostedRights({ read: ['cart'], write: [] }, `wishes.${method}`, WISHES)).toThrow(failure('ACCESS_DENIED'));
  }
});

it('only an indexed list has the methods', () => {
  const value = z.object({ price: z.int() });
  const plain = defineList('plain', { kind: 'set' });
  const unindexed = defineList('unindexed', { kind: 'map', value, indexed: false });
  const cart = defineList('cart', { kind: 'map', value, updatable: true, indexed: true });
  expectTypeOf<Client<typeof plain>>().not.toHaveProperty('owners');
  expectTypeOf<Client<typeof unindexed>>().not.toHaveProperty('estimateOwners');
  expectTypeOf<Client<typeof cart>>().toHaveProperty('owners');
  expectTypeOf<Client<typeof cart>>().toHaveProperty('update');
  const { store, clock } = shop();
  expect([plain, unindexed, cart].map((list) => 'owners' in storedList<object>(list, store, clock))).toEqual([
    false,
    false,
    true,
  ]);
});
