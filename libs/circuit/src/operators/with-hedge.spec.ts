import { TriptychError } from '@app/contracts';
import { SimClock } from '@app/time';
import * as fc from 'fast-check';
import { Observable, concat, of, take } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { Diary, FakeCall } from '../testing/fake-call.js';
import { marbles, type MarbleHelpers } from '../testing/marbles.js';
import { ExtraLoadBudget, earning } from './extra-load-budget.js';
import { lateHedge, withHedge } from './with-hedge.js';

const plenty = () => new ExtraLoadBudget({ perCall: 1, burst: 1_000 });
const UNREACHABLE = new TriptychError('WIRE_UNREACHABLE', 'no way there');
const LOST = new TriptychError('WIRE_CONNECTION_LOST', 'lost on the way');

/** The first attempt subscribes to `first$`. The hedge subscribes to `second$` 3 ms later. */
function race({ clock }: MarbleHelpers, first$: Observable<string>, second$: Observable<string>, budget = plenty()) {
  const attempts = [first$, second$];
  const call$ = new Observable<string>((subscriber) => attempts.shift()!.subscribe(subscriber));
  return call$.pipe(withHedge({ delayMs: 3 }, { clock, budget }));
}

describe('a hedge', () => {
  it('makes a second attempt when the first is late; the first value wins, and the other attempt is torn down', () => {
    marbles((helpers) => {
      const { cold, expectObservable, expectSubscriptions } = helpers;
      const first$ = cold(' ---------a|');
      const second$ = cold('   --b|     ');
      const firstSubs = '   ^----!     ';
      const secondSubs = '  ---^--!    ';
      const expected = '    -----b|    ';
      expectObservable(race(helpers, first$, second$)).toBe(expected);
      expectSubscriptions(first$.subscriptions).toBe(firstSubs);
      expectSubscriptions(second$.subscriptions).toBe(secondSubs);
    });
  });

  it('lets a late first attempt still win', () => {
    marbles((helpers) => {
      const { cold, expectObservable, expectSubscriptions } = helpers;
      const first$ = cold(' ----a-b|   ');
      const second$ = cold('   ----c|   ');
      const secondSubs = '  ---^!      ';
      const expected = '    ----a-b|   ';
      expectObservable(race(helpers, first$, second$)).toBe(expected);
      expectSubscriptions(second$.subscriptions).toBe(secondSubs);
    });
  });

  it('makes no second attempt if the first emits in time, even if it goes on', () => {
    marbles((helpers) => {
      const { cold, expectObservable, expectSubscriptions } = helpers;
      const first$ = cold('--a-----b|');
      const second$ = cold('|');
      expectObservable(race(helpers, first$, second$)).toBe('--a-----b|');
      expectSubscriptions(second$.subscriptions).toBe([]);
    });
  });

  it('takes the first value, not the first end: if one attempt fails, the other may still answer', () => {
    marbles((helpers) => {
      const { cold, expectObservable } = helpers;
      expectObservable(race(helpers, cold('-----#'), cold('----a|'))).toBe('-------a|');
      expectObservable(race(helpers, cold('-------a|'), cold('-#'))).toBe('-------a|');
    });
  });

  it('treats completion without a value as an answer', () => {
    marbles((helpers) => {
      const { cold, expectObservable, expectSubscriptions } = helpers;
      const first$ = cold('------a|');
      expectObservable(race(helpers, first$, cold('-|'))).toBe('----|');
      expectSubscriptions(first$.subscriptions).toBe('^---!');
    });
  });

  it('does not retry a call that fails before the hedge is due', () => {
    marbles((helpers) => {
      const { cold, expectObservable, expectSubscriptions } = helpers;
      const second$ = cold('a|');
      expectObservable(race(helpers, cold('--#'), second$)).toBe('--#');
      expectSubscriptions(second$.subscriptions).toBe([]);
    });
  });

  it('fails when both attempts have failed, and reports if either may have taken effect', () => {
    marbles((helpers) => {
      const { cold, expectObservable } = helpers;
      const bothWays = [
        race(helpers, cold('----#', {}, LOST), cold('----#', {}, UNREACHABLE)),
        race(helpers, cold('-------#', {}, UNREACHABLE), cold('--#', {}, LOST)),
      ];
      for (const call$ of bothWays) expectObservable(call$).toBe('-------#', {}, LOST);
    });
  });

  it('makes no second attempt if the budget allows none', () => {
    marbles((helpers) => {
      const { cold, expectObservable } = helpers;
      const spent = new ExtraLoadBudget({ perCall: 0.1, burst: 1 });
      spent.spend('hedge');
      expectObservable(race(helpers, cold('-----a|'), cold('b|'), spent)).toBe('-----a|');
    });
  });

  it('tears down its timer and both attempts when the caller leaves', () => {
    const clock = new SimClock();
    const call = new FakeCall();
    const hedged$ = call.call$.pipe(withHedge({ delayMs: 3 }, { clock, budget: plenty() }));
    const early = new Diary(hedged$);
    early.leave();
    expect([call.live, clock.pending]).toEqual([0, 0]);
    const late = new Diary(hedged$);
    clock.advance(3);
    expect(call.live).toBe(2);
    late.leave();
    expect([call.live, clock.pending]).toEqual([0, 0]);
  });

  it('needs no timer for a synchronous answer, and can stop a source that emits without end', () => {
    const clock = new SimClock();
    const ports = { clock, budget: plenty() };
    expect(new Diary(of('now').pipe(withHedge(lateHedge, ports))).lines).toEqual(['now', 'complete']);
    let emitted = 0;
    const endless$ = new Observable<number>((subscriber) => {
      while (!subscriber.closed) subscriber.next(emitted++);
    });
    endless$.pipe(withHedge(lateHedge, ports), take(3)).subscribe();
    expect([emitted, clock.pending]).toEqual([3, 0]);
  });

  it('makes no second attempt if the first value came synchronously, even if the stream goes on', () => {
    const clock = new SimClock();
    const call = new FakeCall();
    const stream$ = concat(of('now'), call.call$);
    const diary = new Diary(stream$.pipe(withHedge({ delayMs: 3 }, { clock, budget: plenty() })));
    clock.advance(10);
    expect([diary.lines, call.subscriptions]).toEqual([['now'], 1]);
  });

  it("passes the value on even if the other attempt's teardown throws", () => {
    const clock = new SimClock();
    const call = new FakeCall();
    const stubborn$ = new Observable<string>(() => () => {
      throw new Error('teardown failed');
    });
    const attempts = [stubborn$, call.call$];
    const call$ = new Observable<string>((subscriber) => attempts.shift()!.subscribe(subscriber));
    const diary = new Diary(call$.pipe(withHedge({ delayMs: 3 }, { clock, budget: plenty() })));
    clock.advance(3);
    expect(() => call.value('a')).toThrow('teardown failed');
    expect(diary.lines).toEqual(['a']);
  });

  it('takes a function for its delay, and calls it once per call', () => {
    const clock = new SimClock();
    const delays = [5, 2];
    const call = new FakeCall();
    const hedged$ = call.call$.pipe(withHedge({ delayMs: () => delays.shift()! }, { clock, budget: plenty() }));
    const first = new Diary(hedged$);
    clock.advance(4);
    expect(call.live).toBe(1);
    clock.advance(1);
    expect(call.live).toBe(2);
    first.leave();
    new Diary(hedged$);
    clock.advance(2);
    expect(call.live).toBe(2);
    expect(() => withHedge({ delayMs: 0 }, { clock, budget: plenty() })).toThrow('delay');
  });

  it.each([NaN, 0])('does not hedge while the delay is unknown: %s', (delayMs) => {
    const clock = new SimClock();
    const call = new FakeCall();
    const diary = new Diary(call.call$.pipe(withHedge({ delayMs: () => delayMs }, { clock, budget: plenty() })));
    clock.advance(1_000);
    expect([call.live, diary.lines]).toEqual([1, []]);
  });
});

