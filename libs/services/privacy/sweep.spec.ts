import { of, throwError } from 'rxjs';
import { expect, it, vi } from 'vitest';
import { ERASURE_SWEEP_EVERY_MS, TriptychError } from '@app/contracts';
import { MemoryListStore } from '@app/list-store/testing';
import { SimClock } from '@app/time';
import { OPEN_ROWS } from './erasure-rows.js';
import { sweepContinuously } from './sweep.js';
import { TestUser } from './testing/test-user.js';

/** Returns a gateway that has found nothing to sweep for a while. @param isWaiting its only hint, if it gets no others */
function quietGateway(isWaiting?: boolean) {
  const clock = new SimClock();
  const store = new MemoryListStore(clock);
  if (isWaiting !== undefined) vi.spyOn(store, 'hints').mockReturnValue(of(isWaiting));
  sweepContinuously({ store, clock, onFailure() {} }).subscribe();
  clock.advance(46_000);
  const list = vi.spyOn(store, 'list');
  const user = new TestUser({ store }, clock);
  const looksIn = (durationMs: number): number => {
    list.mockClear();
    clock.advance(durationMs);
    return list.mock.calls.length / OPEN_ROWS.length;
  };
  return { clock, list, user, looksIn, isOpen: () => user.erasures()[0]!.isOpen };
}

it('a gateway looks for open erasures every 30 seconds, before and after it has swept one', () => {
  const { clock, user, looksIn } = quietGateway();
  expect(looksIn(300_000)).toBe(10);
  user.erase();
  clock.advance(60_000);
  expect(looksIn(300_000)).toBe(10);
});

it('a gateway finds an erasure at once, and still waits a round before it sweeps', () => {
  const { clock, user, isOpen } = quietGateway();
  user.erase();
  clock.advance(ERASURE_SWEEP_EVERY_MS - 100);
  expect(isOpen()).toBe(true);
  clock.advance(200);
  expect(isOpen()).toBe(false);
});

it.each([
  ['are lost', true, 30_000],
  ['are unavailable', false, 15_000],
])('a gateway finds an erasure if hints %s', (_, isWaiting, withinMs) => {
  const { clock, user, isOpen } = quietGateway(isWaiting);
  user.erase();
  clock.advance(withinMs + ERASURE_SWEEP_EVERY_MS);
  expect(isOpen()).toBe(false);
});

it('a gateway retries a failed round without a hint', () => {
  const { clock, user, list, isOpen } = quietGateway();
  user.erase();
  list.mockReturnValueOnce(throwError(() => new TriptychError('STORE_QUORUM_UNAVAILABLE', 'no quorum')));
  clock.advance(2 * ERASURE_SWEEP_EVERY_MS);
  expect(isOpen()).toBe(false);
});
