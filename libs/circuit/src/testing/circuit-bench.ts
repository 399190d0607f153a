/**
 * Measures the CPU cost of a call through a closed circuit against a bare subscription. Compare results only within one run.
 * circuit-bench.spec.ts runs a small version, to keep it working.
 */
import { type CallContext, serviceContext } from '@app/contracts';
import { systemClock, systemRandom } from '@app/time';
import CircuitBreaker from 'opossum';
import { Observable, from, of, type Subscriber } from 'rxjs';
import { storeRead } from '../circuit-policy.js';
import { Bulkhead, shortLine, throughBulkhead } from '../operators/bulkhead.js';
import { Collapser, pageLookups } from '../operators/collapser.js';
import { ExtraLoadBudget, tenPercentMore } from '../operators/extra-load-budget.js';
import { protect, type Protection } from '../operators/protect.js';
import { RequestCache } from '../operators/request-cache.js';
import { withFallback } from '../operators/with-fallback.js';
import { lateHedge, withHedge } from '../operators/with-hedge.js';
import { briefRetry, withRetry } from '../operators/with-retry.js';
import { withDeadline } from '../operators/with-timeout.js';
import { opossumCircuit } from '../opossum-circuit.js';
import { ownCircuit } from '../own-circuit.js';

/**
 * CPU microseconds per call (user and system, all threads). Each value is the minimum over all rounds, which filters out
 * unrelated load.
 */
export interface CircuitBenchResult {
  /** An asynchronous response, as over a network. The circuit has to set and clear a timeout. */
  readonly later: { readonly bare: number; readonly own: number; readonly opossum: number };
  /** A synchronous response, as from a cache. */
  readonly atOnce: { readonly bare: number; readonly own: number; readonly opossum: number };
  /** A rejection by an open circuit, including the error's stack trace. */
  readonly refused: { readonly own: number; readonly opossum: number };
  /** Plain opossum with a settled promise, compared with awaiting the promise directly. */
  readonly promise: { readonly bare: number; readonly opossumAlone: number };
  /** The overhead of each operator on a successful call. `protected` combines all of them except the fallback. */
  readonly operators: Readonly<Record<OperatorName, number>>;
  /** The cost of one lookup out of 50, when batched and when cached. */
  readonly lookup: { readonly collapsed: number; readonly cached: number };
}

export type OperatorName = 'deadline' | 'bulkhead' | 'retry' | 'hedge' | 'fallback' | 'protected';

/**
 * @param callCount calls per round and case
 * @param roundCount number of rounds, each of which runs all cases
 */
export async function circuitBench(callCount: number, roundCount: number): Promise<CircuitBenchResult> {
  const own = ownCircuit('bench', storeRead, systemClock);
  const opossum = opossumCircuit('bench', storeRead);
  const staysOpen = { ...storeRead, openMs: 600_000 };
  const openOwn = ownCircuit('bench', staysOpen, systemClock);
  const openOpossum = opossumCircuit('bench', staysOpen);
  const alone = new CircuitBreaker(() => Promise.resolve(1), { timeout: storeRead.timeoutMs, capacity: storeRead.capacity });
  for (const circuit of [openOwn, openOpossum]) {
    for (let i = 0; i < storeRead.volumeThreshold; i++) circuit.protect(failing$).subscribe(LISTENER);
  }

  const clock = systemClock;
  const bulkhead = new Bulkhead('bench', shortLine, clock);
  const extraLoad = { budget: new ExtraLoadBudget(tenPercentMore), random: systemRandom, retry: briefRetry, hedge: lateHedge };

  const cases: Record<string, () => void | Promise<void>> = {
    laterBare: () => answeredLater(callCount, (call$) => call$),
    laterOwn: () => answeredLater(callCount, (call$) => own.protect(call$)),
    laterOpossum: () => answeredLater(callCount, (call$) => opossum.protect(call$)),
    atOnceBare: () => subscribed(callCount, () => one$),
    atOnceOwn: () => subscribed(callCount, () => own.protect(one$)),
    atOnceOpossum: () => subscribed(callCount, () => opossum.protect(one$)),
    refusedOwn: () => subscribed(callCount, () => openOwn.protect(one$)),
    refusedOpossum: () => subscribed(callCount, () => openOpossum.protect(one$)),
    promiseBare: () => awaited(callCount, () => Promise.resolve(1)),
    opossumAlone: () => awaited(callCount, () => alone.fire()),
    ...operatorCases(callCount, { clock, circuit: own, bulkhead, extraLoad }),
    collapsed: () => gathered(callCount),
    cached: () => remembered(callCount),
  };
  const taken = new Map<string, number[]>();
  for (let round = 0; round < roundCount; round++) {
    for (const [name, run] of Object.entries(cases)) {
      const began = process.cpuUsage();
      await run();
      const { user, system } = process.cpuUsage(began);
      const us = (user + system) / callCount;
      taken.set(name, [...(taken.get(name) ?? []), us]);
    }
  }
  for (const circuit of [own, opossum, openOwn, openOpossum]) circuit.stop();
  alone.shutdown();

  const lowest = (name: string): number => Math.min(...taken.get(name)!);
  return {
    later: { bare: lowest('laterBare'), own: lowest('laterOwn'), opossum: lowest('laterOpossum') },
    atOnce: { bare: lowest('atOnceBare'), own: lowest('atOnceOwn'), opossum: lowest('atOnceOpossum') },
    refused: { own: lowest('refusedOwn'), opossum: lowest('refusedOpossum') },
    promise: { bare: lowest('promiseBare'), opossumAlone: lowest('opossumAlone') },
    operators: {
      deadline: lowest('deadline'),
      bulkhead: lowest('bulkhead'),
      retry: lowest('retry'),
      hedge: lowest('hedge'),
      fallback: lowest('fallback'),
      protected: lowest('protected'),
    },
    lookup: { collapsed: lowest('collapsed'), cached: lowest('cached') },
  };
}

