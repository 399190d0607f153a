import { map, type Observable, of } from 'rxjs';
import { expect, it } from 'vitest';
import { ownCircuit, type Served } from '@app/circuit';
import type { CallContext, TriptychError } from '@app/contracts';
import { DEFAULT_SETTINGS } from '@app/settings';
import { SeededRandom, SimClock } from '@app/time';
import { read } from '../declaration/method-declaration.js';
import { defineService } from '../declaration/service-declaration.js';
import { contextFor, gatewayEnvironment } from '../testing/transport-environment.js';
import type { ServiceFault } from './service-faults.js';
import { ServiceRegistry } from './service-registry.js';

const DRILL = 'drill-01';
const REAL = 'a-real-user';
const POLICY = { timeoutMs: 100, retry: false, hedge: false };
const SIMILAR = defineService(
  'similar',
  {
    to: read<string, string>({ fallback: () => 'fallback' }),
    last: read<string, string>({ fallback: 'last' }),
    strict: read<string, string>({}),
    shared: read<{ ids: string[] }, { found: string[] }>({ public: true, batch: { keys: 'ids', values: 'found' } }),
  },
  POLICY,
);
const PAGE = defineService('page', { get: read<string, string>({ fallback: () => 'fallback' }) }, POLICY);

function scene() {
  const clock = new SimClock();
  const registry = new ServiceRegistry({
    ...gatewayEnvironment(undefined, clock),
    random: new SeededRandom(1),
    name: 'gateway-a',
    settings: { current: DEFAULT_SETTINGS },
    log: { error: () => {} },
    tracing: null,
    makeCircuit: (name, policy) => ownCircuit(name, policy, clock),
    requireAccess: () => {},
  });
  const real = (): Observable<string> => of('real');
  const shared = ({ ids }: { ids: string[] }) => of({ found: ids });
  const similar = registry.register(SIMILAR, { to: real, last: real, strict: real, shared });
  const page = registry.register(PAGE, { get: (film: string, context: CallContext) => similar.strict(film, context) });
  const contextOf = (trace: string): CallContext => ({ ...contextFor(1_000, clock), traceId: `${trace}-1` });
  /** Returns the reply or the error code of each call, in order. */
  const outcomes = (...calls: Observable<string>[]): string[] => {
    const seen: string[] = calls.map(() => 'pending');
    for (const [at, call$] of calls.entries())
      call$.subscribe({ next: (value) => (seen[at] = value), error: ({ code }: TriptychError) => (seen[at] = code) });
    clock.runUntil(() => !seen.includes('pending'), 2_000);
    return seen;
  };
  const ask = (method: (film: string, context: CallContext) => Observable<Served<string>>, trace: string, times = 1): string[] =>
    Array.from({ length: times }).flatMap(() =>
      outcomes(
        method('x', contextOf(trace)).pipe(
          map((reply) => (reply.degraded ? `${reply.value} ${(reply.cause as TriptychError).code}` : reply.value)),
        ),
      ),
    );
  const { faults } = registry;
  const inject = (fault: Partial<ServiceFault>) =>
    faults.add({ service: 'similar', share: 1, fail: false, requests: { tracePrefix: DRILL }, ...fault });
  const circuits = (): string[] => registry.statistics().circuits.map(({ state }) => state);
  return { clock, registry, similar, page, contextOf, outcomes, ask, inject, circuits };
}

it.each([
  [{ fail: true }, 'SERVICE_UNREACHABLE'],
  [{ delayMs: 500 }, 'CIRCUIT_TIMEOUT'],
])('%o makes the breaker and the fallback act, for the selected requests only', (fault, cause) => {
  const { similar, ask, inject, circuits, registry } = scene();
  const { lift, callsHit } = inject(fault);
  expect(new Set(ask(similar.to, DRILL, 20))).toEqual(new Set([`fallback ${cause}`, 'fallback CIRCUIT_OPEN']));
  expect([ask(similar.to, REAL), circuits()]).toEqual([['real'], ['closed', 'closed']]);
  expect([callsHit(), registry.statistics().services[0]!.fallbacks]).toEqual([10, 20]);
  lift();
  expect(ask(similar.to, DRILL)).toEqual(['real']);
});

it('does not open the real circuit of a service that calls the failing one', () => {
  const { page, ask, inject, circuits } = scene();
  inject({ fail: true });
  expect(ask(page.get, DRILL, 20).at(-1)).toBe('fallback CIRCUIT_OPEN');
  expect([ask(page.get, REAL), circuits()]).toEqual([['real'], ['closed', 'closed']]);
});

it("does not put a real user's keys into a batch that fails", () => {
  const { similar, contextOf, outcomes, inject } = scene();
  inject({ fail: true });
  const lookUp = (trace: string) => similar.shared({ ids: [trace] }, contextOf(trace)).pipe(map(({ found }) => found.join()));
  expect(outcomes(lookUp(DRILL), lookUp(REAL))).toEqual(['SERVICE_UNREACHABLE', REAL]);
});

it('falls back to a reply from before the fault', () => {
  const { similar, ask, inject } = scene();
  ask(similar.last, DRILL);
  inject({ fail: true });
  expect(ask(similar.last, DRILL)).toEqual(['real SERVICE_UNREACHABLE']);
});

it('for all requests, opens the real circuit', () => {
  const { similar, ask, inject, circuits } = scene();
  inject({ fail: true, requests: 'all' });
  expect([ask(similar.to, REAL, 20).at(-1), circuits()]).toEqual(['fallback CIRCUIT_OPEN', ['open', 'closed']]);
});

it('delays its share of the calls, and a delay within the timeout is only a delay', () => {
  const { clock, similar, ask, inject } = scene();
  const { callsHit } = inject({ delayMs: 30, share: 0.25 });
  const startMs = clock.monotonicMs();
  expect(new Set(ask(similar.to, DRILL, 400))).toEqual(new Set(['real']));
  expect(callsHit() / 400).toBeCloseTo(0.25, 1);
  expect(clock.monotonicMs() - startMs).toBe(30 * callsHit());
});

it('does not hit a call that is repeated after the fault has ended', () => {
  const { similar, contextOf, outcomes, inject } = scene();
  const { lift } = inject({ fail: true, requests: 'all' });
  const call$ = similar.strict('x', contextOf(REAL));
  expect(outcomes(call$)).toEqual(['SERVICE_UNREACHABLE']);
  lift();
  expect(outcomes(call$)).toEqual(['real']);
});

it('keeps one fault when another is lifted', () => {
  const { similar, page, ask, inject } = scene();
  const first = inject({ fail: true });
  inject({ fail: true, service: 'page' });
  first.lift();
  expect([ask(similar.to, DRILL), ask(page.get, DRILL)]).toEqual([['real'], ['fallback SERVICE_UNREACHABLE']]);
});

it('names the services if the fault names none of them', () =>
  expect(() => scene().inject({ service: 'similr' })).toThrow('unknown service "similr": expected one of similar, page'));
