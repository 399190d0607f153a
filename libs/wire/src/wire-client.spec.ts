import { NEVER, of } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { LinkFaults } from './link-faults.js';
import { identityOf, RawPeer, SimWire } from './testing/sim-wire.js';

describe('a client', () => {
  it('connects with its first call, and not before', () => {
    const wire = new SimWire({ handlers: { echo: (payload) => of(payload) } });
    wire.clock.advance(10_000);
    expect(wire.client.state).toEqual({ kind: 'idle' });
    const seen = [1, 2, 3].map((n) => wire.call('echo', n));
    expect(wire.client.state).toEqual({ kind: 'connecting' });
    wire.settle();
    expect(wire.client.state).toEqual({ kind: 'up' });
    expect(seen.map(({ values }) => values)).toEqual([[1], [2], [3]]);
    expect(wire.network.connections).toBe(1);
  });

  it('emits every change of its connection', () => {
    const wire = new SimWire();
    const kinds: string[] = [];
    wire.client.state$.subscribe(({ kind }) => kinds.push(kind));
    wire.connected();
    wire.network.killAll();
    wire.clock.advance(1000);
    wire.client.close();
    expect(kinds).toEqual(['idle', 'connecting', 'up', 'down', 'connecting', 'up', 'idle']);
  });

  it('whose peer refuses connections fails its calls at once, not at their deadline', () => {
    const wire = new SimWire({ handlers: { echo: (payload) => of(payload) } });
    wire.network.refusing = true;
    const waiting = wire.call('echo', 1, 60_000);
    wire.clock.advance(2);
    expect(waiting.error).toMatchObject({ code: 'WIRE_UNREACHABLE', applied: 'no', details: { peer: 'b1' } });
    const next = wire.call('echo', 1, 60_000);
    expect(next.error).toMatchObject({ code: 'WIRE_UNREACHABLE', applied: 'no' });
  });

  it('reports why the connection failed, even if the error from Node has no message (a host that refuses at each of its addresses)', () => {
    const wire = new SimWire();
    const error = Object.assign(new AggregateError([]), { code: 'ECONNREFUSED' });
    wire.network.connect = (_address, events) => {
      wire.clock.after(1, () => events.closed(error));
      return { send: () => {}, unsentBytes: 0, end: () => {}, destroy: () => {} };
    };
    const seen = wire.call('echo');
    wire.clock.advance(2);
    expect(seen.error?.message).toBe('The connection failed: ECONNREFUSED');
  });

  it('waits for a peer that does not answer no longer than connectTimeoutMs', () => {
    const wire = new SimWire({ limits: { connectTimeoutMs: 300 } });
    wire.network.frozen = true;
    const startMs = wire.clock.monotonicMs();
    const seen = wire.call('echo', 1, 60_000);
    wire.clock.advance(1000);
    expect(seen.error).toMatchObject({ code: 'WIRE_UNREACHABLE', applied: 'no' });
    expect(seen.endedAtMs! - startMs).toBe(300);
  });

  it('waits no longer than the deadline of the call, and reports that nothing was sent', () => {
    const wire = new SimWire({ limits: { connectTimeoutMs: 300 } });
    wire.network.frozen = true;
    const startMs = wire.clock.monotonicMs();
    const seen = wire.call('echo', 1, 100);
    wire.clock.advance(150);
    expect(seen.error).toMatchObject({ code: 'WIRE_UNREACHABLE', applied: 'no' });
    expect(seen.endedAtMs! - startMs).toBeLessThanOrEqual(102);
  });

  it('sends a waiting call once it is connected: from then on its deadline leaves the outcome unknown', () => {
    const wire = new SimWire({ handlers: { never: () => NEVER } });
    const seen = wire.call('never', null, 100);
    wire.clock.advance(200);
    expect(seen.error).toMatchObject({ code: 'WIRE_DEADLINE', applied: 'unknown', details: { sent: true } });
    expect(wire.server.callsInFlight).toBe(0);
  });

  it('does not send a waiting call that was cancelled by one that failed just before', () => {
    const heard: unknown[] = [];
    const wire = new SimWire({ handlers: { echo: (payload) => (heard.push(payload), of(payload)) } });
    wire.client.call('echo', new Uint8Array(5 * 1024 * 1024), wire.context()).subscribe({ error: () => second.unsubscribe() });
    const second = wire.client.call('echo', 2, wire.context()).subscribe();
    wire.settle();
    expect(wire.client.isConnected).toBe(true);
    expect(heard).toEqual([]);
  });

  it('forgets a call that was cancelled before the connection was open', () => {
    let calls = 0;
    const wire = new SimWire({ handlers: { echo: () => of(++calls) } });
    wire.call('echo').subscription.unsubscribe();
    expect(wire.client.callsInFlight).toBe(0);
    wire.settle();
    expect(calls).toBe(0);
    expect(wire.client.isConnected).toBe(true);
  });

  it('limits the number of waiting calls', () => {
    const wire = new SimWire({ handlers: { echo: (payload) => of(payload) }, limits: { maxCallsWaiting: 2 } });
    const seen = [1, 2, 3].map((n) => wire.call('echo', n));
    expect(seen[2]!.error).toMatchObject({ code: 'WIRE_OVERLOADED', applied: 'no' });
    wire.settle();
    expect(seen.map(({ values }) => values)).toEqual([[1], [2], []]);
  });

  it('reconnects with random, growing pauses, and accepts calls as soon as the peer is back', () => {
    const wire = new SimWire({
      handlers: { echo: (payload) => of(payload) },
      limits: { reconnectMinMs: 50, reconnectMaxMs: 1000 },
    }).connected();
    wire.network.refusing = true;
    const attemptsAtMs: number[] = [];
    wire.client.state$.subscribe(({ kind }) => kind === 'connecting' && attemptsAtMs.push(wire.clock.monotonicMs()));
    wire.network.killAll();
    wire.clock.advance(30_000);
    const gaps = attemptsAtMs.slice(1).map((at, i) => at - attemptsAtMs[i]!);
    expect(Math.max(...gaps.slice(0, 2))).toBeLessThan(210);
    expect(Math.max(...gaps)).toBeLessThan(1002);
    expect(new Set(gaps.map(Math.round)).size).toBeGreaterThan(gaps.length / 2);
    expect(gaps.length).toBeGreaterThan(40);
    wire.network.refusing = false;
    expect(wire.clock.runUntil(() => wire.client.isConnected, 1100)).toBe(true);
    const seen = wire.call('echo', 'back');
    wire.settle();
    expect(seen.values).toEqual(['back']);
  });

  it('that is closed ends its calls, accepts no new ones, and leaves no timers', () => {
    const wire = new SimWire({ handlers: { never: () => NEVER } });
    const waiting = wire.call('never');
    wire.client.close();
    expect(waiting.error).toMatchObject({ code: 'WIRE_UNREACHABLE', applied: 'no' });
    expect(wire.call('never').error).toMatchObject({ code: 'WIRE_UNREACHABLE' });
    wire.client.connect();
    wire.clock.advance(10_000);
    expect(wire.client.state).toEqual({ kind: 'idle' });
    expect([wire.network.connections, wire.clock.pending, wire.server.connections]).toEqual([0, 0, 0]);
  });

  it('that is closed also ends the calls on a draining connection', () => {
    const wire = new SimWire({ handlers: { never: () => NEVER } }).connected();
    const draining = wire.call('never');
    wire.settle();
    wire.server.drain(10_000).subscribe();
    wire.settle();
    expect(wire.client.callsInFlight).toBe(1);
    wire.client.close();
    expect(draining.error).toMatchObject({ code: 'WIRE_CONNECTION_LOST' });
    wire.settle();
    expect(wire.clock.pending).toBe(0);
  });

  it("does not talk to a different process at its peer's address", () => {
    const wire = new SimWire({ handlers: { echo: (payload) => of(payload) } });
    const client = wire.clientOf({ peer: 'c1' });
    const seen = wire.see(client.call('echo', 1, wire.context()));
    wire.settle();
    expect(seen.error).toMatchObject({
      code: 'WIRE_HANDSHAKE_REFUSED',
      applied: 'no',
      details: { reason: 'name', ours: 'c1', theirs: 'b1' },
    });
    client.close();
  });
});

