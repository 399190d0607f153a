/** For leak tests: callers unsubscribe before, during and after the response, and the dependency sometimes fails. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { SeededRandom } from '@app/time';
import { Observable, type Subscriber, type Subscription } from 'rxjs';
import { SMALL_POLICY, type CircuitWorld } from './circuit-scene.js';

const FLYING_COUNT = 40;

/** The resources that remain after all calls have ended. The heap is measured in bytes. */
export interface Remains {
  readonly leavers: number;
  readonly subscriptions: number;
  readonly permits: number;
  readonly timers: number;
  readonly heapGrowthBytes: number;
}

/** Makes `callCount` calls through a circuit and cancels most of them, after a warm-up with a tenth as many. */
export async function leaveAtRandom(world: CircuitWorld, callCount: number): Promise<Remains> {
  const policy = { ...SMALL_POLICY, capacity: 64, volumeThreshold: 20, slow: { callMs: 60, rateThreshold: 0.9 } };
  const circuit = world.circuit(policy);
  return remainsOf(callCount, {
    protect: (call$) => circuit.protect(call$),
    advance: (durationMs) => world.advance(durationMs),
    end: () => {
      world.advance(policy.timeoutMs);
      const { inFlight } = circuit.statistics();
      circuit.stop();
      return { permits: inFlight, timers: world.pendingTimers() };
    },
  });
}

/** The protection under test. */
export interface ProtectedCalls {
  readonly protect: (call$: Observable<string>) => Observable<string>;
  readonly advance: (durationMs: number) => void;
  /** Lets all timers run out, stops what can be stopped, and counts what is still held. */
  end(): { readonly permits: number; readonly timers: number };
}

/** Like `leaveAtRandom`, through any protection. */
export async function remainsOf(callCount: number, protection: ProtectedCalls): Promise<Remains> {
  callAtRandom(protection, Math.ceil(callCount / 10));
  const before = await heapBytes();
  const { leavers, live } = callAtRandom(protection, callCount);
  const held = protection.end();
  return { leavers, subscriptions: live(), ...held, heapGrowthBytes: (await heapBytes()) - before };
}

/** Each step begins one call and ends a random one in flight. `live` counts the dependency's subscriptions. */
function callAtRandom({ protect, advance }: ProtectedCalls, callCount: number): { leavers: number; live: () => number } {
  const random = new SeededRandom(41);
  let live = 0;
  let leavers = 0;
  let latest: Subscriber<string> | undefined;
  const call$ = protect(
    new Observable<string>((subscriber) => {
      latest = subscriber;
      live++;
      return () => live--;
    }),
  );
  const listener = { next() {}, error() {}, complete() {} };
  const flying: { readonly caller: Subscription; readonly called: Subscriber<string> | undefined }[] = [];
  let failing = false;
  const leave = (caller: Subscription) => {
    if (!caller.closed) leavers++;
    caller.unsubscribe();
  };
  for (let i = 0; i < callCount; i++) {
    if (random.below(failing ? 200 : 4_000) === 0) failing = !failing;
    latest = undefined;
    const caller = call$.subscribe(listener);
    const begun = { caller, called: latest };
    if (flying.length < FLYING_COUNT) flying.push(begun);
    const at = random.below(flying.length);
    const ended = flying[at]!;
    flying[at] = begun;
    const fate = random.fraction();
    if (fate < (failing ? 0.9 : 0.01)) ended.called?.error(new Error('dependency failed'));
    else if (fate < 0.12) ended.called?.complete();
    else if (fate < 0.2) ended.called?.next('answer');
    leave(ended.caller);
    if (random.below(20) === 0) advance(random.below(15));
  }
  for (const { caller } of flying) leave(caller);
  return { leavers, live: () => live };
}

/** Measures the heap after opossum's pending microtasks and a full garbage collection. */
export async function heapBytes(): Promise<number> {
  await Promise.resolve();
  setFlagsFromString('--expose-gc');
  (runInNewContext('gc') as () => void)();
  return process.memoryUsage().heapUsed;
}
