/** A slow, busy, careless or hostile peer must not harm the other end. */
import { SeededRandom, SimClock, type Clock } from '@app/time';
import { NEVER, Observable, of } from 'rxjs';
import { describe, expect, it } from 'vitest';
import type { ByteChannel, ChannelEvents, WireNetwork } from './byte-channel.js';
import { drawnBy } from './credit.js';
import { FrameKind } from './frame.js';
import { encodeGreeting, greetingOf } from './handshake.js';
import { LinkFaults } from './link-faults.js';
import { identityOf, RawPeer, SimWire } from './testing/sim-wire.js';
import { WireClient } from './wire-client.js';
import { decodeError } from './wire-error.js';
import { WireServer } from './wire-server.js';

/** Limits each direction to a number of bytes per ms. */
function narrowNetwork(clock: Clock, bytesPerMs: number): WireNetwork {
  let accept: (channel: ByteChannel, remote: string) => ChannelEvents;
  return {
    connect(_address, near) {
      let far: ChannelEvents;
      let over = false;
      const close = (): void => {
        if (!over) clock.after(0, () => (near.closed(), far.closed()));
        over = true;
      };
      const endTo = (other: () => ChannelEvents): ByteChannel => {
        let freeAtMs = 0;
        const send = (bytes: Uint8Array): void => {
          for (let at = 0; at < bytes.length; at += 10_000) {
            const piece = bytes.slice(at, at + 10_000);
            freeAtMs = Math.max(freeAtMs, clock.monotonicMs()) + piece.length / bytesPerMs;
            clock.after(freeAtMs - clock.monotonicMs(), () => over || other().received(piece));
          }
        };
        return { send, unsentBytes: 0, end: close, destroy: close };
      };
      clock.after(
        1,
        () => (
          (far = accept(
            endTo(() => near),
            'narrow',
          )),
          near.opened()
        ),
      );
      return endTo(() => far);
    },
    listen(_address, accepting, settled) {
      accept = accepting;
      clock.after(0, () => settled(undefined, 1));
      return { close: () => {} };
    },
    defer: (task) => void clock.after(0, task),
  };
}

describe('a peer that only receives', () => {
  it.each([
    ['give', 3],
    ['take', 3],
    ['give', 6],
    ['take', 6],
  ])('is not considered dead while our PING is queued behind seconds of data: %s, %i s', (pattern, seconds) => {
    const clock = new SimClock();
    const network = narrowNetwork(clock, 3000 / seconds);
    const server = new WireServer({ identity: identityOf('b1'), network, clock, report: () => {} });
    server.handle('give', () => of(new Uint8Array(3_000_000))).handle('take', (payload) => of(payload === null));
    server.listen({ host: 'x', port: 1 }).subscribe();
    const client = new WireClient({
      address: { host: 'x', port: 1 },
      identity: identityOf('a1'),
      network,
      clock,
      random: new SeededRandom(1),
    });
    const ended: unknown[] = [];
    const context = { deadlineMs: 30_000, traceId: 't', priority: 'read', principal: { kind: 'service', name: 'x' } } as const;
    const payload = pattern === 'take' ? new Uint8Array(3_000_000) : null;
    client
      .call(pattern, payload, context)
      .subscribe({ error: (error) => ended.push(error), complete: () => ended.push('complete') });
    clock.advance(10_000);
    expect(ended).toEqual(['complete']);
  });
});

it('a slow link keeps frames in order with timers of whole milliseconds as in Node: no answer is lost', () => {
  const faults = new LinkFaults();
  const wholeMs = (clock: SimClock): Clock => ({
    wallMs: () => clock.wallMs(),
    monotonicMs: () => clock.monotonicMs(),
    after: (ms, task) => clock.after(Math.max(1, Math.trunc(ms)), task),
  });
  const handlers = {
    late: () => new Observable((caller) => (caller.next('value'), wire.clock.after(0.3, () => caller.complete()))),
  };
  const wire: SimWire = new SimWire({ handlers, serverClock: wholeMs, serverFaults: faults }).connected();
  faults.add({ peer: '*', fault: { delayMs: 5, jitterMs: 5 } });
  const seen = Array.from({ length: 200 }, () => (wire.clock.advance(0.37), wire.call('late')));
  wire.clock.advance(500);
  expect(seen.filter(({ values, completed }) => !completed || values.length !== 1)).toEqual([]);
});

