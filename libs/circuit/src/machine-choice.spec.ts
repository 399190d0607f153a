import CircuitBreaker from 'opossum';
import { throwError } from 'rxjs';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { SimClock, systemClock } from '@app/time';
import { storeRead } from './circuit-policy.js';
import { circuitMakerFor, manualCircuit } from './machine-choice.js';

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

it.each([
  ['the system clock', systemClock, 'opossum'],
  ['a shifted system clock', { ...systemClock, wallMs: () => 0 }, 'opossum'],
  ['a virtual clock', new SimClock(), 'own'],
])('a circuit on %s uses the matching state machine', (_, clock, machine) =>
  expect(circuitMakerFor(clock)('films', storeRead).statistics().machine).toBe(machine),
);

it('an open circuit does not keep the process alive', () => {
  const timers = vi.spyOn(globalThis, 'setTimeout');
  const counting = circuitMakerFor(systemClock)('films', { ...storeRead, volumeThreshold: 1 });
  const manual = manualCircuit('cache', systemClock, () => {});
  counting.protect(throwError(() => new Error('down'))).subscribe({ error: () => {} });
  manual.open(1_000);
  expect([counting.state, manual.state()]).toEqual(['open', 'open']);
  expect(timers.mock.results.map(({ value }) => (value as NodeJS.Timeout).hasRef())).toEqual([false, false]);
  counting.stop();
  manual.stop();
});

describe.each(['opossum', 'own'])('a manual circuit with the state machine %s', (machine) => {
  function created() {
    vi.useFakeTimers();
    const virtual = new SimClock();
    const onHalfOpen = vi.fn<() => void>();
    const circuit = manualCircuit('cache', machine === 'own' ? virtual : systemClock, onHalfOpen);
    const stateAfter = (durationMs: number): string => {
      virtual.advance(durationMs);
      vi.advanceTimersByTime(durationMs);
      return circuit.state();
    };
    return { circuit, onHalfOpen, stateAfter, timers: () => virtual.pending + vi.getTimerCount() };
  }

  it('stays open for the requested time, and half-open until its owner decides', () => {
    const opened = vi.spyOn(CircuitBreaker.prototype, 'open');
    const { circuit, onHalfOpen, stateAfter, timers } = created();
    expect([circuit.state(), timers()]).toEqual(['closed', 0]);
    circuit.open(100);
    circuit.open(5);
    expect([stateAfter(99), stateAfter(1), stateAfter(60_000)]).toEqual(['open', 'half-open', 'half-open']);
    circuit.open(200);
    expect([stateAfter(199), stateAfter(1)]).toEqual(['open', 'half-open']);
    circuit.close();
    expect([circuit.state(), onHalfOpen.mock.calls.length]).toEqual(['closed', 2]);
    expect(opened.mock.calls.length > 0).toBe(machine === 'opossum');
  });

  it.each(['closed', 'open'])('stays open without a timer if it is stopped while %s', (state) => {
    const { circuit, onHalfOpen, stateAfter, timers } = created();
    if (state === 'open') circuit.open(100);
    circuit.stop();
    circuit.open(100);
    expect([timers(), stateAfter(1_000), onHalfOpen.mock.calls.length]).toEqual([0, 'open', 0]);
  });
});
