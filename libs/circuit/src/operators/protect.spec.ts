import { TriptychError } from '@app/contracts';
import { SimClock, type Random } from '@app/time';
import { of, type Observable } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { ownCircuit } from '../own-circuit.js';
import { SMALL_POLICY, times } from '../testing/circuit-scene.js';
import { Diary, FakeCall } from '../testing/fake-call.js';
import { Bulkhead } from './bulkhead.js';
import { ExtraLoadBudget } from './extra-load-budget.js';
import { protect, type CallTerms } from './protect.js';

const UNREACHABLE = new TriptychError('WIRE_UNREACHABLE', 'no way there');
const LOST = new TriptychError('WIRE_CONNECTION_LOST', 'lost on the way');
const READ: CallTerms = { idempotent: true, deadlineMs: 300 };
const shortest: Random = { fraction: () => 0, bytes: (count) => new Uint8Array(count) };

/**
 * The circuit has a 100 ms timeout and 4 permits. The bulkhead has 2 slots and a queue of 2. Calls are hedged after 30 ms, and
 * get 3 attempts.
 */
function scene() {
  const clock = new SimClock();
  const circuit = ownCircuit('films', SMALL_POLICY, clock);
  const bulkhead = new Bulkhead('films', { capacity: 2, queueLength: 2, queueWaitMs: 50 }, clock);
  const budget = new ExtraLoadBudget({ perCall: 0.1, burst: 10 });
  const extraLoad = {
    budget,
    random: shortest,
    retry: { attemptsMax: 3, backoffMs: 10, backoffMaxMs: 10 },
    hedge: { delayMs: 30 },
  };
  const protection = { clock, circuit, bulkhead, extraLoad };
  const call = new FakeCall();
  const begin = (options: CallTerms = READ, call$: Observable<string> = call.call$) =>
    new Diary(protect(call$, protection, options));
  return { clock, circuit, bulkhead, budget, protection, call, begin };
}

describe('a protected call', () => {
  it('is subscribed once if it answers in time, and holds nothing afterwards', () => {
    const { clock, circuit, bulkhead, budget, call, begin } = scene();
    const diary = begin();
    expect(circuit.statistics().inFlight).toBe(1);
    call.answer();
    expect(diary.lines).toEqual(['answer', 'complete']);
    expect(call.subscriptions).toBe(1);
    expect([circuit.statistics().inFlight, bulkhead.statistics().inFlight]).toEqual([0, 0]);
    expect(budget.statistics()).toEqual({ calls: 1, retries: 0, hedges: 0, refused: 0 });
    clock.advance(100);
    expect(clock.pending).toBe(0);
  });

  it('is retried through the circuit, which judges each attempt', () => {
    const { clock, circuit, call, begin } = scene();
    const diary = begin();
    call.fail(UNREACHABLE);
    clock.advance(5);
    call.answer();
    expect(diary.lines).toEqual(['answer', 'complete']);
    expect(circuit.statistics().totals).toMatchObject({ failure: 1, success: 1 });
  });

  it('is hedged through the circuit, where the losing attempt counts as cancelled', () => {
    const { clock, circuit, bulkhead, call, begin } = scene();
    begin();
    clock.advance(30);
    expect([circuit.statistics().inFlight, bulkhead.statistics().inFlight, call.live]).toEqual([2, 2, 2]);
    call.answer();
    expect(circuit.statistics().totals).toMatchObject({ success: 1, cancelled: 1, failure: 0 });
    expect([circuit.statistics().inFlight, bulkhead.statistics().inFlight, call.live]).toEqual([0, 0, 0]);
  });

  it('that is not idempotent is not hedged, nor retried once it may have taken effect', () => {
    const { clock, call, begin } = scene();
    const diary = begin({ deadlineMs: 300 });
    clock.advance(50);
    expect(call.subscriptions).toBe(1);
    call.fail(LOST);
    clock.advance(50);
    expect([diary.lines, call.subscriptions]).toEqual([['WIRE_CONNECTION_LOST'], 1]);
    begin({ deadlineMs: 300 });
    call.fail(UNREACHABLE);
    clock.advance(5);
    expect(call.subscriptions).toBe(3);
  });

  it('does not count the wait for a slot as slowness of the dependency', () => {
    const { clock, circuit, call, begin } = scene();
    const [first, second] = [new FakeCall(), new FakeCall()];
    begin({}, first.call$);
    begin({}, second.call$);
    const waiting = begin({}, call.call$);
    clock.advance(45);
    first.answer();
    second.answer();
    clock.advance(99);
    expect(waiting.lines).toEqual([]);
    call.answer();
    expect(waiting.lines).toEqual(['answer', 'complete']);
    expect(circuit.statistics().totals).toMatchObject({ success: 3, timeout: 0 });
  });

  it('has one deadline for all attempts, waits and queues', () => {
    const { clock, call, begin, bulkhead, circuit } = scene();
    const diary = begin({ idempotent: true, deadlineMs: 150 });
    clock.advance(149);
    expect(call.subscriptions).toBeGreaterThan(2);
    expect(diary.lines).toEqual([]);
    clock.advance(1);
    expect(diary.lines).toEqual(['DEADLINE_EXCEEDED']);
    expect([call.live, bulkhead.statistics().inFlight, circuit.statistics().inFlight]).toEqual([0, 0, 0]);
  });

  it('fails at once if the circuit is open, and is not retried', () => {
    const { circuit, call, begin, budget } = scene();
    times(4, () => {
      begin({}, call.call$);
      call.fail(new TriptychError('STORE_FAILED', 'failing'));
    });
    expect(circuit.state).toBe('open');
    const before = budget.statistics().retries;
    expect(begin().lines).toEqual(['CIRCUIT_OPEN']);
    expect(budget.statistics().retries).toBe(before);
  });

  it('earns once, even if it is hedged and retried', () => {
    const { clock, call, begin, budget } = scene();
    begin();
    clock.advance(30);
    times(2, () => call.fail(UNREACHABLE));
    clock.advance(80);
    expect(budget.statistics().calls).toBe(1);
    expect(budget.statistics().hedges).toBeGreaterThan(0);
  });

  it('is torn down completely when its caller leaves, and counts nothing', () => {
    const { clock, circuit, bulkhead, call, begin } = scene();
    const diary = begin();
    clock.advance(40);
    expect(call.live).toBe(2);
    diary.leave();
    expect(call.live).toBe(0);
    expect(bulkhead.statistics()).toMatchObject({ inFlight: 0, waiting: 0 });
    expect(circuit.statistics()).toMatchObject({ inFlight: 0, window: { calls: 0 }, totals: { cancelled: 2 } });
    clock.advance(100);
    expect(clock.pending).toBe(0);
  });

  it('passes the values of the call if the protection is empty', () => {
    const values: string[] = [];
    protect(of('answer'), { clock: new SimClock() }).subscribe((value) => values.push(value));
    expect(values).toEqual(['answer']);
  });
});
