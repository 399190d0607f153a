/**
 * Shows why opossum only receives the outcomes of calls and does not run them. Each defect is tested twice: first with plain
 * opossum, and then with our opossum-based circuit. If an opossum release fixes a defect, the first of the two tests fails, and a
 * workaround in opossum-circuit.ts may no longer be needed.
 */
import { SimClock } from '@app/time';
import CircuitBreaker from 'opossum';
import { Observable, from, lastValueFrom, of, throwError } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { opossumCircuit } from './opossum-circuit.js';
import { ownCircuit } from './own-circuit.js';
import { MISTAKE } from './testing/call-clauses.js';
import { SMALL_POLICY, begin, failOne, open, times } from './testing/circuit-scene.js';
import { Diary, FakeCall } from './testing/fake-call.js';

type Action = (...args: unknown[]) => Promise<unknown>;

/** opossum configured like SMALL_POLICY. */
const bare = (action: unknown, options: CircuitBreaker.Options = {}): CircuitBreaker =>
  new CircuitBreaker(action as Action, {
    timeout: 100,
    capacity: 4,
    errorThresholdPercentage: 50,
    volumeThreshold: 4,
    resetTimeout: 500,
    ...options,
  });
const ours = (change: Partial<typeof SMALL_POLICY> = {}) => opossumCircuit('films', { ...SMALL_POLICY, ...change });

const failing = () => Promise.reject(new Error('dependency failed'));
/** Fires the breaker. Resolves to the result, or to the error's code or message. */
const outcome = (breaker: CircuitBreaker, ...args: unknown[]): Promise<unknown> =>
  breaker.fire(...args).catch((error: Error & { code?: string }) => error.code ?? error.message);

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

describe('an action that returns an Observable', () => {
  it('opossum: resolves to the unsubscribed Observable, and counts a success although it would fail', async () => {
    let subscriptions = 0;
    const failing$ = new Observable<never>((subscriber) => {
      subscriptions++;
      subscriber.error(new Error('dependency failed'));
    });
    const breaker = bare(() => failing$);
    for (let i = 0; i < 5; i++) expect(await breaker.fire()).toBe(failing$);
    expect(subscriptions).toBe(0);
    expect(breaker.stats).toMatchObject({ successes: 5, failures: 0 });
    expect(breaker.closed).toBe(true);
  });

  it('ours: subscribes once per call, and its failures open the circuit', () => {
    const circuit = ours();
    let subscriptions = 0;
    const failing$ = new Observable<string>((subscriber) => {
      subscriptions++;
      subscriber.error(new Error('dependency failed'));
    });
    times(4, () => new Diary(circuit.protect(failing$)));
    expect(subscriptions).toBe(4);
    expect(circuit.state).toBe('open');
  });
});

describe('a caller who leaves', () => {
  it('opossum: the call keeps running and keeps its permit, and later counts as a timeout that opens the breaker', async () => {
    const call = new FakeCall();
    const breaker = bare(() => new Promise((resolve, reject) => call.call$.subscribe({ next: resolve, error: reject })), {
      capacity: 1,
      volumeThreshold: 1,
    });
    from(breaker.fire()).subscribe().unsubscribe();
    expect(call.live).toBe(1);
    expect(await outcome(breaker)).toBe('ESEMLOCKED');

    const second = bare(() => new Promise(() => {}), { volumeThreshold: 1 });
    from(second.fire())
      .subscribe({ error: () => {} })
      .unsubscribe();
    await vi.advanceTimersByTimeAsync(100);
    expect(second.stats).toMatchObject({ timeouts: 1, failures: 1 });
    expect(second.opened).toBe(true);
  });

  it('ours: tears the call down, returns the permit and counts nothing', () => {
    const circuit = ours({ capacity: 1, volumeThreshold: 1 });
    const gone = begin(circuit);
    gone.diary.leave();
    expect(gone.call.live).toBe(0);
    expect(begin(circuit).diary.lines).toEqual([]);
    begin(circuit).diary.leave();
    expect(circuit.statistics().window.calls).toBe(0);
  });
});

describe('a timeout', () => {
  it('opossum: aborts healthy calls, and every later call, through the shared AbortController', async () => {
    const abortController = new AbortController();
    const aborted: string[] = [];
    const breaker = bare(
      (name: string, answersInMs: number) =>
        new Promise((resolve) => {
          const { signal } = abortController;
          if (signal.aborted) aborted.push(name);
          signal.addEventListener('abort', () => aborted.push(name));
          setTimeout(resolve, answersInMs);
        }),
      { abortController },
    );
    void outcome(breaker, 'hangs', 10_000);
    await vi.advanceTimersByTimeAsync(60);
    const healthy = outcome(breaker, 'healthy', 60);
    await vi.advanceTimersByTimeAsync(60);
    await healthy;
    expect(aborted).toEqual(['hangs', 'healthy']);
    void outcome(breaker, 'later', 1);
    expect(aborted).toEqual(['hangs', 'healthy', 'later']);
  });

  it('ours: tears down only the late call', () => {
    const circuit = ours();
    const hangs = begin(circuit);
    vi.advanceTimersByTime(60);
    const healthy = begin(circuit);
    vi.advanceTimersByTime(60);
    expect([hangs.call.live, healthy.call.live]).toEqual([0, 1]);
    const later = begin(circuit);
    healthy.call.answer();
    later.call.answer();
    expect([healthy.diary.lines, later.diary.lines]).toEqual([
      ['answer', 'complete'],
      ['answer', 'complete'],
    ]);
  });
});

