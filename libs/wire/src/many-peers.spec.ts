/** A process with many peers does no work twice because the machine is slow. */
import { of } from 'rxjs';
import { describe, expect, it } from 'vitest';
import type { WireNetwork } from './byte-channel.js';
import { ConnectQueue } from './connect-queue.js';
import { SimWire } from './testing/sim-wire.js';
import { connectionLimits } from './wire-limits.js';

const limits = connectionLimits(47);
const handlers = { echo: (payload: unknown) => of(payload) };

/** Counts the attempts to connect, and reports whether each one has begun TLS. */
function counting(inner: WireNetwork, hasBegunTls: boolean): WireNetwork & { attempts: number } {
  return {
    attempts: 0,
    defer: (task) => inner.defer(task),
    listen: (...args) => inner.listen(...args),
    connect(address, events) {
      this.attempts++;
      return Object.assign(inner.connect(address, events), { hasBegunTls });
    },
  };
}

function connecting(hasBegunTls: boolean, latencyMs: number, length = 47) {
  const wire = new SimWire({ limits, network: { minLatencyMs: latencyMs, maxLatencyMs: latencyMs } });
  const network = counting(wire.network, hasBegunTls);
  const queue = new ConnectQueue(wire.clock);
  const clients = Array.from({ length }, () => wire.clientOf({ network, queue }));
  for (const client of clients) client.connect();
  return { wire, network, clients };
}

describe('connecting to 47 peers', () => {
  it('makes four handshakes at a time, and each one once', () => {
    const { wire, network, clients } = connecting(true, 300);
    wire.clock.advance(800);
    expect(network.attempts).toBe(4);
    wire.clock.advance(12_000);
    expect([network.attempts, clients.every(({ isConnected }) => isConnected)]).toEqual([47, true]);
  });

  it('finishes a handshake that takes longer than the connect timeout', () => {
    const { wire, network, clients } = connecting(true, 2_500, 1);
    wire.clock.advance(8_000);
    expect([network.attempts, clients[0]!.isConnected]).toEqual([1, true]);
  });

  it('is delayed by only a second if none of them can be reached', () => {
    const { wire, network } = connecting(false, 1);
    wire.network.frozen = true;
    wire.clock.advance(1_200);
    expect(network.attempts).toBe(47);
  });

  it('makes no attempt for a client that was closed while it waited', () => {
    const { wire, network, clients } = connecting(true, 1);
    for (const client of clients.slice(4)) client.close();
    wire.clock.advance(5_000);
    expect(network.attempts).toBe(4);
  });
});

describe('a peer that is silent for five seconds', () => {
  function isConnectedAfter(callers: readonly string[]): boolean[] {
    const wire = new SimWire({ limits, handlers });
    const client = wire.clientOf({ isRoutine: ({ principal }) => principal.name === 'poll' });
    client.connect();
    wire.clock.advance(1_000);
    wire.network.frozen = true;
    for (const name of callers) wire.see(client.call('echo', 1, { ...wire.context(), principal: { kind: 'service', name } }));
    let hasLost = false;
    client.state$.subscribe(({ kind }) => (hasLost ||= kind === 'down'));
    return [2_500, 2_500, 8_000].map((durationMs) => (wire.clock.advance(durationMs), !hasLost));
  }

  it('keeps a connection that carries only polls', () => expect(isConnectedAfter(['poll'])).toEqual([true, true, false]));

  it('loses a connection that may carry a write as soon as in a small cluster', () =>
    expect(isConnectedAfter(['writer', 'poll'])).toEqual([false, false, false]));
});
