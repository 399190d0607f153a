import { map, type Observable } from 'rxjs';
import { z } from 'zod';
import { simCaches } from '@app/cache/testing';
import { ownCircuit, pause } from '@app/circuit';
import type { CallContext } from '@app/contracts';
import { read } from '../declaration/method-declaration.js';
import { defineService } from '../declaration/service-declaration.js';
import { contextFor, gatewayEnvironment } from '../testing/transport-environment.js';
import { ServiceRegistry } from './service-registry.js';

const schemas = { request: z.object({ film: z.string() }), reply: z.object({ caller: z.string(), at: z.date() }) };
const offers = defineService('offers', {
  personal: read({ ...schemas, cache: { ttlMs: 60_000 } }),
  general: read({ ...schemas, public: true, cache: { ttlMs: 60_000 } }),
});

function scene(declaration = offers, sim = simCaches()) {
  const { clock } = sim;
  const cache = sim.process('a');
  const settings = { current: { requestTimeoutMs: 2_000, pageTime: 1, services: {}, experiments: {} } };
  const registry = new ServiceRegistry({
    ...gatewayEnvironment(undefined, clock),
    name: 'gateway-a',
    makeCircuit: (name, policy) => ownCircuit(name, policy, clock),
    requireAccess: () => {},
    log: { error: () => {} },
    tracing: null,
    settings,
    cache,
  });
  const source = vi.fn<(request: unknown, context: CallContext) => Observable<object>>((_, { principal }) =>
    pause(clock, 50).pipe(map(() => ({ caller: principal.name, at: new Date(5) }))),
  );
  const client = registry.register(declaration, { personal: source, general: source });
  const as = (name: string, timeoutMs = 300): CallContext => ({
    ...contextFor(timeoutMs, clock),
    principal: { kind: 'device', name },
  });
  const all = (...calls: Observable<unknown>[]): unknown[] => {
    const results: unknown[] = [];
    calls.forEach((call$, at) =>
      call$.subscribe({ next: (reply) => (results[at] = reply), error: (error) => (results[at] = error) }),
    );
    clock.advance(300);
    return results;
  };
  return { ...sim, cache, registry, settings, source, client, as, all };
}
const heat = { film: 'heat-1995' };

it('keeps the replies of each principal and each set of experiments apart', () => {
  const { client, as, all, source, settings } = scene();
  const both = () => all(client.personal(heat, as('ann')), client.personal(heat, as('bob')));
  for (const replies of [both(), both()]) expect(replies).toEqual(['ann', 'bob'].map((caller) => ({ caller, at: new Date(5) })));
  expect(source).toHaveBeenCalledTimes(2);
  settings.current = { ...settings.current, experiments: { discounts: 0.5 } };
  both();
  expect(source).toHaveBeenCalledTimes(4);
});

it('shares replies only between processes with the same reply schema', () => {
  const sim = simCaches();
  const withReply = (reply: z.ZodType) => {
    const method = read({ ...schemas, reply, cache: { ttlMs: 60_000 } });
    const { client, as, all } = scene(defineService('offers', { personal: method, general: method }) as typeof offers, sim);
    return all(client.personal(heat, as('ann')))[0];
  };
  const first = withReply(schemas.reply.extend({ at: z.unknown(), caller: z.string().transform(() => 'first') }));
  expect(withReply(schemas.reply.extend({ at: z.unknown(), caller: z.string().transform(() => 'second') }))).toEqual(first);
  expect(withReply(schemas.reply.extend({ isNew: z.boolean().default(true) }))).toMatchObject({ isNew: true });
});

it('runs a public call with neither the principal nor the deadline of its first caller', () => {
  const { client, as, all, source } = scene();
  const replies = all(client.general(heat, as('ann', 10)), client.general(heat, as('bob')));
  expect(replies).toMatchObject([{ code: 'DEADLINE_EXCEEDED' }, { caller: 'gateway-a' }]);
  expect(source).toHaveBeenCalledOnce();
});

it('meets the deadline if every cache node is silent, and calls the service each time without nodes', () => {
  const { client, as, all, source, cache, ...sim } = scene();
  for (const host of 'abc') sim.server(host).delayMs = Infinity;
  expect(all(client.personal(heat, as('ann', 110)))).toMatchObject([{ caller: 'ann' }]);
  cache.close();
  all(client.general(heat, as('ann')), client.general(heat, as('ann')));
  expect(source).toHaveBeenCalledTimes(3);
});

it('meets the deadline if the timeout of the cache is longer', () => {
  const { client, as, all, cache, ...sim } = scene();
  cache.configure({ nodes: 'a=a:1 b=b:1 c=c:1', timeoutMs: 1_000 });
  sim.server('a').delayMs = Infinity;
  expect(all(client.personal(heat, as('ann')))).toMatchObject([{ caller: 'ann' }]);
});

it("does not share a drill's failing call with other requests", () => {
  const { client, as, all, registry } = scene();
  const { faults } = registry;
  faults.add({ service: 'offers', share: 1, fail: true, requests: { tracePrefix: 'drill' } });
  const replies = all(client.general(heat, { ...as('ann'), traceId: 'drill-1' }), client.general(heat, as('bob')));
  expect(replies).toMatchObject([{ code: 'SERVICE_UNREACHABLE' }, { caller: 'gateway-a' }]);
});

it('does not confuse a name with another name and its profiles', () => {
  const { client, as, all } = scene();
  const parent: CallContext = { ...as('ann'), principal: { kind: 'device', name: 'ann', profiles: ['kid'] } };
  const replies = all(client.personal(heat, parent), client.personal(heat, as('ann/kid')));
  expect(replies).toMatchObject([{ caller: 'ann' }, { caller: 'ann/kid' }]);
});

it('rejects the option on a read that uses the session', () => {
  const lists = defineService('lists', {
    page: read({ ...schemas, row: () => ({ table: 't', row: 'r' }), cache: { ttlMs: 1_000 } }),
  });
  expect(() => scene().registry.register(lists, { page: () => {} })).toThrow('lists.page cannot be cached');
});
