import { map } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import { pause } from '@app/circuit';
import { serviceContext } from '@app/contracts';
import type { TableScan } from '@app/list-store';
import { MemoryListStore } from '@app/list-store/testing';
import { SeededRandom, SimClock } from '@app/time';
import { recordLimits } from './limit-record.js';
import { sweepLimitedLists } from './limit-sweep.js';
import type { ListLimits } from './limits.js';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const table = 'user-sets';
const operation = { kind: 'add', value: new Uint8Array(0) } as const;
const context = () => serviceContext('test', Infinity);

/** Three gateways sweep the lists, each of which has a row for each owner. */
function sweeping(lists: Readonly<Record<string, ListLimits>>, owners: number, engine?: () => TableScan) {
  const clock = new SimClock();
  const store = new MemoryListStore(clock);
  for (const [name, limits] of Object.entries(lists)) {
    recordLimits(store, `${table}.${name}.user`, [limits], context).subscribe();
    for (let owner = 0; owner < owners; owner++)
      store.write({ table, row: `${owner}:${name}`, item: 'tea', operation }, context()).subscribe();
  }
  for (const seed of [1, 2, 3])
    sweepLimitedLists({
      store,
      clock,
      engine: engine ?? (() => store),
      random: new SeededRandom(seed),
      onFailure() {},
    }).subscribe();
  clock.advance(MINUTE_MS / 2);
  return { clock, store };
}

describe('the sweep of limited lists', () => {
  it('visits each list at its own pace', () => {
    const lists = { codes: { expireAfterMs: MINUTE_MS }, cart: { expireAfterMs: 5 * MINUTE_MS }, history: { keepNewest: 9 } };
    const { clock, store } = sweeping(lists, 1);
    clock.advance(MINUTE_MS);
    const list = vi.spyOn(store, 'list');
    // The sweep skips a row once all its items have expired.
    for (let step = 0; step < 30; step++) {
      for (const name of Object.keys(lists))
        store
          .write({ table, row: `0:${name}`, item: `tea-${step % 4}`, operation, writtenAtMs: clock.wallMs() }, context())
          .subscribe();
      clock.advance(MINUTE_MS / 2);
    }
    const visitsOf = (name: string): number => list.mock.calls.filter(([{ row }]) => row === `0:${name}`).length;
    expect(Object.keys(lists).map(visitsOf)).toEqual([15, 3, 0]);
  });

  it('spreads the parts of a pass over its period, so that the gateways do not scan at once', () => {
    const { clock, store } = sweeping({ history: { keepNewest: 9 } }, 0);
    clock.advance(MINUTE_MS);
    const scan = vi.spyOn(store, 'scan');
    const counts = Array.from({ length: 36 }, () => {
      const before = scan.mock.calls.length;
      clock.advance(HOUR_MS / 6);
      return scan.mock.calls.length - before;
    });
    const parts = new Set(scan.mock.calls.map(([{ part }]) => part));
    expect([Math.max(...counts), scan.mock.calls.length, parts.size]).toEqual([1, 32, 32]);
  });

  it('takes the parts that have waited longest, when a pass takes longer than its period', () => {
    const taken: number[] = [];
    const { clock } = sweeping({ codes: { expireAfterMs: MINUTE_MS } }, 0, () => ({
      scan: ({ part }) => {
        taken.push(part);
        return pause(clock, MINUTE_MS).pipe(map(() => ({ rows: [], next: null })));
      },
    }));
    clock.advance(25 * MINUTE_MS);
    expect(new Set(taken).size).toBe(32);
  });

  it('finishes a part in the engine in which it began', () => {
    const foreign: string[] = [];
    let count = 0;
    const { clock, store } = sweeping({ history: { keepNewest: 9 } }, 100, (): TableScan => {
      let hasBegun = false;
      return {
        scan: (request) => {
          if (request.after !== undefined) count++;
          if (request.after !== undefined && !hasBegun) foreign.push(request.after);
          hasBegun = true;
          return store.scan(request);
        },
      };
    });
    clock.advance(MINUTE_MS);
    expect([count > 0, foreign]).toEqual([true, []]);
  });
});
