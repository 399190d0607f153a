import { type Observable, throwError } from 'rxjs';
import { describe, expect, expectTypeOf, it } from 'vitest';
import { z } from 'zod';
import { z as z3 } from 'zod/v3';
import { TriptychError } from '@app/contracts';
import type { ListStore, WriteFailure } from '@app/list-store';
import { FakeServices, type Outcome } from '../../../films/src/testing/fake-services.js';
import { defineList, type ListDeclaration } from './list-declaration.js';
import type { ListEvent } from './list-service.js';
import { storedList } from './stored-list.js';

const hidden = defineList('hidden', { kind: 'set', value: z.object({ reason: z.string() }) });
const notes = defineList('notes', { kind: 'map', value: z.string() });
const user = 'ann';

function world() {
  const fakes = new FakeServices();
  const context = fakes.context(10_000);
  const open = <S>(list: ListDeclaration<S>): S => storedList(list, fakes.store, fakes.clock);
  const run = <T>(call$: Observable<T>): Outcome<T> => fakes.outcome(call$);
  return { fakes, context, open, run };
}

describe('defineList', () => {
  it.each(['', 'Hidden', 'a:b', 'a/b', '1st', 'x'.repeat(41)])('rejects the name %j', (name) => {
    expect(() => defineList(name, { kind: 'set' })).toThrow('must be 1 to 40 characters');
  });

  it.each(['favorites', 'films', 'rows', 'home', 'continue-watching'])('rejects the built-in name %s', (name) => {
    expect(() => defineList(name, { kind: 'set' })).toThrow('is taken by a built-in service or route');
  });

  it.each([z.object({ at: z.date() }), z.bigint(), z.string().transform(Number)])(
    'rejects values that are not JSON (%#)',
    (value) => {
      expect(() => defineList('odd', { kind: 'map', value: value as z.ZodType })).toThrow('their schema must describe JSON');
    },
  );

  it.each([z3.object({ count: z3.number() }), z.object({ count: z3.number() as never }), { '~standard': { vendor: 'valibot' } }])(
    'asks for Zod 4 if the schema is from another library (%#)',
    (value) => {
      expect(() => defineList('odd', { kind: 'map', value: value as z.ZodType })).toThrow(/list odd.*Zod 4/);
    },
  );

  it('rejects a map without values', () => {
    // @ts-expect-error
    expect(() => defineList('notes', { kind: 'map' })).toThrow('a map with a value schema');
  });
});

it('a set keeps its order and the first value of each item', () => {
  const { context, open, run } = world();
  const list = open(hidden);
  for (const item of ['a', 'b', 'c']) run(list.add({ user, item, value: { reason: 'first' } }, context));
  const { entry } = run(list.add({ user, item: 'b', value: { reason: 'second' }, position: 'first' }, context)).value!;
  expectTypeOf(entry.value).toEqualTypeOf<{ reason: string } | null>();
  expect(entry).toMatchObject({ item: 'b', value: { reason: 'first' } });
  run(list.move({ user, item: 'c', position: { before: 'a' } }, context));
  run(list.remove({ user, item: 'a' }, context));
  expect(run(list.page({ user, limit: 5 }, context)).value!.items.map(({ item }) => item)).toEqual(['b', 'c']);
  expect(run(list.lookup({ user, items: ['a', 'b'] }, context)).value!.found).toEqual([null, entry]);
});

it('a map keeps the last value, and streams each change', () => {
  const { fakes, context, open, run } = world();
  const list = open(notes);
  run(list.set({ user, item: 'a', value: 'one' }, context));
  const events: ListEvent<string>[] = [];
  list.watch({ user }, context).subscribe((event) => events.push(event));
  run(list.set({ user, item: 'a', value: 'two' }, context));
  fakes.clock.advance(100);
  run(list.remove({ user, item: 'a' }, context));
  fakes.clock.advance(100);
  expect(events).toMatchObject([
    { kind: 'list', entries: [{ item: 'a', value: 'one' }] },
    { changes: [{ kind: 'added', entry: { item: 'a', value: 'two' } }] },
    { changes: [{ kind: 'removed', item: 'a' }] },
  ]);
});

