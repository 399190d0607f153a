import { SeededRandom, SimClock } from '@app/time';
import { describe, expect, it } from 'vitest';
import { DEADLINE_TICK_MS, DeadlineQueue } from './deadline-queue.js';

describe('the deadline queue', () => {
  it('expires each deadline once, never early and at most a tick late, unless it was removed', () => {
    const clock = new SimClock();
    const random = new SeededRandom(1);
    const queue = new DeadlineQueue(clock);
    const struck = new Map<number, number>();
    const entries = Array.from({ length: 500 }, (_, i) => ({
      deadlineMs: random.fraction() * 100,
      expire: () => void struck.set(i, (struck.get(i) ?? 0) + clock.monotonicMs()),
    }));
    for (const entry of entries) queue.add(entry, 0);
    const removed = new Set([...entries.keys()].filter((i) => i % 3 === 0));
    for (const i of removed) queue.remove(entries[i]!);
    clock.advance(200);
    for (const [i, { deadlineMs }] of entries.entries()) {
      if (removed.has(i)) expect(struck.has(i)).toBe(false);
      else expect(struck.get(i)! - deadlineMs).toSatisfy((late: number) => late >= 0 && late <= DEADLINE_TICK_MS + 1);
    }
    expect(clock.pending).toBe(0);
  });

  it('keeps a single timer, which outlives the last call only while calls are frequent and the queue is open', () => {
    const clock = new SimClock();
    const queue = new DeadlineQueue(clock);
    const entries = Array.from({ length: 100 }, (_, i) => ({ deadlineMs: 50 + 3 * i, expire: () => expect.unreachable() }));
    for (const outliving of [0, 1]) {
      for (const entry of entries) queue.add(entry, 0);
      expect(clock.pending).toBe(1);
      for (const entry of entries) queue.remove(entry);
      expect(clock.pending).toBe(outliving);
    }
    queue.close();
    expect(clock.pending).toBe(0);
    queue.remove(entries[0]!);
  });

  it('does not wake for rare calls that have ended beside a waiting call, which still expires on time', () => {
    const clock = new SimClock();
    const firedAtMs: number[] = [];
    const queue = new DeadlineQueue({
      wallMs: () => clock.wallMs(),
      monotonicMs: () => clock.monotonicMs(),
      after: (delayMs, task) =>
        clock.after(delayMs, () => {
          firedAtMs.push(clock.monotonicMs());
          task();
        }),
    });
    const struck: number[] = [];
    queue.add({ deadlineMs: 60_000, expire: () => struck.push(clock.monotonicMs()) }, 0);
    for (let call = 0; call < 50; call++) {
      clock.advance(700);
      const entry = { deadlineMs: clock.monotonicMs() + 1_000, expire: () => expect.unreachable() };
      queue.add(entry, clock.monotonicMs());
      clock.advance(1);
      queue.remove(entry);
    }
    clock.advance(60_000);
    expect([firedAtMs, struck]).toEqual([[60_000], [60_000]]);
  });

  it('expires on time an entry that is due before all others, and continues when the earliest was removed', () => {
    const clock = new SimClock();
    const queue = new DeadlineQueue(clock);
    const struck: [number, number][] = [];
    const at = (deadlineMs: number) => ({ deadlineMs, expire: () => void struck.push([deadlineMs, clock.monotonicMs()]) });
    const removed = at(20);
    for (const entry of [at(100), removed, at(60)]) queue.add(entry, 0);
    queue.remove(removed);
    clock.advance(30);
    queue.add(at(40), 30);
    clock.advance(200);
    expect(struck).toEqual([
      [40, 40],
      [60, 60],
      [100, 100],
    ]);
    expect(clock.pending).toBe(0);
  });

  it('does not expire a call whose answer arrived while the process was stalled: the answer is read first', () => {
    const clock = new SimClock();
    const stalled = {
      wallMs: () => clock.wallMs(),
      monotonicMs: () => clock.monotonicMs(),
      after: (delayMs: number, task: () => void) => clock.after(Math.max(delayMs, 500 - clock.monotonicMs()), task),
    };
    const queue = new DeadlineQueue(stalled);
    const answered = { deadlineMs: 50, expire: () => expect.unreachable() };
    const struck: number[] = [];
    queue.add(answered, 0);
    queue.add({ deadlineMs: 50, expire: () => struck.push(clock.monotonicMs()) }, 0);
    clock.after(501, () => queue.remove(answered));
    clock.advance(1_000);
    expect(struck).toEqual([510]);
  });

  it('lets a second response be read after a stall, although the first one has ended the earliest call', () => {
    const clock = new SimClock();
    const queue = new DeadlineQueue({
      wallMs: () => clock.wallMs(),
      monotonicMs: () => clock.monotonicMs(),
      after: (delayMs, task) => clock.after(Math.max(delayMs, 500 - clock.monotonicMs()), task),
    });
    for (const [at, deadlineMs] of [50, 60].entries()) {
      const entry = { deadlineMs, expire: () => expect.unreachable() };
      queue.add(entry, 0);
      clock.after(501 + 4 * at, () => queue.remove(entry));
    }
    clock.advance(1_000);
    expect(clock.pending).toBe(0);
  });

  it('does not expire an entry that another one of the same tick removed', () => {
    const clock = new SimClock();
    const queue = new DeadlineQueue(clock);
    const second = { deadlineMs: 10, expire: () => expect.unreachable() };
    queue.add({ deadlineMs: 10, expire: () => queue.remove(second) }, 0);
    queue.add(second, 0);
    clock.advance(20);
    expect(clock.pending).toBe(0);
  });

  it('expires a past deadline at once, and treats one beyond the range of timers as none', () => {
    const clock = new SimClock();
    clock.advance(1000);
    const queue = new DeadlineQueue(clock);
    let struck = 0;
    queue.add({ deadlineMs: 500, expire: () => struck++ }, 1000);
    for (const deadlineMs of [Infinity, NaN, 1e15]) queue.add({ deadlineMs, expire: () => expect.unreachable() }, 1000);
    expect(clock.pending).toBe(1);
    clock.advance(1);
    expect(struck).toBe(1);
    queue.remove({ deadlineMs: Infinity, expire: () => {} });
  });
});