describe('an endless stream', () => {
  it('opossum: answers once, when the stream ends, and fails a stream that outlasts the timeout', async () => {
    const call = new FakeCall();
    const breaker = bare(() => lastValueFrom(call.call$));
    const received: unknown[] = [];
    void outcome(breaker).then((answer) => received.push(answer));
    for (const value of ['a', 'b', 'c']) {
      call.value(value);
      await vi.advanceTimersByTimeAsync(30);
    }
    expect(received).toEqual([]);
    await vi.advanceTimersByTimeAsync(30);
    expect(received).toEqual(['ETIMEDOUT']);
    expect(breaker.stats).toMatchObject({ failures: 1, timeouts: 1 });
    expect(call.live).toBe(1);
  });

  it('ours: passes each value on, judges the call by its first, and holds the permit to the end', () => {
    const circuit = ours({ timeoutUntil: 'first-value' });
    const { call, diary } = begin(circuit);
    for (const value of ['a', 'b', 'c']) {
      call.value(value);
      vi.advanceTimersByTime(60);
    }
    expect(diary.lines).toEqual(['a', 'b', 'c']);
    expect(circuit.statistics()).toMatchObject({ inFlight: 1, totals: { success: 1, timeout: 0 } });
    diary.leave();
    expect(call.live).toBe(0);
    expect(circuit.statistics()).toMatchObject({ inFlight: 0, totals: { success: 1, cancelled: 0 } });
  });
});

describe('a call that finds no permit', () => {
  it('opossum: counts as a failure, and opens a breaker whose dependency never failed', async () => {
    const breaker = bare(() => new Promise(() => {}), { capacity: 1, volumeThreshold: 2, timeout: false });
    void breaker.fire();
    for (const code of ['ESEMLOCKED', 'ESEMLOCKED', 'EOPENBREAKER']) expect(await outcome(breaker)).toBe(code);
    expect(breaker.opened).toBe(true);
  });

  it('ours: is rejected, and proves nothing', () => {
    const circuit = ours({ capacity: 1, volumeThreshold: 2 });
    begin(circuit);
    times(10, () => expect(begin(circuit).diary.lines).toEqual(['CIRCUIT_SATURATED']));
    expect(circuit.state).toBe('closed');
  });
});

describe('an error that is no fault of the dependency', () => {
  const errorFilter = (error: unknown) => error === MISTAKE;

  it('opossum: counts as a success, which dilutes the failure rate and closes a half-open breaker without evidence', async () => {
    let error: unknown = MISTAKE;
    const breaker = bare(() => Promise.reject(error), { errorFilter });
    await outcome(breaker);
    expect(breaker.stats).toMatchObject({ successes: 1, failures: 0 });
    error = new Error('dependency failed');
    for (let i = 0; i < 4; i++) await outcome(breaker);
    await vi.advanceTimersByTimeAsync(500);
    expect(breaker.halfOpen).toBe(true);
    error = MISTAKE;
    await outcome(breaker);
    expect(breaker.closed).toBe(true);
  });

  it('ours: proves nothing, closed or half-open', () => {
    const circuit = ours();
    failOne(circuit, MISTAKE);
    expect(circuit.statistics().window.calls).toBe(0);
    open(circuit);
    vi.advanceTimersByTime(500);
    failOne(circuit, MISTAKE);
    expect(circuit.state).toBe('half-open');
  });
});

describe('half-open', () => {
  it('opossum: allows a single probe, and never another if that one never ends', async () => {
    let action: Action = failing;
    const breaker = bare(() => action(), { timeout: false });
    for (let i = 0; i < 4; i++) await outcome(breaker);
    await vi.advanceTimersByTimeAsync(500);
    action = () => new Promise(() => {});
    void breaker.fire();
    action = () => Promise.resolve('well again');
    expect(await outcome(breaker)).toBe('EOPENBREAKER');
    await vi.advanceTimersByTimeAsync(60_000);
    expect(await outcome(breaker)).toBe('EOPENBREAKER');
  });

  it('ours: allows as many probes as the policy says, and replaces one that is cancelled', () => {
    const circuit = ours({ probeCount: 3 });
    open(circuit);
    vi.advanceTimersByTime(500);
    const probes = [begin(circuit), begin(circuit), begin(circuit)];
    expect(begin(circuit).diary.lines).toEqual(['CIRCUIT_OPEN']);
    probes[0]!.diary.leave();
    expect(circuit.state).toBe('half-open');
    expect(begin(circuit).diary.lines).toEqual([]);
  });
});

