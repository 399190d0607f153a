import { Activity, type Clock, type SimClock, TICK_MS } from '@app/time';
import { of } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { SimWire } from './testing/sim-wire.js';

function idling(sim: SimClock): Clock & { readonly activity: Activity } {
  const activity = new Activity(sim);
  activity.start();
  return { activity, wallMs: () => sim.wallMs(), monotonicMs: () => sim.monotonicMs(), after: (ms, task) => sim.after(ms, task) };
}

/** Connects an idle gateway. A server that is never idle also stands for one of an earlier release. */
function scene(mayServerIdle: boolean) {
  let serverClock: Clock | undefined;
  const wire = new SimWire({
    handlers: { echo: (payload) => of(payload) },
    ...(mayServerIdle && { serverClock: (sim: SimClock) => (serverClock = idling(sim)) }),
  });
  const clock = idling(wire.clock);
  const client = wire.clientOf({ clock, limits: { keepaliveMs: 0 } });
  client.connect();
  wire.clock.advance(60_000);
  const sendsIn = (durationMs: number): number => {
    let sends = 0;
    wire.network.tap = () => {
      sends++;
    };
    wire.clock.advance(durationMs);
    return sends;
  };
  return { wire, client, sendsIn, activity: clock.activity, serverActivity: serverClock?.activity };
}

describe('a connection of an active process', () => {
  function activeScene(keepaliveMs: number, lateMs = 0) {
    const wire = new SimWire({ handlers: { echo: (payload) => of(payload) } });
    const base = idling(wire.clock);
    const firedAtMs: number[] = [];
    const after: Clock['after'] = (delayMs, task) =>
      base.after(delayMs + lateMs, () => {
        firedAtMs.push(Math.round(wire.clock.monotonicMs()));
        task();
      });
    const client = wire.clientOf({ clock: { ...base, after }, limits: { keepaliveMs } });
    client.connect();
    wire.clock.advance(2_000);
    return { wire, client, firedAtMs };
  }

  it.each([0, 10_000])('wakes the process only on its ticks while calls are rare (keepalive: %i ms)', (keepaliveMs) => {
    const { wire, client, firedAtMs } = activeScene(keepaliveMs);
    firedAtMs.length = 0;
    for (let call = 0; call < 10; call++) {
      wire.clock.advance(730);
      wire.see(client.call('echo', 1, wire.context()));
    }
    expect(firedAtMs.length).toBeGreaterThan(5);
    expect(firedAtMs.filter((atMs) => atMs % TICK_MS !== 0)).toEqual([]);
  });

  it.each([1, 249, 251, 499])('is reset within 2 s of a call into a partition, %i ms after a tick', (offsetMs) => {
    const { wire, client } = activeScene(10_000);
    wire.see(client.call('echo', 1, wire.context()));
    wire.clock.advance(1_000 + offsetMs);
    wire.network.frozen = true;
    wire.see(client.call('echo', 1, { ...wire.context(), deadlineMs: Infinity }));
    wire.clock.advance(1_499);
    expect(client.isConnected).toBe(true);
    wire.clock.advance(502);
    expect(client.isConnected).toBe(false);
  });

  it('excuses the lag of its process once per heartbeat', () => {
    const { wire, client } = activeScene(10_000, 100);
    wire.see(client.call('echo', 1, wire.context()));
    wire.clock.advance(1_200);
    wire.network.frozen = true;
    wire.see(client.call('echo', 1, { ...wire.context(), deadlineMs: Infinity }));
    wire.clock.advance(4 * (500 + 100) + 1);
    expect(client.isConnected).toBe(false);
  });
});

describe('a connection of an idle process', () => {
  it('carries at most four frames a minute, and its heartbeats resume with the first work', () => {
    const { client, sendsIn, activity } = scene(true);
    expect(sendsIn(600_000)).toBeLessThanOrEqual(40);
    activity.note();
    expect(sendsIn(10_000)).toBeGreaterThanOrEqual(38);
    expect(client.isConnected).toBe(true);
  });

  it('stays open to a peer that is not idle', () => {
    const { wire, sendsIn, activity } = scene(false);
    sendsIn(600_000);
    expect([wire.reports, activity.isIdle]).toEqual([[], true]);
  });

  it('is reset within 2.5 s of a call into a partition, which ends the idleness', () => {
    const { wire, client, activity } = scene(true);
    wire.network.frozen = true;
    wire.see(client.call('echo', 1, wire.context()));
    wire.clock.advance(2_500);
    expect([client.isConnected, activity.isIdle]).toEqual([false, false]);
  });

  it("wakes the server for a device's call, but not for a poll", () => {
    const { wire, client, serverActivity } = scene(true);
    wire.see(client.call('echo', 1, wire.context()));
    wire.clock.advance(100);
    expect(serverActivity!.isIdle).toBe(true);
    wire.see(client.call('echo', 1, { ...wire.context(), principal: { kind: 'device', name: 'ann' } }));
    wire.clock.advance(100);
    expect(serverActivity!.isIdle).toBe(false);
  });
});