it('lists and users do not share items', () => {
  const { context, open, run } = world();
  const [seen, liked] = [open(defineList('seen', { kind: 'set' })), open(defineList('liked', { kind: 'set' }))];
  run(seen.add({ user, item: 'a' }, context));
  const pages = [
    seen.page({ user, limit: 5 }, context),
    seen.page({ user: 'bob', limit: 5 }, context),
    liked.page({ user, limit: 5 }, context),
  ];
  expect(pages.map((page$) => run(page$).value!.items)).toMatchObject([[{ item: 'a', value: null }], [], []]);
});

it('rejects invalid ids and values, and stores nothing', () => {
  const { context, open, run } = world();
  const list = open(notes);
  const failureOf = (request: object) => run(list.set({ user, item: 'a', value: '', ...request }, context)).error;
  expect(failureOf({ user: 'ann:x' })).toMatchObject({ code: 'REQUEST_INVALID', message: expect.stringMatching(/^user: /) });
  expect(failureOf({ item: '' })).toMatchObject({ code: 'REQUEST_INVALID', message: expect.stringMatching(/^item: /) });
  expect(failureOf({ value: 7 })).toMatchObject({ code: 'REQUEST_INVALID' });
  expect(failureOf({ value: `${'é'.repeat(511)}x` })).toMatchObject({
    code: 'STORE_VALUE_TOO_LARGE',
    message: 'the value for notes has 1025 bytes as JSON, but the limit is 1024',
  });
  expect(run(list.page({ user, limit: 5 }, context)).value!.items).toEqual([]);
  expect(failureOf({ value: 'é'.repeat(511) })).toBeUndefined();
});

it('rejects a write that it could not read back unchanged', () => {
  const { context, open, run } = world();
  const list = open(defineList('odd', { kind: 'map', value: z.number().overwrite((number) => number + 1) }));
  expect(run(list.set({ user, item: 'a', value: 1 }, context)).error?.message).toContain('must accept its own output');
});

it('still lists an item whose value no longer fits the schema, and keeps that value', () => {
  const { context, open, run } = world();
  run(open(hidden).add({ user, item: 'a', value: { reason: 'seen' } }, context));
  const read = (value: z.ZodType) =>
    run(open(defineList('hidden', { kind: 'set', value })).page({ user, limit: 5 }, context)).value!.items;
  expect(read(z.object({ reason: z.number() }))).toMatchObject([{ item: 'a', value: null }]);
  expect(read(z.object({ reason: z.string(), weight: z.number().default(1) }))).toMatchObject([
    { value: { reason: 'seen', weight: 1 } },
  ]);
});

it('a retried add does not bring back an item that was removed since', () => {
  const { fakes, context, open, run } = world();
  const list = open(hidden);
  const add = { user, item: 'a', value: { reason: 'seen' } };
  fakes.store.loseNextReply(true);
  const { pending } = run(list.add(add, context)).error as WriteFailure;
  run(list.remove({ user, item: 'a' }, context));
  expect(run(list.add({ ...add, pending: pending! }, context)).error).toBeUndefined();
  expect(run(list.page({ user, limit: 5 }, context)).value!.items).toEqual([]);
});

