import { concat, NEVER, Observable, of, throwError } from 'rxjs';
import { beforeEach, describe, expect, it } from 'vitest';
import { withTimeout } from '@app/circuit';
import { type ErrorCode, TriptychError, zoneId } from '@app/contracts';
import { SimClock } from '@app/time';
import { write } from '../declaration/method-declaration.js';
import { defineService } from '../declaration/service-declaration.js';
import type { ServiceCall } from '../service.js';
import { contextFor } from '../testing/transport-environment.js';
import { type Instance, withFailover } from './failover.js';

type Probe = Record<'ask' | 'change' | 'put' | 'listen', ServiceCall<unknown, unknown>>;
const declaration = defineService<Probe>('probe', {
  ask: 'read',
  change: 'write',
  put: write({ idempotent: true }),
  listen: 'stream',
});

let clock: SimClock;
/** The instances that were called, in order. An instance's zone is the first letter of its name. */
let called: string[];
let behavior: Record<string, Observable<unknown>>;
beforeEach(() => {
  clock = new SimClock();
  called = [];
  behavior = {};
});

function serviceOn(...names: string[]): Probe {
  const instanceOf = (name: string): Instance => ({
    call(_, request) {
      if (request === 'invalid') throw new TriptychError('REQUEST_INVALID', 'invalid');
      called.push(name);
      return behavior[name] ?? of(name);
    },
    wasNotSent: ({ code }) => code === 'SERVICE_UNREACHABLE',
  });
  const instances = names.map((name) => ({ address: instanceOf(name), zone: name[0]! }));
  return withFailover(declaration, instances, { zone: zoneId('a'), clock });
}

const failing = (code: ErrorCode): Observable<never> => throwError(() => new TriptychError(code, 'failed'));

/** Returns the last reply or the error code. After 100 ms without either, unsubscribes as a circuit's timeout does. */
function run(call: Probe['ask'], request: unknown = {}, deadlineMs = 1_000): unknown {
  let outcome: unknown;
  call(request, contextFor(deadlineMs, clock))
    .pipe(withTimeout(clock, 'probe', { timeoutMs: 100, until: 'end' }))
    .subscribe({ next: (reply) => (outcome = reply), error: ({ code }: TriptychError) => (outcome = code) });
  if (outcome === undefined) clock.advance(100);
  return outcome;
}
const runMany = (count: number, call: Probe['ask']): unknown[] => Array.from({ length: count }, () => run(call));

describe('the choice of address', () => {
  it("takes turns within the caller's zone", () => {
    expect(runMany(4, serviceOn('b1', 'a1', 'a2').ask)).toEqual(['a1', 'a2', 'a1', 'a2']);
  });

  it("takes turns among all addresses if none is in the caller's zone", () => {
    expect(runMany(3, serviceOn('b1', 'c1').ask)).toEqual(['b1', 'c1', 'b1']);
  });

  it('prefers the address with the fewest calls in flight', () => {
    const { ask } = serviceOn('a1', 'a2');
    behavior.a1 = NEVER;
    ask({}, contextFor(1_000, clock)).subscribe();
    expect(runMany(3, ask)).toEqual(['a2', 'a2', 'a2']);
  });

  it('probes a failed address after 1, 2, 4 and then every 8 seconds, and returns to it once it responds', () => {
    const { ask } = serviceOn('a1', 'b1');
    behavior.a1 = failing('SERVICE_UNREACHABLE');
    const probedAt: number[] = [];
    for (let second = 0; second < 24; second++, clock.advance(1_000)) {
      called = [];
      expect(new Set(runMany(10, ask))).toEqual(new Set(['b1']));
      probedAt.push(...called.filter((name) => name === 'a1').map(() => second));
    }
    expect(probedAt).toEqual([0, 1, 3, 7, 15, 23]);
    behavior = {};
    clock.advance(8_000);
    expect(runMany(2, ask)).toEqual(['a1', 'a1']);
  });

  it('avoids an address after three abandoned calls, and then risks only one call at a time', () => {
    const { change } = serviceOn('a1', 'b1');
    behavior.a1 = NEVER;
    expect(runMany(5, change)).toEqual(['CIRCUIT_TIMEOUT', 'CIRCUIT_TIMEOUT', 'CIRCUIT_TIMEOUT', 'b1', 'b1']);
    runMany(10, change);
    clock.advance(1_000);
    called = [];
    for (let call = 0; call < 3; call++) change({}, contextFor(1_000, clock)).subscribe();
    expect(called).toEqual(['a1', 'b1', 'b1']);
  });

  it('probes a hanging address with few calls, even if calls are rare', () => {
    const { change } = serviceOn('a1', 'b1');
    behavior.a1 = NEVER;
    runMany(3, change);
    called = [];
    for (let call = 0; call < 22; call++, clock.advance(60_000)) run(change);
    expect(called.flatMap((name, at) => (name === 'a1' ? [at] : []))).toEqual([10, 21]);
  });

  it('finds the address that has recovered if all are avoided', () => {
    const { ask, change } = serviceOn('a1', 'b1');
    behavior = { a1: failing('SERVICE_FAILED'), b1: failing('SERVICE_FAILED') };
    run(ask);
    behavior = { a1: NEVER };
    expect(runMany(3, change)).toEqual(['CIRCUIT_TIMEOUT', 'b1', 'b1']);
  });

  it('ignores callers that leave immediately, occasional timeouts, silent streams and mistakes', () => {
    const { ask, listen } = serviceOn('a1', 'b1');
    for (let round = 0; round < 3; round++) {
      behavior.a1 = NEVER;
      for (let call = 0; call < 5; call++) ask({}, contextFor(1_000, clock)).subscribe().unsubscribe();
      runMany(5, listen);
      runMany(2, ask);
      behavior.a1 = failing('ITEM_NOT_FOUND');
      expect(run(ask)).toBe('ITEM_NOT_FOUND');
    }
    expect(called).not.toContain('b1');
  });

  it('does not restore an address because of a request that was never sent', () => {
    const { ask } = serviceOn('a1', 'b1');
    behavior.a1 = failing('SERVICE_FAILED');
    runMany(10, ask);
    clock.advance(1_000);
    expect(run(ask, 'invalid')).toBe('REQUEST_INVALID');
    called = [];
    run(ask);
    expect(called).toEqual(['b1']);
  });

  it('sends a retry to another address', () => {
    const { ask } = serviceOn('a1', 'b1');
    behavior.a1 = NEVER;
    const request = {};
    expect([run(ask, request), run(ask, request)]).toEqual(['CIRCUIT_TIMEOUT', 'b1']);
  });

  it('sends a hedge to another address, but not a concurrent call', () => {
    const { ask } = serviceOn('a1', 'b1');
    behavior.a1 = NEVER;
    const context = contextFor(1_000, clock);
    const hedged$ = ask({}, context);
    for (const call$ of [hedged$, ask({}, context), hedged$]) call$.subscribe();
    expect(called).toEqual(['a1', 'a1', 'b1']);
  });

  it('keeps calling the only address, however often it fails', () => {
    const { ask } = serviceOn('a1');
    behavior.a1 = failing('SERVICE_FAILED');
    expect(runMany(2, ask)).toEqual(['SERVICE_FAILED', 'SERVICE_FAILED']);
    behavior = {};
    expect([run(ask), called.length]).toEqual(['a1', 3]);
  });
});

