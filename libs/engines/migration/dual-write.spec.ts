import { type CallContext, type Operation, TriptychError } from '@app/contracts';
import { type ListStore, readList, type UncertainWrite, type WriteReply, type WriteRequest } from '@app/list-store';
import { MemoryListStore } from '@app/list-store/testing';
import { SimClock } from '@app/time';
import { BehaviorSubject, lastValueFrom, of } from 'rxjs';
import { beforeEach, describe, expect, it } from 'vitest';
import { copyRound, partsOf } from './copy-table.js';
import { type MigrationPlan, NOT_MIGRATING } from './migration-plan.js';
import { ShadowCalls } from './shadow-calls.js';
import { markedStore } from './testing/marked-store.js';
import { TwoStores } from './two-stores.js';

const KEY = { table: 'favorites', row: 'ann' };
const ADD: Operation = { kind: 'add', value: Uint8Array.of(1) };
const REMOVE: Operation = { kind: 'remove' };

let clock: SimClock;
let stores: { readonly old: MemoryListStore; readonly new: MemoryListStore };
let plan: BehaviorSubject<MigrationPlan>;
let gateway: TwoStores;
/** @param aheadMs how far the old store's clock is ahead */
function open(aheadMs = 0): void {
  clock = new SimClock();
  stores = { old: new MemoryListStore(clock.at(() => aheadMs)), new: new MemoryListStore(clock) };
  stores.old.delayMs = stores.new.delayMs = 5;
  plan = new BehaviorSubject(NOT_MIGRATING);
  const ports = {
    sides: { old: markedStore(stores.old, 'o'), new: markedStore(stores.new, 'n') },
    plan,
    clock,
    isIn: (share: number) => share === 1,
  };
  gateway = new TwoStores(ports, new ShadowCalls(ports));
}
beforeEach(() => open());

const context = (): CallContext => ({
  deadlineMs: clock.monotonicMs() + 2_000,
  traceId: 't',
  priority: 'write',
  principal: { kind: 'device', name: 'tv' },
});
const change = (to: Partial<MigrationPlan>): void => plan.next({ ...plan.value, ...to });

/** Starts a write. The returned object receives the reply or the error when the write ends. */
function write(
  operation: Operation,
  more: Partial<WriteRequest> = {},
): { readonly reply?: WriteReply; readonly error?: UncertainWrite } {
  let ended: { reply?: WriteReply; error?: UncertainWrite } | undefined;
  gateway
    .write({ ...KEY, item: 'x', operation, ...more }, context())
    .subscribe({ next: (reply) => (ended = { reply }), error: (error: UncertainWrite) => (ended = { error }) });
  clock.runUntil(() => ended !== undefined, 60_000);
  return ended!;
}

async function films(): Promise<(readonly string[])[]> {
  const lists = Promise.all([stores.old, stores.new].map((store: ListStore) => lastValueFrom(readList(store, KEY, context))));
  clock.advance(100);
  return (await lists).map((items) => items.map(({ item }) => item));
}

describe('a write that only one of two stores has, and that is sent again after the other one has begun to serve', () => {
  it.each([
    ['an add', [], ADD, [['x'], ['x']]],
    ['a removal', [ADD], REMOVE, [[], []]],
  ] as const)('takes effect in both: %s', async (_what, before, operation, after) => {
    change({ writesBoth: true });
    for (const earlier of before) write(earlier);
    stores.new.loseNextReply(false);
    const { pending } = write(operation).error!;
    change({ serving: 'new' });
    expect(write(operation, { pending: pending! }).error).toBeUndefined();
    expect(await films()).toEqual(after);
  });

  it('stays undone if it was undone since, wherever it was begun', async () => {
    stores.old.loseNextReply(true);
    const { pending } = write(ADD).error!;
    change({ writesBoth: true });
    write(REMOVE);
    change({ serving: 'new' });
    expect(write(ADD, { pending: pending! }).reply).toMatchObject({ item: null });
    expect(await films()).toEqual([[], []]);
  });

  it('is rejected once only the new store has the writes', () => {
    stores.old.loseNextReply(true);
    const { pending } = write(ADD).error!;
    change({ serving: 'new' });
    expect(write(ADD, { pending: pending! }).error).toMatchObject({ code: 'RETRY_TOKEN_INVALID' });
  });
});

it.each([30_000, 120_000])('a write reaches both stores although their clocks are %d ms apart', async (aheadMs) => {
  open(aheadMs);
  change({ writesBoth: true });
  expect(write(ADD).error).toBeUndefined();
  expect(await films()).toEqual([['x'], ['x']]);
});

it('a repeated write that is late delays the step to double writes, and cannot bring a removed film back', async () => {
  change({ shadowWrites: 1 });
  stores.new.delayMs = 3_000;
  write(ADD);
  stores.new.delayMs = 5;
  change({ writesBoth: true });
  expect(gateway.isSettled).toBe(false);
  clock.runUntil(() => gateway.isSettled, 10_000);
  write(REMOVE);
  const saved = new Map<number, Uint8Array>();
  const checkpoints = {
    load: ({ part }: { part: number }) => saved.get(part) ?? null,
    save: ({ part }: { part: number }, bytes: Uint8Array) => void saved.set(part, bytes),
  };
  const copied = lastValueFrom(
    copyRound(
      { source: stores.old, target: stores.new, context, clock, checkpoints, permit: () => of(null), concurrency: 4 },
      partsOf(['favorites'], 1),
      1,
    ),
  );
  clock.advance(5_000);
  await copied;
  expect(await films()).toEqual([[], []]);
});

it('reports the remedy if the other store lacks the table', () => {
  change({ writesBoth: true });
  const missing = new TriptychError('STORE_TABLE_UNKNOWN', 'create the table');
  stores.new.failNext(missing, missing);
  expect(write(ADD).error).toMatchObject({ code: 'STORE_WRITE_UNCERTAIN', message: expect.stringContaining('create the table') });
});
