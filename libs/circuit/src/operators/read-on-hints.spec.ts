import { concatMap, of, Subject, throwError } from 'rxjs';
import { expect, it } from 'vitest';
import { SimClock } from '@app/time';
import { pause } from './pause.js';
import { readOnHints } from './read-on-hints.js';

/** Each read takes 10 ms. */
function reading(failures = 0) {
  const clock = new SimClock();
  const startMs = clock.monotonicMs();
  const hints$ = new Subject<boolean>();
  const reads: number[] = [];
  const subscription = readOnHints({ hints$, clock, pollMs: 1_000, retryMs: 100 }, () => {
    reads.push(clock.monotonicMs() - startMs);
    return pause(clock, 10).pipe(concatMap(() => (failures-- > 0 ? throwError(() => new Error('failed')) : of(null))));
  }).subscribe();
  /** Returns when the reads since the last use began. */
  const after = (durationMs: number): number[] => {
    clock.advance(durationMs);
    return reads.splice(0);
  };
  return { hints$, subscription, after };
}

it('polls until hints arrive, then reads every 30 seconds, and polls again when they cannot', () => {
  const { hints$, after } = reading();
  expect(after(1_500)).toEqual([0, 1_010]);
  hints$.next(true);
  expect(after(40_000)).toEqual([1_500, 31_510]);
  hints$.next(false);
  expect(after(1_500)).toEqual([41_500, 42_510]);
});

it('reads once more for the hints that arrive during a read', () => {
  const { hints$, after } = reading();
  hints$.next(true);
  hints$.next(true);
  expect(after(5_000)).toEqual([0, 10]);
});

it('retries a failed read without a further hint, until it is unsubscribed', () => {
  const { hints$, subscription, after } = reading(3);
  hints$.next(true);
  expect(after(5_000)).toEqual([0, 10, 120, 230]);
  subscription.unsubscribe();
  expect([after(60_000), hints$.observed]).toEqual([[], false]);
});
