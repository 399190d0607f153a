import { expect, it, vi } from 'vitest';
import { progressRow, serviceContext } from '@app/contracts';
import { readList } from '@app/list-store';
import { MemoryListStore } from '@app/list-store/testing';
import { SeededRandom, SimClock } from '@app/time';
import { Lease } from './lease.js';

function leases(maxItems?: number) {
  const [clock, random, row] = [new SimClock(), new SeededRandom(1), progressRow('wishes', 'shop')];
  const store = new MemoryListStore(clock, { maxItems });
  const context = () => serviceContext('test', clock.monotonicMs() + 1_000);
  return {
    clock,
    store,
    lease: (name = 'sql') => new Lease({ store, row, prefix: `${name}.eu.`, clock, random, context, onFailure() {} }),
    renew: (seconds: number, ...running: Lease[]): void => {
      for (let count = 0; count < seconds; count++) {
        for (const lease of running) lease.renew().subscribe({ error() {} });
        clock.advance(1_000);
      }
    },
    /** Returns the follower of each item. */
    stored: (): string[] => {
      let names: string[] = [];
      readList(store, row, context).subscribe((items) => (names = items.map(({ item }) => item.split('.')[0]!)));
      clock.advance(1);
      return names.sort();
    },
  };
}

it('only the processes that have work take room, and spares take over from the dead', () => {
  const { lease, renew, stored } = leases();
  const all = Array.from({ length: 12 }, () => lease());
  renew(6, ...all);
  expect(stored()).toHaveLength(8);
  const spares = all.filter(({ held }) => held.length === 0);
  renew(22, ...spares);
  expect(spares.map(({ held }) => held.length)).toEqual([2, 2, 2, 2]);
  expect(stored()).toHaveLength(4);
});

it('recovers a row that crashed processes have filled', () => {
  const { lease, renew, stored } = leases(20);
  for (let count = 0; count < 20; count++) renew(1, lease());
  const survivor = lease();
  renew(22, survivor);
  expect([survivor.held.length, stored()]).toEqual([8, ['sql']]);
});

it('removes the progress of a renamed follower after a day, but not that of an idle one', () => {
  const { clock, lease, renew, stored } = leases();
  for (const name of ['old', 'idle']) lease(name).save('part.0', 1).subscribe();
  clock.advance(25 * 3_600_000);
  renew(3, lease('idle'), lease('new'));
  expect(stored()).toEqual(['idle', 'idle', 'new']);
});

it('[F45] a write that arrives late does not withdraw a claim', () => {
  const { store, lease, renew } = leases();
  const write = vi.spyOn(store, 'write');
  const [first, second] = [lease(), lease()];
  renew(3, first);
  const [request, context] = write.mock.calls[0]!;
  store.write(request, { ...context, deadlineMs: Infinity }).subscribe();
  renew(3, second);
  expect([first.held.length, second.held.length]).toEqual([8, 0]);
});