describe('the failure rate', () => {
  it('opossum: is diluted by calls still in flight', async () => {
    const breaker = bare((hangs: boolean) => (hangs ? new Promise(() => {}) : failing()), { capacity: 100, timeout: false });
    for (let i = 0; i < 20; i++) void breaker.fire(true);
    for (let i = 0; i < 20; i++) await outcome(breaker, false);
    expect(breaker.closed).toBe(true);
  });

  it('ours: is computed over judged calls', () => {
    const circuit = ours({ capacity: 100 });
    times(20, () => begin(circuit));
    open(circuit);
    expect(circuit.state).toBe('open');
  });

  it('opossum: is diluted by calls refused while open', async () => {
    let action: Action = failing;
    const breaker = bare(() => action());
    for (let i = 0; i < 4; i++) await outcome(breaker);
    for (let i = 0; i < 50; i++) await outcome(breaker);
    await vi.advanceTimersByTimeAsync(500);
    action = () => Promise.resolve('well again');
    await outcome(breaker);
    action = failing;
    for (let i = 0; i < 20; i++) await outcome(breaker);
    expect(breaker.closed).toBe(true);
  });

  it('ours: does not count refused calls', () => {
    const circuit = ours({ probeCount: 1 });
    open(circuit);
    times(50, () => begin(circuit));
    vi.advanceTimersByTime(500);
    begin(circuit).call.answer();
    expect(circuit.state).toBe('closed');
    open(circuit);
    expect(circuit.state).toBe('open');
  });

  it('opossum: keeps the failures from before it closed, so the first new one opens it again', async () => {
    let action: Action = failing;
    const breaker = bare(() => action());
    for (let i = 0; i < 4; i++) await outcome(breaker);
    await vi.advanceTimersByTimeAsync(500);
    action = () => Promise.resolve('well again');
    await outcome(breaker);
    expect(breaker.closed).toBe(true);
    action = failing;
    await outcome(breaker);
    expect(breaker.opened).toBe(true);
  });

  it('ours: starts with an empty window', () => {
    const circuit = ours({ probeCount: 1 });
    open(circuit);
    vi.advanceTimersByTime(500);
    begin(circuit).call.answer();
    failOne(circuit);
    expect(circuit.state).toBe('closed');
  });
});

describe('memory', () => {
  const latenciesKept = (breaker: CircuitBreaker) => breaker.status.window[0]!.latencyTimes.length;

  it('opossum: keeps a number per call even with percentiles switched off', async () => {
    const breaker = bare(() => Promise.resolve('answer'), { rollingPercentilesEnabled: false });
    for (let i = 0; i < 1_000; i++) await breaker.fire();
    expect(latenciesKept(breaker)).toBe(1_000);
  });

  it('ours: keeps counts only', () => {
    const fire = vi.spyOn(CircuitBreaker.prototype, 'fire');
    const circuit = ours();
    times(1_000, () => new Diary(circuit.protect(of('answer'))));
    expect(fire).toHaveBeenCalledTimes(1_000);
    expect(latenciesKept(fire.mock.contexts[0] as CircuitBreaker)).toBe(0);
    fire.mockRestore();
  });
});

describe('time', () => {
  it('opossum: runs timers while idle, answers through promises, and ignores virtual time', async () => {
    const clock = new SimClock();
    const breaker = bare(() => new Promise(() => {}));
    expect(vi.getTimerCount()).toBe(2);
    let received: unknown;
    void outcome(breaker).then((code) => (received = code));
    clock.advance(3_600_000);
    await Promise.resolve();
    expect(received).toBeUndefined();
    vi.advanceTimersByTime(100);
    expect(breaker.stats.timeouts).toBe(1);
    expect(received).toBeUndefined();
  });

  it('ours: needs no timer while idle, and answers synchronously', () => {
    const circuit = ours();
    expect(vi.getTimerCount()).toBe(0);
    expect(new Diary(circuit.protect(throwError(() => new Error('at once')))).lines).toEqual(['at once']);
    const { diary } = begin(circuit);
    vi.advanceTimersByTime(100);
    expect(diary.lines).toEqual(['CIRCUIT_TIMEOUT']);
  });

  it('ours, with our own state machine: runs entirely in virtual time', () => {
    const clock = new SimClock();
    const circuit = ownCircuit('films', SMALL_POLICY, clock);
    times(4, () => begin(circuit));
    vi.advanceTimersByTime(3_600_000);
    expect(circuit.state).toBe('closed');
    clock.advance(100);
    expect(circuit.state).toBe('open');
    clock.advance(500);
    expect(circuit.state).toBe('half-open');
    expect(vi.getTimerCount()).toBe(0);
  });
});
