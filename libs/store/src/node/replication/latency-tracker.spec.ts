import { nodeId } from '@app/contracts';
import { SimClock } from '@app/time';
import { describe, expect, it } from 'vitest';
import { LatencyTracker } from './latency-tracker.js';

const B1 = nodeId('b1');

class Scene {
  readonly clock = new SimClock();
  readonly tracker = new LatencyTracker(this.clock);

  /** Sequential requests, each answered after `latencyMs`. */
  answers(latencyMs: number, count: number): void {
    for (let i = 0; i < count; i++) {
      const request = this.tracker.requestSent(B1);
      this.clock.advance(latencyMs);
      request.answered();
    }
  }

  /** A request that was cancelled or timed out after `waitedMs`. */
  inVain(waitedMs: number): void {
    const request = this.tracker.requestSent(B1);
    this.clock.advance(waitedMs);
    request.unanswered();
  }
}

describe('[D1] the latency of a replica', () => {
  it('is unknown before the first reply, then a recent average', () => {
    const scene = new Scene();
    expect(scene.tracker.latencyMs(B1)).toBeNull();
    scene.answers(2, 1);
    expect(scene.tracker.latencyMs(B1)).toBe(2);
    scene.answers(8, 300);
    expect(scene.tracker.latencyMs(B1)).toBeGreaterThan(7);
  });

  it('is the age of the oldest unanswered request if that is more, so a replica that hangs looks slow at once', () => {
    const scene = new Scene();
    scene.answers(2, 100);
    const [first, second] = [scene.tracker.requestSent(B1), scene.tracker.requestSent(B1)];
    scene.clock.advance(40);
    expect(scene.tracker.latencyMs(B1)).toBe(40);
    first.answered();
    scene.clock.advance(2);
    expect(scene.tracker.latencyMs(B1)).toBe(42);
    second.answered();
    expect(scene.tracker.latencyMs(B1)).toBeLessThan(10);
  });

  it('is infinite after three late requests in a row, until one is answered', () => {
    const scene = new Scene();
    scene.answers(2, 100);
    scene.inVain(50);
    scene.inVain(50);
    expect(scene.tracker.latencyMs(B1)).toBeLessThan(60);
    scene.inVain(50);
    expect(scene.tracker.latencyMs(B1)).toBe(Infinity);
    scene.answers(2, 1);
    expect(scene.tracker.latencyMs(B1)).toBeLessThan(60);
    scene.inVain(50);
    expect(scene.tracker.latencyMs(B1)).toBeLessThan(60);
  });

  it('is not changed by requests cancelled early, nor by undelivered ones', () => {
    const scene = new Scene();
    scene.answers(2, 100);
    for (let i = 0; i < 10; i++) {
      scene.inVain(1);
      scene.tracker.requestSent(B1).dropped();
    }
    expect(scene.tracker.latencyMs(B1)).toBeCloseTo(2);
  });

  it('[D8] does not include time during which this process stood still', () => {
    const scene = new Scene();
    scene.answers(2, 100);
    const request = scene.tracker.requestSent(B1);
    scene.clock.advance(5_000);
    scene.tracker.stalled();
    expect(scene.tracker.latencyMs(B1)).toBeLessThan(3);
    scene.clock.advance(1);
    request.answered();
    expect(scene.tracker.latencyMs(B1)).toBeCloseTo(2);
  });
});

describe('[D4] a replica is late', () => {
  it('after 30 ms while little is known about it, then after its own 99th percentile', () => {
    const scene = new Scene();
    expect(scene.tracker.hedgeDelayMs(B1)).toBe(30);
    scene.answers(12, 30);
    expect(scene.tracker.hedgeDelayMs(B1)).toBe(30);
    for (let i = 0; i < 100; i++) {
      scene.answers(4, 9);
      scene.answers(20, 1);
    }
    expect(scene.tracker.hedgeDelayMs(B1)).toBeGreaterThanOrEqual(20);
    expect(scene.tracker.hedgeDelayMs(B1)).toBeLessThan(23);
  });

  it('never before 5 ms, and always after 100 ms', () => {
    const scene = new Scene();
    scene.answers(0.4, 400);
    expect(scene.tracker.hedgeDelayMs(B1)).toBe(5);
    scene.clock.advance(20_000);
    expect(scene.tracker.hedgeDelayMs(B1)).toBe(30);
    scene.answers(190, 50);
    expect(scene.tracker.hedgeDelayMs(B1)).toBe(100);
  });

  it('no earlier than after twice its median, so that cancelling late requests does not make more of them late', () => {
    const scene = new Scene();
    scene.answers(10, 200);
    expect(scene.tracker.hedgeDelayMs(B1)).toBeGreaterThanOrEqual(20);
    expect(scene.tracker.hedgeDelayMs(B1)).toBeLessThan(23);
  });

  it('no later because of cancelled requests: a hedge does not delay the next one', () => {
    const scene = new Scene();
    scene.answers(6, 100);
    const beforeMs = scene.tracker.hedgeDelayMs(B1);
    for (let i = 0; i < 20; i++) {
      scene.inVain(beforeMs + 1);
      scene.answers(6, 5);
    }
    expect(scene.tracker.hedgeDelayMs(B1)).toBe(beforeMs);
  });
});
