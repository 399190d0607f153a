import { SimClock } from '@app/time';
import { describe, expect, it } from 'vitest';
import { watchStatistics } from './circuit-statistics.js';
import { ownCircuit } from './own-circuit.js';
import { SMALL_POLICY, answerOne, begin, open } from './testing/circuit-scene.js';

function watched() {
  const clock = new SimClock();
  const circuit = ownCircuit('films', SMALL_POLICY, clock);
  const received: string[] = [];
  const watching = watchStatistics(circuit, clock, 600).subscribe({
    next: ({ state, window, totals }) => received.push(`${state} ${window.failures}/${window.calls} ${totals.success}`),
    complete: () => received.push('complete'),
  });
  return { clock, circuit, received, watching };
}

describe('watched statistics', () => {
  it('are emitted at once, at each interval, and at each state change', () => {
    const { clock, circuit, received } = watched();
    expect(received).toEqual(['closed 0/0 0']);
    answerOne(circuit);
    clock.advance(599);
    expect(received).toHaveLength(1);
    clock.advance(1);
    expect(received.splice(0)).toEqual(['closed 0/0 0', 'closed 0/1 1']);
    open(circuit);
    expect(received.splice(0)).toEqual(['open 3/4 1']);
    clock.advance(600);
    expect(received.splice(0)).toEqual(['half-open 3/3 1']);
  });

  it('complete when the circuit stops, and hold no timer then or after unsubscribing', () => {
    const { clock, circuit, received } = watched();
    circuit.stop();
    expect(received).toEqual(['closed 0/0 0', 'complete']);
    expect(clock.pending).toBe(0);
    const other = watched();
    begin(other.circuit).diary.leave();
    other.watching.unsubscribe();
    other.clock.advance(5_000);
    expect(other.received).toHaveLength(1);
    expect(other.clock.pending).toBe(0);
  });

  it('of a stopped circuit complete at once', () => {
    const clock = new SimClock();
    const circuit = ownCircuit('films', SMALL_POLICY, clock);
    circuit.stop();
    const received: string[] = [];
    watchStatistics(circuit, clock, 1_000).subscribe({
      next: () => received.push('received'),
      complete: () => received.push('complete'),
    });
    expect(received).toEqual(['complete']);
    expect(clock.pending).toBe(0);
  });
});
