import { deflateRawSync } from 'node:zlib';
import { expect, it, vi } from 'vitest';
import { progressRow, serviceContext } from '@app/contracts';
import { readList } from '@app/list-store';
import { MemoryListStore } from '@app/list-store/testing';
import { SeededRandom, SimClock } from '@app/time';
import { Lease, type LeasePorts, type OwnState } from './lease.js';

function leases(maxItems?: number) {
  const [clock, random, row] = [new SimClock(), new SeededRandom(1), progressRow('wishes', 'shop')];
  const store = new MemoryListStore(clock, { maxItems });
  const context = () => serviceContext('test', clock.monotonicMs() + 1_000);
  return {
    clock,
    store,
    lease: (name = 'sql', ports: Partial<LeasePorts> = {}) =>
      new Lease({
        ...{ store, row, prefix: `${name}.eu.`, clock, random, context, onFailure() {} },
        ...{ state: () => 'healthy', isNewcomer: () => false, agreedMs: () => clock.wallMs(), ...ports },
      }),
    /** Renews the item of a process of 0.4.0. */
    claimAsFormer: (claims: readonly number[]): void => {
      const value = deflateRawSync(JSON.stringify({ beat: clock.monotonicMs(), claims }));
      store.write({ ...row, item: 'sql.eu.member.former.0', operation: { kind: 'add', value } }, context()).subscribe();
    },
    renew: (seconds: number, ...running: Lease[]): void => {
      for (let count = 0; count < seconds; count++) {
        for (const lease of running) {
          for (const part of lease.held) if (!lease.wanted.includes(part)) lease.giveUp(part);
          lease.renew().subscribe({ error() {} });
        }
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
  renew(12, ...all);
  expect(stored()).toHaveLength(8);
  const spares = all.filter(({ held }) => held.length === 0);
  renew(28, ...spares);
  expect(spares.map(({ held }) => held.length)).toEqual([2, 2, 2, 2]);
  expect(stored()).toHaveLength(4);
});

it('recovers a row that crashed processes have filled', () => {
  const { lease, renew, stored } = leases(20);
  for (let count = 0; count < 20; count++) renew(1, lease());
  const survivor = lease();
  renew(24, survivor);
  expect([survivor.held.length, stored()]).toEqual([8, ['sql']]);
});

it('removes the progress of a renamed follower after a day if the row is crowded, but not that of an idle one', () => {
  const { clock, lease, renew, stored } = leases();
  for (const name of ['old', 'idle']) lease(name).save('part.0', 1).subscribe();
  clock.advance(25 * 3_600_000);
  const running = [lease('idle'), lease('new')];
  renew(18, ...running);
  expect(stored()).toContain('old');
  for (let item = 0; item < 126; item++) lease('recent').save(`part.${item}`, 1).subscribe();
  renew(2, ...running);
  expect(stored().filter((name) => name !== 'recent')).toEqual(['idle', 'idle', 'new']);
});

it('[F45] a write that arrives late does not withdraw a claim', () => {
  const { store, lease, renew } = leases();
  const write = vi.spyOn(store, 'write');
  const [first, second, third] = [lease(), lease(), lease()];
  renew(6, first, second);
  const late = write.mock.calls.splice(0);
  second.release().subscribe();
  renew(4, first);
  for (const [request, context] of late) store.write(request, { ...context, deadlineMs: Infinity }).subscribe();
  renew(3, third);
  expect([first.held.length, third.held.length]).toEqual([8, 0]);
});

it('[F45] of two processes that claim a part at once, at most one holds it', () => {
  const { lease, renew } = leases();
  const pair = [lease(), lease()];
  for (let second = 0; second < 8; second++) {
    renew(1, ...pair);
    expect(pair[0]!.held.filter((part) => pair[1]!.held.includes(part))).toEqual([]);
  }
  expect(pair.map(({ held }) => held.length)).toEqual([4, 4]);
});

it('[F45] no date removes the lease of a running follower', () => {
  const { clock, store, lease, renew } = leases();
  for (let item = 0; item < 129; item++) lease('other').save(`part.${item}`, 1).subscribe();
  const write = vi.spyOn(store, 'write');
  renew(30, lease('other'), lease('ahead', { agreedMs: () => clock.wallMs() + 25 * 3_600_000 }));
  expect(write.mock.calls.filter(([{ operation }]) => operation.kind === 'remove')).toEqual([]);
});

it('[F45] a process that joins or leaves moves only its own share', () => {
  const { lease, renew } = leases();
  const [first, second, third] = [lease(), lease(), lease()];
  renew(8, first, second);
  const before = [first.held, second.held];
  renew(8, first, second, third);
  expect(third.held).toHaveLength(2);
  expect([first.held, second.held]).toEqual(before.map((parts) => parts.filter((part) => !third.held.includes(part))));
  const kept = [second.held, third.held];
  first.release().subscribe();
  renew(4, second, third);
  expect([second.held, third.held]).toEqual(kept.map((parts) => expect.arrayContaining([...parts])));
  expect([second.held.length, third.held.length]).toEqual([4, 4]);
});

it.each([
  ['healthy', [0, 8]],
  ['failing', [8, 0]],
] as const)('a failing process beside a %s one leaves them with %j parts', (other, shares) => {
  const { lease, renew } = leases();
  let state: OwnState = 'healthy';
  const pair = [lease('sql', { state: () => state }), lease('sql', { state: () => other })];
  renew(3, pair[0]!);
  state = 'failing';
  renew(8, ...pair);
  expect(pair.map(({ held }) => held.length)).toEqual(shares);
});

it('takes nothing beside a process of 0.4.0, and counts its handover as unclean', () => {
  const { lease, renew, stored, claimAsFormer } = leases();
  const upgraded = lease();
  for (let second = 0; second < 20; second++) {
    claimAsFormer([0, 2, 4, 6]);
    renew(1, upgraded);
  }
  expect(stored()).toHaveLength(1);
  renew(18, upgraded);
  expect([upgraded.held.length, upgraded.takeUnclean(0), upgraded.takeUnclean(1)]).toEqual([8, true, false]);
});

it('in a rollback, it yields the parts that a process of 0.4.0 claims, and keeps the others', () => {
  const { lease, renew, claimAsFormer } = leases();
  const upgraded = lease();
  renew(3, upgraded);
  claimAsFormer([0, 2, 4, 6]);
  renew(3, upgraded);
  expect(upgraded.held).toEqual([1, 3, 5, 7]);
});
