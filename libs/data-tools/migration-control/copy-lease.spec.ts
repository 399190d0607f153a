import { TriptychError } from '@app/contracts';
import { MemoryListStore } from '@app/list-store/testing';
import { type MigrationPlan, NOT_MIGRATING, readReports } from '@app/migration';
import { SimClock } from '@app/time';
import { firstValueFrom } from 'rxjs';
import { beforeEach, expect, it } from 'vitest';
import { acquireCopyLease, type CopyLease, isCopying } from './copy-lease.js';

const context = {
  deadlineMs: Infinity,
  traceId: 't',
  priority: 'background',
  principal: { kind: 'service', name: 't' },
} as const;

let clock: SimClock;
let store: MemoryListStore;
let plan: MigrationPlan;
let lease: CopyLease;
let refused: string[];
beforeEach(async () => {
  [clock, plan, refused] = [new SimClock(), NOT_MIGRATING, []];
  store = new MemoryListStore(clock);
  lease = await acquireCopyLease(store, () => plan, clock);
});

const write = () =>
  firstValueFrom(
    lease
      .guard(store, ({ message }) => refused.push(message))
      .write({ table: 'favorites', row: 'ann', item: 'x', operation: { kind: 'remove' } }, context),
  ).then(
    () => 'written',
    () => 'refused',
  );
const reports = () => readReports({ engine: 'triptych', store }, context);

/** Advances virtual time until the promise settles, and lets pending promises run between steps. */
async function until<T>(promise: Promise<T>): Promise<T> {
  let isOver = false;
  void promise.finally(() => (isOver = true));
  while (!isOver) {
    clock.advance(100);
    await new Promise((resolve) => setImmediate(resolve));
  }
  return promise;
}

it('a copy is seen by others, and writes, for as long as it continues', async () => {
  clock.advance(60_000);
  expect(await write()).toBe('written');
  expect(await until(isCopying(reports, clock))).toBe(true);
  await lease.release();
  expect(await isCopying(reports, clock)).toBe(false);
});

it('a copy writes nothing more once the other store serves', async () => {
  plan = { ...plan, serving: 'new' };
  expect([await write(), refused]).toEqual(['refused', [expect.stringContaining('served by the other store')]]);
});

it('a copy that others may have taken for dead writes nothing more, although it reports again', async () => {
  store.failNext(
    ...Array.from({ length: 4 }, () => new TriptychError('STORE_QUORUM_UNAVAILABLE', 'cut off', { needed: 2, alive: 1 })),
  );
  clock.advance(9_000);
  expect(await write()).toBe('refused');
  clock.advance(20_000);
  expect([await write(), refused[1]]).toEqual(['refused', expect.stringContaining('start it again')]);
});
