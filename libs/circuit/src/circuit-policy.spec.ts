import { InvariantViolation, TriptychError, type ErrorCode } from '@app/contracts';
import { SimClock } from '@app/time';
import { describe, expect, it } from 'vitest';
import { assertPolicy, serviceRead, storeRead, storeWrite, type CircuitPolicy } from './circuit-policy.js';
import { ownCircuit } from './own-circuit.js';
import { begin } from './testing/circuit-scene.js';

describe('a policy', () => {
  it.each([storeRead, storeWrite, serviceRead])('shipped as a preset is valid and frozen', (preset) => {
    expect(() => assertPolicy(preset)).not.toThrow();
    expect(Object.isFrozen(preset) && Object.isFrozen(preset.window)).toBe(true);
  });

  it('can be overridden field by field, as docs/extend/circuits.md shows', () => {
    expect(() => assertPolicy({ ...serviceRead, timeoutMs: 500 })).not.toThrow();
  });

  it.each<[string, Partial<CircuitPolicy>]>([
    ['timeoutMs', { timeoutMs: 0 }],
    ['timeoutMs', { timeoutMs: Infinity }],
    ['timeoutMs', { timeoutMs: 2 ** 31 }],
    ['openMs', { openMs: -1 }],
    ['openMs', { openMs: Number.NaN }],
    ['capacity', { capacity: 0 }],
    ['capacity', { capacity: 1.5 }],
    ['volumeThreshold', { volumeThreshold: 0 }],
    ['probeCount', { probeCount: 0 }],
    ['failureRateThreshold', { failureRateThreshold: 0 }],
    ['failureRateThreshold', { failureRateThreshold: 50 }],
    ['slow.callMs', { slow: { callMs: 0, rateThreshold: 0.5 } }],
    ['slow.callMs', { slow: { callMs: 1_501, rateThreshold: 0.5 } }],
    ['slow.rateThreshold', { slow: { callMs: 100, rateThreshold: 2 } }],
    ['window.durationMs', { window: { kind: 'time', durationMs: 0, bucketCount: 10 } }],
    ['window.bucketCount', { window: { kind: 'time', durationMs: 1_000, bucketCount: 0 } }],
    ['window.callCount', { window: { kind: 'count', callCount: 0 } }],
    ['volumeThreshold', { window: { kind: 'count', callCount: 9 } }],
  ])('is refused if its %s is invalid: %o', (field, change) => {
    expect(() => assertPolicy({ ...storeRead, ...change })).toThrow(InvariantViolation);
    expect(() => assertPolicy({ ...storeRead, ...change })).toThrow(field);
  });
});

describe.each([storeRead, storeWrite])('the circuit of a store node', (policy) => {
  /** Returns the circuit's state after twenty concurrent calls have each failed after `tookMs`. */
  const stateAfter = (tookMs: number, code: ErrorCode): string => {
    const clock = new SimClock();
    const circuit = ownCircuit('a1', policy, clock);
    const calls = Array.from({ length: 20 }, () => begin(circuit).call);
    clock.advance(tookMs);
    for (const call of calls) call.fail(new TriptychError(code, code));
    return circuit.state;
  };

  it.each<[ErrorCode, number]>([
    ['STORE_READ_TIMEOUT', 150],
    ['STORE_READ_TIMEOUT', 1_499],
    ['STORE_WRITE_TIMEOUT', 1_499],
    ['WIRE_DEADLINE', 150],
    ['DEADLINE_EXCEEDED', 150],
  ])('stays closed if other nodes are late or callers are impatient: %s after %i ms', (code, tookMs) => {
    expect(stateAfter(tookMs, code)).toBe('closed');
  });

  it('opens for a read-only node only if it guards writes', () => {
    expect(stateAfter(1, 'STORE_READ_ONLY')).toBe(policy === storeWrite ? 'open' : 'closed');
  });

  it('opens when the node fails or hangs, whichever timer finds out', () => {
    expect([stateAfter(1_499, 'WIRE_DEADLINE'), stateAfter(1_500, 'WIRE_DEADLINE'), stateAfter(1, 'STORE_FAILED')]).toEqual([
      'open',
      'open',
      'open',
    ]);
  });
});
