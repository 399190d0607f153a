import { SimClock } from '@app/time';
import { LinkFaults } from '@app/wire';
import { describe, expect, it } from 'vitest';
import { errorWith } from '../../contracts/src/testing/error-with.js';
import { type AdminRoute, TOKEN_CALLER } from './admin-route.js';
import { faultRoutes, type InjectableFaults } from './fault-routes.js';

function scene(more: Partial<InjectableFaults> = {}) {
  const clock = new SimClock();
  const faults = { ...more, links: new LinkFaults() };
  const routes = faultRoutes(faults, { warn: () => {} }, clock);
  const route = (method: string, path: string): AdminRoute => routes.find((one) => one.method === method && one.path === path)!;
  const ask = (method: string, path: string, body?: unknown, parameters = {}): any => {
    const found = route(method, path);
    return found.handle(found.body === undefined ? body : found.body.parse(body), parameters, TOKEN_CALLER);
  };
  return { clock, faults, ask };
}

describe('a fault with a timeout', () => {
  it('ends unless its timeout is renewed', () => {
    const { clock, faults, ask } = scene();
    const { id } = ask('POST', 'faults', { peer: ['b1', 'b2'], fault: 'hold', leaseMs: 1_000 });
    ask('POST', 'faults', { peer: 'c1', fault: 'hold', leaseMs: 1_000 });
    clock.advance(900);
    expect(ask('PUT', 'faults/lease', { ids: [id, '99'], leaseMs: 1_000 })).toEqual({ renewed: [id] });
    clock.advance(900);
    expect(ask('GET', 'faults')).toEqual({ faults: [{ id, peer: ['b1', 'b2'], fault: 'hold' }] });
    expect(['b1', 'b2', 'c1'].map((peer) => faults.links.ruleFor(peer, undefined) !== undefined)).toEqual([true, true, false]);
    clock.advance(200);
    expect([ask('GET', 'faults').faults, faults.links.active, clock.pending]).toEqual([[], false, 0]);
  });

  it('leaves no timer when it is removed', () => {
    const { clock, faults, ask } = scene();
    const { id } = ask('POST', 'faults', { peer: '*', fault: { delayMs: 5, jitterMs: 1, loss: 0.5 }, leaseMs: 1_000 });
    ask('DELETE', 'faults/:id', undefined, { id });
    expect([faults.links.active, clock.pending]).toEqual([false, 0]);
  });
});

describe('other faults', () => {
  it('shift the wall clock, and add up', () => {
    const clock = { wallSkewMs: 0 };
    const { ask } = scene({ clock });
    const { id } = ask('POST', 'faults', { clockSkewMs: 3_600_000 });
    ask('POST', 'faults', { clockSkewMs: -1 });
    expect(clock.wallSkewMs).toBe(3_599_999);
    ask('DELETE', 'faults/:id', undefined, { id });
    expect(clock.wallSkewMs).toBe(-1);
    ask('DELETE', 'faults');
    expect(clock.wallSkewMs).toBe(0);
  });

  it('keep the disk full until the last of them is removed', () => {
    const disk = { isFull: false };
    const { ask } = scene({ disk });
    ask('POST', 'faults', { disk: 'full', leaseMs: 10 });
    const { id } = ask('POST', 'faults', { disk: 'full' });
    ask('DELETE', 'faults/:id', undefined, { id });
    expect(disk.isFull).toBe(true);
    ask('DELETE', 'faults');
    expect(disk.isFull).toBe(false);
  });

  it('are refused if the process has no such part', () => {
    const { ask } = scene();
    expect(() => ask('POST', 'faults', { clockSkewMs: 1 })).toThrow(errorWith('REQUEST_INVALID', 'fault-unsupported', 'clock'));
    expect(() => ask('POST', 'faults', { disk: 'full' })).toThrow(errorWith('REQUEST_INVALID', 'fault-unsupported', 'disk'));
    expect(() => ask('POST', 'faults', { disk: 'slow' })).toThrow(/disk/);
    expect(() => ask('POST', 'faults', { peer: 'b1', fault: { delayMs: 1, loss: 1 } })).toThrow(/loss/);
    expect(ask('GET', 'faults')).toEqual({ faults: [] });
  });
});

describe('a process that allows only service faults', () => {
  const FAULT = { service: 'rows', fail: true, requests: 'all' };
  function gateway() {
    const clock = new SimClock();
    const active = new Set<object>();
    const add = (fault: object) => (active.add(fault), { lift: () => void active.delete(fault), callsHit: () => 7 });
    const routes = faultRoutes({ services: { add } }, { warn: () => {} }, clock).filter(({ path }) => path === 'faults');
    const ask = (method: string, body?: object): unknown => {
      const route = routes.find((one) => one.method === method)!;
      return route.handle(route.body?.parse(body), {}, TOKEN_CALLER);
    };
    return { clock, active, ask };
  }

  it('ends them when their timeout expires', () => {
    const { clock, active, ask } = gateway();
    ask('POST', { ...FAULT, leaseMs: 1_000 });
    expect(ask('GET')).toEqual({ faults: [{ id: '1', ...FAULT, share: 1, callsHit: 7 }] });
    clock.advance(1_001);
    expect(active.size).toBe(0);
  });

  it.each([
    [FAULT, /leaseMs/],
    [{ service: 'rows', fail: true, leaseMs: 1 }, /requests/],
    [{ ...FAULT, requests: { tracePrefix: '' }, leaseMs: 1 }, /requests/],
    [{ ...FAULT, fail: false, leaseMs: 1 }, /expected delayMs/],
    [{ peer: '*', fault: 'drop' }, errorWith('ACCESS_DENIED', 'faults-disabled', 'only service faults')],
  ])('rejects %j', (body, message) => expect(() => gateway().ask('POST', body)).toThrow(message));
});