it.each([
  { activeAfterMs: 500, timeoutMs: 2_000, outcome: { value: { items: [] }, tookMs: 600 } },
  { activeAfterMs: Infinity, timeoutMs: 2_000, outcome: { error: { code: 'STORE_TABLE_UNKNOWN' }, tookMs: 1_200 } },
  { activeAfterMs: 500, timeoutMs: 300, outcome: { error: { code: 'STORE_TABLE_UNKNOWN' }, tookMs: 0 } },
])(
  'waits briefly for the table: active after $activeAfterMs ms, timeout $timeoutMs ms',
  ({ activeAfterMs, timeoutMs, outcome }) => {
    const { fakes, run } = world();
    const activeAtMs = fakes.clock.monotonicMs() + activeAfterMs;
    const list: ListStore['list'] = (...call) =>
      fakes.clock.monotonicMs() < activeAtMs
        ? throwError(() => new TriptychError('STORE_TABLE_UNKNOWN', 'not active'))
        : fakes.store.list(...call);
    const service = storedList(notes, { list } as ListStore, fakes.clock);
    expect(run(service.page({ user, limit: 5 }, fakes.context(timeoutMs)))).toMatchObject(outcome);
  },
);

describe('an updatable map', () => {
  const Line = z.object({
    count: z.int().min(1),
    done: z.boolean().default(false),
    note: z.string().optional(),
    by: z.string().nullish(),
  });
  const older = defineList('cart', { kind: 'map', updatable: true, value: Line });
  const newer = defineList('cart', { kind: 'map', updatable: true, value: Line.extend({ unit: z.string().default('piece') }) });
  const rice = { user, item: 'rice' };

  it('keeps the fields that an update omits, or that its schema does not know', () => {
    const { context, open, run } = world();
    run(open(newer).set({ ...rice, value: { count: 1, unit: 'kg', done: true, note: 'brown', by: 'bob' } }, context));
    const { entry } = run(
      open(older).update({ ...rice, fields: { count: 2, note: null, by: null, done: undefined } }, context),
    ).value!;
    expect(entry.value).toEqual({ count: 2, done: true, by: null });
    const loose = open(defineList('cart', { kind: 'map', value: z.looseObject(Line.shape) }));
    const read = run(loose.page({ user, limit: 1 }, context)).value!.items[0]!.value!;
    run(loose.set({ ...rice, value: read }, context));
    expect(run(open(newer).page({ user, limit: 1 }, context)).value!.items[0]!.value).toEqual({ ...entry.value, unit: 'kg' });
  });

  it('stores the defaults of an upsert once, and requires the fields that have none', () => {
    const { context, open, run } = world();
    let serial = 0;
    const value = Line.extend({ serial: z.int().default(() => ++serial), unit: z.string().exactOptional() });
    const cart = open(defineList('cart', { kind: 'map', updatable: true, value }));
    const upsert = (fields: object, upsert = true) => run(cart.update({ ...rice, fields, upsert }, context));
    const created = upsert({ count: 1 }).value!.entry.value;
    expect(created).toEqual({ count: 1, done: false, serial: expect.any(Number) });
    expect(upsert({ count: 2 }).value!.entry.value).toEqual({ ...created, count: 2 });
    expect(String(upsert({ done: true }).error)).toContain('fields.count: an upsert must include this field');
    expect(String(upsert({ count: 1 }, 'false' as never).error)).toContain('upsert: must be true or false');
  });

  it.each([
    [{}, 'at least one field'],
    [null, 'at least one field'],
    [{ count: 0 }, 'the field count of cart is invalid'],
    [{ count: null }, 'the field count of cart is invalid'],
    [{ constructor: 1 }, 'has no field "constructor"'],
    [{ count: 1 }, 'rice is not in the list'],
  ])('rejects the fields %j', (fields, message) => {
    const { context, open, run } = world();
    expect(String(run(open(older).update({ ...rice, fields: fields as {} }, context)).error)).toContain(message);
  });

  it.each([
    [{ value: Line.refine(({ count, done }) => !done || count > 1) }, 'a rule that spans its fields'],
    [{ value: z.union([Line, z.object({})]) }, 'must be a z.object'],
    [{ value: Line, kind: 'set' }, 'must be a map'],
  ])('rejects a declaration whose fields cannot be merged (%#)', (options, message) => {
    expect(() => defineList('cart', { kind: 'map', updatable: true, ...options } as never)).toThrow(message);
  });
});
