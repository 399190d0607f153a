/**
 * Calls every export of the circuit library with extreme arguments. All requests of a process share a circuit, a bulkhead and a
 * collapser, so a bad call must keep no slot, fail no other call of its batch, and throw nothing from a timer.
 */
import * as fc from 'fast-check';
import { isObservable, Observable, of, Subscription } from 'rxjs';
import { extremeOf } from '@app/store/testing';
import { SeededRandom, SimClock } from '@app/time';
import * as library from '../../../../libs/published/src/circuit.js';
import { methodsOf } from './methods-of.js';

/** Null marks a method that only the library calls, or that stops its object. */
type Samples = Record<string, readonly unknown[] | null>;

function sharedParts(random: SeededRandom) {
  const clock = new SimClock();
  const later = <T>(value: T) =>
    new Observable<T>((subscriber) => clock.after(5, () => (subscriber.next(value), subscriber.complete())));
  const context = () =>
    ({
      deadlineMs: clock.monotonicMs() + 500,
      traceId: 't',
      priority: 'read',
      principal: { kind: 'service', name: 'a' },
    }) as const;
  const make = (name: string, policy: library.CircuitPolicy) => library.ownCircuit(name, policy, clock);
  const load = (keys: readonly string[]) => later(keys.map((key) => ({ key, value: key })));
  const registry = new library.CircuitRegistry({}, make, library.generalCall);
  const circuit = random.pick([make, library.opossumCircuit])('shared', library.generalCall);
  const bulkhead = new library.Bulkhead('shared', library.shortLine, clock);
  const budget = new library.ExtraLoadBudget(library.tenPercentMore);
  const collapser = new library.Collapser<string, string>(library.pageLookups, clock, load);
  const protection = {
    clock,
    circuit,
    bulkhead,
    extraLoad: { budget, random, retry: library.briefRetry, hedge: library.lateHedge },
  };
  const [call$, kept, options] = [later(1), { entriesMax: 2, ageMaxMs: 100 }, { idempotent: true, deadlineMs: 1e9 }];
  const error = { code: 'CIRCUIT_OPEN', cause: { code: 'ECONNRESET' } };
  const exported: Samples = {
    Bulkhead: ['a', library.shortLine, clock],
    CircuitRegistry: [{ a: library.storeRead }, make, library.generalCall],
    Collapser: [library.pageLookups, clock, load],
    ExtraLoadBudget: [library.tenPercentMore],
    LastAnswers: [kept, clock],
    RequestCache: [{ entriesMax: 2, valuesMax: 2 }],
    TriptychError: ['REQUEST_INVALID', 'a', { a: 1 }],
    isProgrammingError: [error],
    isTransient: [error],
    isUnavailable: [error],
    opossumCircuit: ['a', library.storeWrite],
    ownCircuit: ['a', library.serviceRead, clock],
    protect: [call$, protection, options],
    throughBulkhead: [bulkhead],
    throughCircuit: [circuit],
    watchStatistics: [circuit, clock, 100],
    withDeadline: [clock, 1e9],
    withFallback: [() => of(1)],
    withHedge: [library.lateHedge, { clock, budget }],
    withRetry: [library.briefRetry, options, { clock, random, budget }],
    withTimeout: [clock, 'a', { timeoutMs: 10, until: 'end' }],
  };
  const targets: [object: any, samples: Samples][] = [
    [{ ...library }, exported],
    [registry, { circuit: ['a', 'b'], retire: ['a', 'b'], all: [], stop: null, make: null }],
    [bulkhead, { protect: [call$], statistics: [], release: null, refuse: null }],
    [budget, { earn: [], spend: ['retry'], statistics: [] }],
    [
      collapser,
      {
        load: ['a', { ...context(), deadlineMs: 1e9 }],
        loadAll: [['a', 'b'], { ...context(), deadlineMs: 1e9 }],
        statistics: [],
        batchCall: null,
        groupOf: null,
      },
    ],
    [
      new library.LastAnswers(kept, clock),
      { remembering: ['a'], recall: ['a'], last: ['a'], recent: ['a', 10], remember: ['a', 1] },
    ],
    [new library.RequestCache(), { get: ['a', () => call$], has: ['a'], forget: ['a'], clear: [], statistics: [] }],
  ];
  const ordinaryCall = () => library.protect(collapser.load('ordinary', context()), protection);
  return { clock, circuit, bulkhead, call$, targets, ordinaryCall };
}

it('fails a call with extreme arguments alone, and keeps no slot for it', { timeout: 0 }, async () => {
  const property = fc.property(fc.noBias(fc.nat()), (seed) => {
    const random = new SeededRandom(seed);
    const { clock, circuit, bulkhead, call$, targets, ordinaryCall } = sharedParts(random);
    for (const [object, samples] of targets)
      for (const method of methodsOf(object)) {
        expect(Object.keys(samples)).toContain(method);
        if (samples[method] === null) continue;
        const changed: string[] = [];
        const args = extremeOf(samples[method], random.below(3), random, (path) => changed.push(path)) as unknown[];
        const outcomes: unknown[] = [];
        const extreme = new Subscription();
        ordinaryCall().subscribe({ next: (value) => outcomes.push(value), error: (error) => outcomes.push(error) });
        try {
          const result = /^[A-Z]/.test(method) ? new object[method](...args) : object[method](...args);
          const result$ = typeof result === 'function' ? call$.pipe(result) : result;
          if (isObservable(result$)) extreme.add(result$.subscribe({ error() {} }));
          else if (method.endsWith('Circuit')) result.stop();
        } catch (error) {
          if (changed.length === 0) throw error;
        }
        const what = `${method} with ${changed.join(' and ')}`;
        expect(() => clock.advance(60), what).not.toThrow();
        extreme.unsubscribe();
        expect([outcomes, circuit.statistics().inFlight, bulkhead.statistics().inFlight], what).toEqual([['ordinary'], 0, 0]);
      }
    circuit.stop();
  });
  await fc.assert(property, { numRuns: 100, endOnFailure: true });
});
