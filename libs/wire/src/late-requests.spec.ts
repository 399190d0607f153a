/** A request that was delayed, by the network or by a frozen process, must not get its time back. */
import { writeTimeoutMs } from '@app/contracts';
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

  it('needs no stamp from an older release', () => {
    const { wire } = scene();
    const older = RawPeer.connect(wire);
    older.sendFrame(FrameKind.hello, 0, encodeGreeting(greetingOf(identityOf('c1'), 4096)));
    wire.settle();
    expect(older.frames[0]!.body.includes('stamp')).toBe(false);
  });
});

describe('a client whose clocks have all stopped in a pause', () => {
  it('cannot resume a write from before the pause, even on a new connection', () => {
    const { wire, server, left, delayed } = scene();
    server.offsetMs += 10_000;
    const resumedMs = wire.clock.monotonicMs();
    for (let attempt = 0; wire.clock.monotonicMs() < resumedMs + writeTimeoutMs(2_000); attempt++) {
      if (attempt === 3) {
        wire.network.killAll();
        wire.clock.advance(200);
      }
      expect(delayed(1, 1_000).error?.code).toBe('WIRE_DEADLINE');
      wire.clock.advance(100);
    }
    expect(left).toEqual([]);
  });

  it.each([1_800, 3_600_000])('has its full time again 2 s after a pause of %i ms', (pauseMs) => {
    const { wire, server, left, delayed } = scene();
    server.offsetMs += pauseMs;
    delayed(1, 2_000);
    wire.clock.advance(2_000);
    delayed(1, 2_000);
    expect(left.at(-1)).toBeCloseTo(2_000, -1);
    delayed(601, 2_000);
    expect(left.at(-1)).toBeCloseTo(1_400, -1);
  });
});

describe('the measured delay', () => {
  it('is reset only by a prompt round trip, 2 s after the latest pause', () => {
    const transit = new TransitDelay(stampOf(0), 0);
    const delays = [
      transit.observe(1_000, 1_400),
      transit.observe(3_000, 3_400, 300),
      transit.observe(3_001, 4_401, 1),
      transit.observe(4_900, 6_300, 1),
      transit.observe(5_100, 6_500),
      transit.observe(5_200, 6_600, 1),
      transit.observe(5_300, 6_700),
    ];
    expect(delays).toEqual([399, 399, 1_399, 1_399, 1_399, 0, 0]);
  });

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