describe('the version of a connection', () => {
  const echo = () => of('answer');
  const encoded = (value: string, version: number) => `${value} in version ${version}`;

  it.each([
    [4, 5, 4],
    [5, 4, 4],
    [5, 5, 5],
  ])('is the highest that both ends know: client up to %i, server up to %i', (clientMax, serverMax, spoken) => {
    const wire = new SimWire({ limits: { maxVersion: clientMax }, serverLimits: { maxVersion: serverMax } });
    wire.server.handle('echo', echo, encoded);
    expect(wire.client.version).toBeNull();
    wire.connected();
    expect(wire.client.version).toBe(spoken);
    const seen = wire.call('echo');
    wire.settle();
    expect(seen.values).toEqual([`answer in version ${spoken}`]);
    wire.client.close();
    expect(wire.client.version).toBeNull();
  });

  it('is agreed anew after the peer was replaced by an older release, and unknown in between', () => {
    const wire = new SimWire({ limits: { maxVersion: 5 }, serverLimits: { maxVersion: 5 } }).connected();
    const versions: (number | null)[] = [];
    wire.client.state$.subscribe(() => versions.push(wire.client.version));
    const older = wire.serverNamed('b1', {}, { maxVersion: 4 });
    wire.server.close();
    older.listen({ host: 'sim', port: wire.port }).subscribe();
    expect(wire.clock.runUntil(() => wire.client.version === 4, 5_000)).toBe(true);
    expect(new Set(versions)).toEqual(new Set([5, null, 4]));
  });
});