describe('hedges of a dependency that is slow for all callers', () => {
  it('add at most what the budget allows, and every call has one outcome: the better of its attempts', async () => {
    const attempt = fc.record({ takesMs: fc.integer({ min: 1, max: 12 }), ends: fc.constantFrom('value', 'error') });
    const calls = fc.array(fc.tuple(attempt, attempt), { minLength: 1, maxLength: 40 });
    await fc.assert(
      fc.property(calls, fc.integer({ min: 1, max: 3 }), (made, burst) => {
        const clock = new SimClock();
        const budget = new ExtraLoadBudget({ perCall: 0.1, burst });
        let attempts = 0;
        made.forEach((races, index) => {
          const begun = { at: clock.monotonicMs(), attempts: 0 };
          const call$ = new Observable<string>((subscriber) => {
            const { takesMs, ends } = races[begun.attempts++]!;
            attempts++;
            return clock.after(takesMs, () => (ends === 'value' ? subscriber.next(`${index}`) : subscriber.error(UNREACHABLE)));
          });
          let received = '';
          call$
            .pipe(withHedge({ delayMs: 4 }, { clock, budget }), earning(budget), take(1))
            .subscribe({
              next: () => (received += `value at ${clock.monotonicMs() - begun.at}`),
              error: () => (received += `error at ${clock.monotonicMs() - begun.at}`),
            });
          clock.advance(30);
          // The reference model expects the earliest value from any attempt, or the last error if all attempts fail.
          const ends = races
            .slice(0, begun.attempts)
            .map(({ takesMs, ends: end }, which) => ({ atMs: takesMs + 4 * which, end }));
          const values = ends.filter(({ end }) => end === 'value').map(({ atMs }) => atMs);
          const errors = ends.map(({ atMs }) => atMs);
          expect(received).toBe(values.length > 0 ? `value at ${Math.min(...values)}` : `error at ${Math.max(...errors)}`);
        });
        const { hedges } = budget.statistics();
        expect(attempts).toBe(made.length + hedges);
        expect(hedges).toBeLessThanOrEqual(burst + 0.1 * made.length);
        expect(clock.pending).toBe(0);
      }),
    );
  });
});