describe('a peer', () => {
  it.each([0, -1, NaN, 20])('that claims to accept frames of %s bytes harms only itself', (maxFrameBytes) => {
    const wire = new SimWire();
    const peer = RawPeer.connect(wire);
    peer.sendFrame(FrameKind.hello, 0, encodeGreeting(greetingOf(identityOf('raw'), maxFrameBytes)));
    peer.sendFrame(77, 1);
    wire.settle();
    expect([peer.isClosed, wire.server.connections]).toEqual([true, 0]);
  });

  it('may send an error that is not text', () => {
    const odd = { toString: 1, valueOf: 1 };
    expect(decodeError([odd, odd, odd, odd]).code).toBe('INTERNAL');
    expect(decodeError(['LIST_FULL', odd, {}, 'no']).code).toBe('LIST_FULL');
  });

  it('that sends PINGs without reading gets PONGs only up to the limit of unsent bytes', () => {
    const wire = new SimWire({ serverLimits: { maxUnsentBytes: 5000 } });
    const peer = RawPeer.connect(wire);
    peer.sendFrame(FrameKind.hello, 0, encodeGreeting(greetingOf(identityOf('raw'), 1 << 20)));
    wire.settle();
    let answered = 0;
    wire.network.tap = (bytes, byCaller) => (answered += byCaller ? 0 : bytes.length);
    for (let id = 0; id < 1000; id++) {
      wire.network.latencyMs = () => 0.1;
      peer.sendFrame(FrameKind.ping, id);
      wire.network.latencyMs = () => 1000;
      wire.clock.advance(0.2);
    }
    expect(answered).toBeLessThan(5100);
  });
});

describe('a handler that emits synchronously', () => {
  it('is unsubscribed when its call has failed', () => {
    let emitted = 0;
    const flood = () =>
      new Observable((caller) => {
        for (; emitted < 100_000 && !caller.closed; emitted++) caller.next(new Uint8Array(100));
      });
    const wire = new SimWire({ handlers: { flood }, serverLimits: { maxQueuedBytes: 10_000 } }).connected();
    const seen = wire.call('flood');
    wire.settle();
    expect(seen.error).toMatchObject({ code: 'WIRE_OVERLOADED' });
    expect(emitted).toBeLessThan(200);
  });

  it('is not drawn any further after a value that was too large', () => {
    let drawn = 0;
    function* values() {
      while (drawn < 100_000) yield ++drawn === 2 ? new Uint8Array(5 * 1024 * 1024) : drawn;
    }
    const wire = new SimWire({
      handlers: { scan: (_payload, _context, _peer, demand) => drawnBy(demand, values()) },
    }).connected();
    wire.call('scan');
    wire.settle();
    expect(drawn).toBe(2);
  });
});

describe('a client', () => {
  it('that is closed by the first of its waiting calls ends the others', () => {
    const wire = new SimWire({ handlers: { never: () => NEVER } });
    wire.client.call('x', new Uint8Array(5 * 1024 * 1024), wire.context()).subscribe({ error: () => wire.client.close() });
    const seen = wire.see(wire.client.call('never', 1, { ...wire.context(), deadlineMs: Infinity }));
    wire.clock.advance(60_000);
    expect(seen.error).toMatchObject({ code: 'WIRE_UNREACHABLE', applied: 'no' });
  });

  it('that is called or closed by a subscriber of its state opens one connection, or none', () => {
    for (const [act, connections] of [
      [(wire: SimWire) => void wire.call('x'), 1],
      [(wire: SimWire) => wire.client.close(), 0],
    ] as const) {
      const wire = new SimWire();
      let heard = 0;
      wire.client.state$.subscribe(({ kind }) => {
        if (kind === 'connecting' && heard++ === 0) act(wire);
      });
      wire.client.connect();
      wire.clock.advance(100);
      expect(wire.network.connections).toBe(connections);
    }
  });
});
