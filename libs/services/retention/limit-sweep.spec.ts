import { describe, expect, it, vi } from 'vitest';
import { serviceContext } from '@app/contracts';
import { MemoryListStore } from '@app/list-store/testing';
import { leaseLimits, limitedLists, publishList } from '@app/privacy';
import { SeededRandom, SimClock } from '@app/time';
import { sweepLimitedLists } from './limit-sweep.js';

const HOUR_MS = 3_600_000;
const CART = { table: 'user-sets', name: 'cart', declaredAs: 'cart', isShared: false, schema: null };
const ROWS = ['ann:cart', 'bob:cart', 'ann:wishes', 'ann@cart'];
const context = () => serviceContext('test', Infinity);

function cluster() {
  const clock = new SimClock();
  const store = new MemoryListStore(clock);
  const operation = { kind: 'add', value: new Uint8Array(0) } as const;
  for (const row of ROWS) store.write({ table: CART.table, row, item: 'tea', operation }, context()).subscribe();
  const lease = leaseLimits(store, CART, { expireAfterMs: HOUR_MS }, clock, context).subscribe();
  for (const seed of [1, 2, 3])
    sweepLimitedLists({
      store,
      clock,
      engine: () => store,
      lists: (time) => limitedLists(store, time, context),
      random: new SeededRandom(seed),
      onFailure() {},
    }).subscribe();
  const rowsAfter = (ms: number): string[] => {
    clock.advance(ms);
    const left: string[] = [];
    for (const row of ROWS)
      store.list({ table: CART.table, row, limit: 1 }, context()).subscribe(({ total }) => total && left.push(row));
    return left;
  };
  return { store, lease, rowsAfter };
}

describe('[F41] the sweep', () => {
  it('empties the expired rows of one list, and shares each pass between the gateways', () => {
    const { store, rowsAfter } = cluster();
    const scan = vi.spyOn(store, 'scan');
    expect(rowsAfter(HOUR_MS - 1)).toEqual(ROWS);
    expect(scan).toHaveBeenCalledTimes(32);
    expect(rowsAfter(HOUR_MS / 10)).toEqual(['ann:wishes', 'ann@cart']);
  });

  it('stops applying a limit that no process declares any longer', () => {
    const { lease, rowsAfter } = cluster();
    lease.unsubscribe();
    expect(rowsAfter(2 * HOUR_MS)).toEqual(ROWS);
  });

  it.each([undefined, { keepNewest: 0 }, { expireAfterMs: '1' }, { expireAfterMs: null }])(
    'stops at once after a declaration with the limits %j',
    (limits) => {
      const { store, lease, rowsAfter } = cluster();
      rowsAfter(HOUR_MS - 1);
      lease.unsubscribe();
      publishList(store, CART, context, limits && { ...limits, renewedAtMs: store.clock.wallMs() }).subscribe();
      expect(rowsAfter(HOUR_MS)).toEqual(ROWS);
    },
  );
});