it('a handler sees which release calls it', () => {
  const peers: unknown[] = [];
  const wire = new SimWire({ handlers: { who: (_payload, _context, peer) => of(peers.push(peer)) } });
  for (const release of ['1.4.0', undefined]) {
    const client = wire.clientOf({ identity: { ...identityOf('a1', 'gateway'), ...(release !== undefined && { release }) } });
    wire.see(client.call('who', null, wire.context()));
    wire.settle();
    client.close();
  }
  const remote = expect.any(String) as string;
  expect(peers).toEqual([
    { name: 'a1', role: 'gateway', remote, release: '1.4.0' },
    { name: 'a1', role: 'gateway', remote },
  ]);
});

it('each end of a connection reports both restore points from its own point of view', () => {
  const wire = new SimWire({ handlers: {} });
  const address = { host: 'sim', port: 9_999 };
  wire.serverNamed('c1', { restorePoint: '10:00' }).listen(address).subscribe();
  wire.clock.advance(0);
  const client = wire.clientOf({ address, peer: 'c1', identity: { ...identityOf('a1'), restorePoint: '11:00' } });
  const seen = wire.see(client.call('echo', 1, wire.context()));
  wire.settle();
  expect(seen.error!.details).toEqual({ reason: 'restore-point', ours: '11:00', theirs: '10:00' });
  expect(wire.reports).toMatchObject([{ error: { details: { ours: '10:00', theirs: '11:00' } } }]);
  client.close();
});

describe('a stranger', () => {
  it.each([
    ['cluster', { clusterId: 'cluster-2' }],
    ['schema', { schemaHash: 'schemas-2' }],
  ] as const)('of another %s is refused, and its calls say why', (reason, difference) => {
    const wire = new SimWire({ handlers: { echo: (payload) => of(payload) } });
    const client = wire.clientOf({
      identity: { clusterId: 'cluster-1', name: 'a1', role: 'store', schemaHash: 'schemas-1', ...difference },
    });
    const seen = wire.see(client.call('echo', 1, wire.context()));
    wire.settle();
    expect(seen.error).toMatchObject({ code: 'WIRE_HANDSHAKE_REFUSED', applied: 'no' });
    expect(client.state).toMatchObject({ kind: 'down', reason: { code: 'WIRE_HANDSHAKE_REFUSED' } });
    // The expected value appears only in the log of the side that rejected the handshake.
    const [theirs] = Object.values(difference);
    expect(seen.error!.details).toEqual({ reason, ours: theirs });
    expect(wire.reports).toMatchObject([
      { kind: 'peer-refused', peer: { name: 'a1' }, error: { details: { reason, theirs, ours: expect.stringMatching(/-1$/) } } },
    ]);
    expect(wire.server.connections).toBe(0);
    client.close();
  });

  it('that sends nothing is disconnected', () => {
    const wire = new SimWire({ limits: { connectTimeoutMs: 1000 } });
    const peer = RawPeer.connect(wire);
    expect(wire.server.connections).toBe(1);
    wire.clock.advance(1100);
    expect(peer.isClosed).toBe(true);
    expect([wire.server.connections, wire.clock.pending]).toEqual([0, 0]);
  });

  it('that an injected fault cuts off is refused at both ends while the fault lasts', () => {
    const faults = new LinkFaults();
    const wire = new SimWire({
      handlers: { never: () => NEVER, echo: (payload) => of(payload) },
      serverFaults: faults,
    }).connected();
    const seen = wire.call('never');
    wire.settle();
    const lift = faults.add({ peer: 'a1', fault: 'refuse' });
    wire.settle();
    expect(seen.error).toMatchObject({ code: 'WIRE_CONNECTION_LOST' });
    wire.clock.advance(3000);
    expect(wire.client.state).toMatchObject({ kind: 'down', reason: { details: { reason: 'fault' } } });
    lift();
    expect(wire.clock.runUntil(() => wire.client.isConnected, 2000)).toBe(true);
  });
});