type Protected = Required<Pick<Protection, 'clock' | 'circuit' | 'bulkhead' | 'extraLoad'>>;

function operatorCases(callCount: number, protection: Protected): Record<OperatorName, () => void> {
  const { clock, bulkhead, extraLoad } = protection;
  const { budget, random } = extraLoad;
  const options = () => ({ idempotent: true, deadlineMs: clock.monotonicMs() + 300 });
  const measured = (operator: (call$: Observable<number>) => Observable<unknown>) => () => answeredLater(callCount, operator);
  return {
    deadline: measured((call$) => call$.pipe(withDeadline(clock, clock.monotonicMs() + 300))),
    bulkhead: measured((call$) => call$.pipe(throughBulkhead(bulkhead))),
    retry: measured((call$) => call$.pipe(withRetry(briefRetry, options(), { clock, random, budget }))),
    hedge: measured((call$) => call$.pipe(withHedge(lateHedge, { clock, budget }))),
    fallback: measured((call$) => call$.pipe(withFallback(() => one$))),
    protected: measured((call$) => protect(call$, protection, options())),
  };
}

const KEYS = Array.from({ length: pageLookups.keysMax }, (_, key) => key);
const CONTEXT: CallContext = serviceContext('bench', Infinity, 'read');

/** Each batch is full, so it is sent and completed synchronously. */
function gathered(callCount: number): void {
  const policy = { windowMs: 1, keysMax: KEYS.length };
  const collapser = new Collapser<number, number>(policy, systemClock, (keys) => from(keys.map((key) => ({ key, value: key }))));
  for (let i = 0; i < callCount; i++) collapser.load(KEYS[i % KEYS.length]!, CONTEXT).subscribe(LISTENER);
}

function remembered(callCount: number): void {
  const cache = new RequestCache<number>();
  for (let i = 0; i < callCount; i++) cache.get(KEYS[i % KEYS.length]!, () => one$).subscribe(LISTENER);
}

const one$ = of(1);
const failing$ = new Observable<number>((subscriber) => subscriber.error(new Error('bench')));
const LISTENER = { next() {}, error() {}, complete() {} };

function subscribed(callCount: number, make: () => Observable<number>): void {
  for (let i = 0; i < callCount; i++) make().subscribe(LISTENER);
}

function answeredLater(callCount: number, protect: (call$: Observable<number>) => Observable<unknown>): void {
  let answering: Subscriber<number> | undefined;
  const call$ = new Observable<number>((subscriber) => {
    answering = subscriber;
  });
  for (let i = 0; i < callCount; i++) {
    protect(call$).subscribe(LISTENER);
    answering!.next(i);
    answering!.complete();
  }
}

async function awaited(callCount: number, make: () => Promise<unknown>): Promise<void> {
  for (let i = 0; i < callCount; i++) await make();
}
