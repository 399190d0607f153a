import { describe, expect, it, vi } from 'vitest';
import { serviceContext } from '@app/contracts';
import { MemoryListStore } from '@app/list-store/testing';
import { leaseLimits, limitedLists, publishList } from '@app/privacy';
import { SeededRandom, SimClock } from '@app/time';
import { AgreedTime } from './agreed-time.js';
import { sweepLimitedLists } from './limit-sweep.js';

const HOUR_MS = 3_600_000;
const CART = { table: 'user-sets', name: 'cart', declaredAs: 'cart', isShared: false, schema: null };
const ROWS = ['ann:cart', 'bob:cart', 'ann:wishes', 'ann@cart'];
const context = () => serviceContext('test', Infinity);

/** @param older a declaration by a release that renews nothing */
function cluster(older?: typeof CART) {
  const clock = new SimClock();
  const store = new MemoryListStore(clock);
  const operation = { kind: 'add', value: new Uint8Array(0) } as const;
  for (const row of ROWS) store.write({ table: CART.table, row, item: 'tea', operation }, context()).subscribe();
  if (older) publishList(store, older, context).subscribe();
  clock.advance(older ? 1 : 0);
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
  return { clock, store, lease, rowsAfter };
}

describe('[F41] the sweep', () => {
  it('empties the expired rows of one list, and shares each pass between the gateways', () => {
    const { store, rowsAfter } = cluster();
    const scan = vi.spyOn(store, 'scan');
    expect(rowsAfter(HOUR_MS - 1)).toEqual(ROWS);
    expect(scan).toHaveBeenCalledTimes(32);
    expect(rowsAfter(HOUR_MS / 10)).toEqual(['ann:wishes', 'ann@cart']);
  });

  it('keeps applying the limit of an application that has stopped', () => {
    const { lease, rowsAfter } = cluster();
    lease.unsubscribe();
    expect(rowsAfter(2 * HOUR_MS)).toEqual(['ann:wishes', 'ann@cart']);
  });

  describe.each(['cart', 'basket'])('if other processes declare the list as %s, without limits', (declaredAs) => {
    it('stops applying the limit of a stopped canary', () => {
      const { clock, store, lease, rowsAfter } = cluster();
      clock.advance(60_000);
      leaseLimits(store, { ...CART, declaredAs }, null, clock, context).subscribe();
      // The canary has published last.
      clock.advance(HOUR_MS / 2 - 30_000);
      lease.unsubscribe();
      expect(rowsAfter(2 * HOUR_MS)).toEqual(ROWS);
    });

    it('stops applying it beside an older release too', () => {
      const { clock, lease, rowsAfter } = cluster({ ...CART, declaredAs });
      clock.advance(HOUR_MS / 2);
      lease.unsubscribe();
      expect(rowsAfter(2 * HOUR_MS)).toEqual(ROWS);
    });

    it('takes the older release for gone after a week of renewals without a break', () => {
      const clock = new SimClock();
      const store = new MemoryListStore(clock);
      publishList(store, { ...CART, declaredAs }, context).subscribe();
      const standsAfter = (days: number): boolean => {
        const lease = leaseLimits(store, CART, { keepNewest: 1 }, clock, context).subscribe();
        clock.advance(days * 24 * HOUR_MS);
        lease.unsubscribe();
        clock.advance(8 * 24 * HOUR_MS);
        let stands = false;
        limitedLists(store, new AgreedTime(store.retention, clock), context).subscribe(({ length }) => (stands = length > 0));
        return stands;
      };
      expect([0.1, 0.1, 7.1, 0.1].map(standsAfter)).toEqual([false, false, true, true]);
    });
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
