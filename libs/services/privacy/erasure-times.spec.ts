import { expect, it, vi } from 'vitest';
import { OPEN_ERASURES_SHARED_FOR_MS } from '@app/contracts';
import { LIST_PAGE_ITEMS } from '@app/list-store';
import { MemoryListStore } from '@app/list-store/testing';
import { SeededRandom, SimClock } from '@app/time';
import { eraseUser } from './erase-user.js';
import { openErasure } from './erasure-records.js';
import { recordRowOf, recordValue } from './erasure-rows.js';
import { ErasureTimes } from './erasure-times.js';
import { TestUser } from './testing/test-user.js';

function open() {
  const clock = new SimClock();
  const store = new MemoryListStore(clock);
  const user = new TestUser({ store }, clock);
  const times = new ErasureTimes(store, clock, user.context);
  return { clock, store, user, random: new SeededRandom(1), timeOf: (subject = 'ann/favorites') => user.run(times.of(subject)) };
}

it('finds an erasure that follows its first read, before and after the sweep', () => {
  const { clock, user, timeOf } = open();
  expect(timeOf()).toBeNull();
  const { erasedAtMs } = user.erase();
  clock.advance(OPEN_ERASURES_SHARED_FOR_MS);
  expect(timeOf()).toBe(erasedAtMs);
  user.sweep();
  expect([timeOf(), timeOf('bob/favorites')]).toEqual([erasedAtMs, null]);
});

it('finds the erasure of an older release, before and after the sweep', () => {
  const { user, timeOf } = open();
  user.eraseAsOlderRelease();
  const { erasedAtMs } = user.erasures()[0]!;
  expect(timeOf()).toBe(erasedAtMs);
  user.sweep();
  expect(timeOf()).toBe(erasedAtMs);
});

it('finds an erasure that was interrupted before its record', () => {
  const { store, user, random, timeOf } = open();
  user.run(openErasure(store, { user: 'ann', erasedAtMs: 7 }, random, user.context));
  expect(timeOf()).toBe(7);
});

it.each(['@smith', '@smith/cart'])('finds the erasure of %s only for what it covers', (subject) => {
  const { clock, store, user, random, timeOf } = open();
  const { erasedAtMs } = user.run(eraseUser({ store, clock, random }, subject, user.context));
  user.sweep();
  expect([timeOf('@smith/user-maps.cart'), timeOf('smith/user-maps.cart')]).toEqual([erasedAtMs, null]);
});

it('finds a record beyond the first page of its row', () => {
  const { user, timeOf } = open();
  const operation = { kind: 'add', value: recordValue({ user: 'other', erasedAtMs: 1 }) } as const;
  for (let at = 0; at < LIST_PAGE_ITEMS; at++) user.add(`other-${at}`, { ...recordRowOf('ann'), operation });
  const { erasedAtMs } = user.erase();
  user.sweep();
  expect(timeOf()).toBe(erasedAtMs);
});

it('makes no read of its own for an owner who was never erased', () => {
  const { store, user, timeOf } = open();
  user.erase();
  const [list, get] = [vi.spyOn(store, 'list'), vi.spyOn(store, 'get')];
  for (let at = 0; at < 900; at++) timeOf(`user-${at}/favorites`);
  expect(list.mock.calls.length).toBeLessThanOrEqual(256 + 17);
  expect(get).not.toHaveBeenCalled();
});