describe('failover within one call', () => {
  it.each([
    ['ask', 'SERVICE_FAILED', 'b1'],
    ['put', 'SERVICE_FAILED', 'b1'],
    ['change', 'SERVICE_UNREACHABLE', 'b1'],
    ['change', 'SERVICE_FAILED', 'SERVICE_FAILED'],
    ['change', 'SERVICE_REJECTED', 'SERVICE_REJECTED'],
    ['ask', 'REQUEST_INVALID', 'REQUEST_INVALID'],
    ['ask', 'DEADLINE_EXCEEDED', 'DEADLINE_EXCEEDED'],
    ['listen', 'SERVICE_UNREACHABLE', 'b1'],
  ] as const)('of %s after %s ends with %s', (method, code, outcome) => {
    behavior.a1 = failing(code);
    expect(run(serviceOn('a1', 'b1')[method])).toBe(outcome);
  });

  it('tries every unreachable address, but sends a request at most three times', () => {
    const names = ['a1', 'a2', 'b1', 'b2', 'c1'];
    for (const [code, attempts] of [
      ['SERVICE_UNREACHABLE', 5],
      ['SERVICE_FAILED', 3],
    ] as const) {
      called = [];
      for (const name of names) behavior[name] = failing(code);
      expect([run(serviceOn(...names).ask), called]).toEqual([code, names.slice(0, attempts)]);
    }
  });

  it('reports that a write may have taken effect, even if the last attempt had none', () => {
    behavior = { a1: failing('SERVICE_FAILED'), b1: failing('SERVICE_UNREACHABLE') };
    expect(run(serviceOn('a1', 'b1').put)).toBe('SERVICE_FAILED');
  });

  it('reports the failure of an instance rather than a later failure to connect', () => {
    behavior = { a1: failing('SERVICE_FAILED'), b1: failing('SERVICE_UNREACHABLE') };
    expect([run(serviceOn('a1', 'b1').ask), called]).toEqual(['SERVICE_FAILED', ['a1', 'b1']]);
  });

  it('stops at the deadline', () => {
    behavior.a1 = new Observable((subscriber) => clock.after(50, () => failing('SERVICE_FAILED').subscribe(subscriber)));
    expect([run(serviceOn('a1', 'b1').ask, {}, 50), called]).toEqual(['SERVICE_FAILED', ['a1']]);
  });

  it('does not restart a stream that has emitted', () => {
    behavior.a1 = concat(of('event'), failing('SERVICE_UNREACHABLE'));
    expect([run(serviceOn('a1', 'b1').listen), called]).toEqual(['SERVICE_UNREACHABLE', ['a1']]);
  });
});
