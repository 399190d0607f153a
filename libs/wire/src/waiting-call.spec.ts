import { NEVER } from 'rxjs';
import { expect, it } from 'vitest';
import { PATTERNS } from '@app/contracts';
import { FrameKind } from './frame.js';
import { LinkFaults } from './link-faults.js';
import { SimWire, type SimWireOptions } from './testing/sim-wire.js';

const handlers = { [PATTERNS.wait]: () => NEVER, other: () => NEVER };

function waiting(options: SimWireOptions = {}, pattern: string = PATTERNS.wait) {
  const wire = new SimWire({ handlers, ...options }).connected();
  const call = wire.call(pattern, null, 120_000);
  wire.clock.advance(2_000);
  return { wire, call };
}

it('a waiting call lets its link go idle, and is not reported as in flight', () => {
  const pingsWith = (wire: SimWire): number => {
    const frames = wire.recordFrames();
    wire.clock.advance(60_000);
    return frames.filter(({ kind }) => kind === FrameKind.ping).length;
  };
  const { wire } = waiting();
  expect(pingsWith(wire)).toBeLessThan(10);
  expect(pingsWith(waiting({}, 'other').wire)).toBeGreaterThan(50);
  expect([wire.client.callsInFlight, wire.server.callsInFlight, wire.server.account().oldest]).toEqual([0, 0, []]);
});

it("a waiting call to a silent peer fails within the limit for silence on a gateway's link", () => {
  const serverFaults = new LinkFaults();
  const { wire, call } = waiting({ serverFaults, limits: { keepaliveMs: 0 } });
  serverFaults.add({ peer: 'a1', fault: 'drop' });
  wire.clock.advance(2_500);
  expect(call.error?.code).toBe('WIRE_CONNECTION_LOST');
});

it('a server drains without waiting for a waiting call', () => {
  const { wire, call } = waiting();
  const drain = wire.see(wire.server.drain(10_000));
  wire.settle();
  expect([drain.completed, call.error?.code]).toEqual([true, 'WIRE_CONNECTION_LOST']);
});

it('a server without the handler, such as one of 0.4.0, reports nothing and keeps the connection', () => {
  const { wire, call } = waiting({ handlers: {} });
  expect([call.error?.code, wire.reports, wire.client.isConnected]).toEqual(['ROUTE_UNKNOWN', [], true]);
});
