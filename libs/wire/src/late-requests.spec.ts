/** A request that was delayed, by the network or by a frozen process, must not get its time back. */
import { type Clock, SeededRandom } from '@app/time';
import { of } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { FrameKind } from './frame.js';
import { encodeGreeting, greetingOf } from './handshake.js';
import { identityOf, RawPeer, SimWire } from './testing/sim-wire.js';
import { stampOf, TransitDelay } from './transit-delay.js';

/** The server's clock is far from the client's. `left` lists the time that each executed request had left. */
function scene(offsetMs = 987_654) {
  const left: number[] = [];
  const server = { offsetMs };
  const serverClock = (clock: Clock): Clock => ({
    wallMs: () => clock.wallMs(),
    monotonicMs: () => clock.monotonicMs() + server.offsetMs,
    after: (delayMs, task) => clock.after(delayMs, task),
  });
  const wire: SimWire = new SimWire({
    serverClock,
    network: { minLatencyMs: 1, maxLatencyMs: 1 },
    handlers: { write: (_, { deadlineMs }) => of(left.push(deadlineMs - serverClock(wire.clock).monotonicMs())) },
  });
  wire.connected();
  const delayed = (delayMs: number, timeoutMs: number) => {
    wire.network.options = { minLatencyMs: delayMs, maxLatencyMs: delayMs };
    const seen = wire.call('write', null, timeoutMs);
    wire.clock.advance(0);
    wire.network.options = { minLatencyMs: 1, maxLatencyMs: 1 };
    wire.clock.advance(delayMs + 10);
    return seen;
  };
  return { wire, left, server, delayed };
}

describe('a delayed request', () => {
  it.each([0, 987_654, 2 ** 32 - 5])('has only the rest of its time, if the clocks differ by %i ms', (offsetMs) => {
    const { left, delayed } = scene(offsetMs);
    delayed(1, 1_000);
    delayed(601, 1_000);
    expect(left).toEqual([expect.closeTo(1_000, -0.7), expect.closeTo(400, -0.7)]);
  });

  it('is not executed after its deadline, and the connection remains usable', () => {
    const { wire, left, delayed } = scene();
    expect(delayed(1_200, 1_000).error?.code).toBe('WIRE_DEADLINE');
    expect(left).toEqual([]);
    expect(delayed(1, 1_000).completed).toBe(true);
    expect(wire.reports).toEqual([]);
  });

  it('costs one retry if the client’s clock has stood still', () => {
    const { server, delayed } = scene();
    server.offsetMs += 1_500;
    expect([delayed(1, 1_000).error?.code, delayed(1, 1_000).completed]).toEqual(['WIRE_DEADLINE', true]);
  });

  it('needs no stamp from an older release', () => {
    const { wire } = scene();
    const older = RawPeer.connect(wire);
    older.sendFrame(FrameKind.hello, 0, encodeGreeting(greetingOf(identityOf('c1'), 4096)));
    wire.settle();
    expect(older.frames[0]!.body.includes('stamp')).toBe(false);
  });
});

describe('the measured delay', () => {
  it('covers everything that waited for a frozen process, however long', () => {
    const transit = new TransitDelay(stampOf(0), 0);
    for (let atMs = 0; atMs <= 20_000; atMs += 500) expect(transit.observe(stampOf(atMs), atMs)).toBe(0);
    expect([20_100, 20_200].map((sentMs) => transit.observe(stampOf(sentMs), 600_000))).toEqual([579_899, 579_799]);
  });

  it.each([0.999, 1.001])('stays small for weeks if one clock runs at %f times the rate of the other', (rate) => {
    const random = new SeededRandom(7);
    const transit = new TransitDelay(stampOf(0), 0);
    let longestMs = 0;
    for (let sentMs = 0; sentMs < 60 * 24 * 3_600_000; sentMs += 10_000 * random.fraction())
      longestMs = Math.max(longestMs, transit.observe(stampOf(sentMs), sentMs * rate + random.fraction()));
    expect(longestMs).toBeLessThan(35);
  });
});
