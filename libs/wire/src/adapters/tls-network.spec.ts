import { connect as connectSocket } from 'node:net';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { connect as connectTls, TLSSocket } from 'node:tls';
import type { CallContext } from '@app/contracts';
import { SimClock, systemClock, systemRandom, type Clock } from '@app/time';
import { firstValueFrom, lastValueFrom, of } from 'rxjs';
import { afterEach, describe, expect, it, vi } from 'vitest';
import type { WireNetwork } from '../byte-channel.js';
import { identityOf } from '../testing/sim-wire.js';
import { A1, B1, GATEWAY, TestCertificates, type TestProcess } from '../testing/test-certificates.js';
import { type ConnectionEvent, WireClient } from '../wire-client.js';
import type { WireReport } from '../wire-handler.js';
import { WireServer } from '../wire-server.js';
import { plainSockets, tcpNetwork } from './tcp-channel.js';
import { tlsNetwork, type TlsNetwork } from './tls-network.js';

const context = (): CallContext => ({
  deadlineMs: systemClock.monotonicMs() + 5000,
  traceId: 't',
  priority: 'read',
  principal: { kind: 'service', name: 'x' },
});
const soon = { timeout: 8000, interval: 5 };
const endings: (() => void)[] = [];
afterEach(() => {
  for (const end of endings.splice(0)) end();
});

const ours = new TestCertificates();
const theirs = new TestCertificates();

const networkOf = (
  process: TestProcess,
  {
    mode = 'required',
    from = ours,
    clock = systemClock,
  }: { mode?: 'optional' | 'required'; from?: TestCertificates; clock?: Clock } = {},
): TlsNetwork => tlsNetwork({ mode, directory: from.of(process), clock });

async function serverOn(network: WireNetwork, { port = 0 } = {}) {
  const reports: WireReport[] = [];
  const server = new WireServer({
    identity: identityOf('b1'),
    network,
    clock: systemClock,
    report: (report) => reports.push(report),
  });
  server.handle('echo', (payload) => of(payload));
  endings.push(() => server.close());
  return { server, reports, port: await firstValueFrom(server.listen({ host: '127.0.0.1', port })) };
}

function clientOn(network: WireNetwork, port: number, identity = identityOf('a1'), events: ConnectionEvent[] = []): WireClient {
  const client = new WireClient({
    address: { host: '127.0.0.1', port },
    peer: 'b1',
    identity,
    network,
    clock: systemClock,
    random: systemRandom,
    onConnection: (event) => events.push(event),
  });
  endings.push(() => client.close());
  return client;
}

const echo = (client: WireClient, value: unknown = 1) => lastValueFrom(client.call('echo', value, context()));

describe('with TLS required', () => {
  it('processes of one cluster talk, and large messages arrive whole', async () => {
    const network = networkOf(B1);
    const { port } = await serverOn(network);
    const client = clientOn(networkOf(A1), port);
    expect(await echo(client, { a: [1, 'x', null] })).toEqual({ a: [1, 'x', null] });
    const large = Buffer.alloc(3 * 1024 * 1024, 7);
    expect(((await echo(client, large)) as Buffer).equals(large)).toBe(true);
    expect(network.state()).toMatchObject({ mode: 'required', failure: null, unprotectedConnections: 0 });
  });

  it('a process without TLS is refused, and told why', async () => {
    const { port, reports } = await serverOn(networkOf(B1));
    await expect(echo(clientOn(tcpNetwork(), port))).rejects.toMatchObject({
      code: 'WIRE_HANDSHAKE_REFUSED',
      details: { reason: 'tls' },
    });
    expect(reports).toMatchObject([{ kind: 'peer-refused', error: { code: 'WIRE_HANDSHAKE_REFUSED', reasonCode: 'tls' } }]);
  });

  it('a server without TLS is not called', async () => {
    const { port } = await serverOn(tcpNetwork());
    await expect(echo(clientOn(networkOf(A1), port))).rejects.toMatchObject({ code: 'WIRE_UNREACHABLE' });
  });

  it('a certificate of another authority is refused, at either end', async () => {
    const { port, reports } = await serverOn(networkOf(B1));
    await expect(echo(clientOn(networkOf(A1, { from: theirs }), port))).rejects.toMatchObject({ code: 'WIRE_UNREACHABLE' });
    // There may be several reports, because the client retries, sometimes immediately.
    await vi.waitUntil(() => reports.length > 0, soon);
  });

  it.each([
    ['another name', identityOf('c1')],
    ['another role', identityOf('a1', 'gateway')],
    ['another cluster', { ...identityOf('a1'), clusterId: 'cluster-2' }],
  ])('a process cannot claim %s than its certificate has', async (_what, identity) => {
    const { port } = await serverOn(networkOf(B1));
    await expect(echo(clientOn(networkOf(A1), port, identity))).rejects.toMatchObject({
      code: 'WIRE_HANDSHAKE_REFUSED',
      details: { reason: 'certificate' },
    });
  });

  it('a connection that resumes a session is held to the same certificate', async () => {
    const { port } = await serverOn(networkOf(B1));
    const network = networkOf(A1);
    const reused = vi.spyOn(TLSSocket.prototype, 'isSessionReused');
    endings.push(() => reused.mockRestore());
    for (let i = 0; i < 2; i++) {
      const client = clientOn(network, port);
      expect(await echo(client)).toBe(1);
      client.close();
    }
    expect(reused.mock.results.map(({ value }) => value as boolean)).toContain(true);
    await expect(echo(clientOn(network, port, identityOf('c1')))).rejects.toMatchObject({
      code: 'WIRE_HANDSHAKE_REFUSED',
      details: { reason: 'certificate' },
    });
    const other = new WireClient({
      address: { host: '127.0.0.1', port },
      peer: 'c1',
      identity: identityOf('a1'),
      network,
      clock: systemClock,
      random: systemRandom,
    });
    endings.push(() => other.close());
    await expect(echo(other)).rejects.toMatchObject({ code: 'WIRE_HANDSHAKE_REFUSED', details: { reason: 'name' } });
  });

  it('a gateway that listens in place of a store node is not believed', async () => {
    const { port } = await serverOn(networkOf(GATEWAY));
    await expect(echo(clientOn(networkOf(A1), port))).rejects.toMatchObject({
      code: 'WIRE_HANDSHAKE_REFUSED',
      details: { reason: 'certificate' },
    });
  });
});

describe('a failed handshake is reported at both ends', () => {
  /** A client that trusts the server's CA, but whose certificate the server does not trust. */
  const untrusted = (): TlsNetwork => {
    const directory = path.join(theirs.directory, 'store', 'untrusted');
    cpSync(theirs.of(A1), directory, { recursive: true });
    cpSync(path.join(ours.directory, 'ca.crt'), path.join(directory, 'ca.crt'));
    return tlsNetwork({ mode: 'required', directory, clock: systemClock });
  };

  it.each([
    ['the server does not trust the caller', untrusted, () => networkOf(B1), /unknown authority/, /unknown authority/],
    [
      'the caller does not trust the server',
      () => networkOf(A1, { from: theirs }),
      () => networkOf(B1),
      /certificate/,
      /during the TLS handshake/,
    ],
    [
      'the server has the certificate of another process',
      () => networkOf(A1),
      () => networkOf(GATEWAY),
      /certificate/,
      /certificate/,
    ],
    ['only the server uses TLS', () => tcpNetwork(), () => networkOf(B1), /without TLS/, /without TLS/],
    ['only the caller uses TLS', () => networkOf(A1), () => tcpNetwork(), /SSL/, /TLS/],
  ])('if %s', async (_why, caller, called, atCaller, atServer) => {
    const { server, port, reports } = await serverOn(called());
    const events: ConnectionEvent[] = [];
    clientOn(caller(), port, identityOf('a1'), events).connect();
    // Later attempts resume the TLS session.
    await vi.waitUntil(() => events.length >= 3 && reports.length >= 3, soon);
    const failure = (message: RegExp) => ({ isHandshakeFailure: true, error: { message: expect.stringMatching(message) } });
    expect(events.slice(0, 3)).toMatchObject(Array(3).fill(failure(atCaller)));
    expect(reports.slice(0, 3)).toMatchObject(Array(3).fill(failure(atServer)));
    expect(server.account().counts.begun).toBe(0);
  });

  it('if the caller has no certificate, also when it resumes its session', async () => {
    const { port, reports } = await serverOn(networkOf(B1));
    let session: Buffer | undefined;
    const anonymous = tcpNetwork({
      ...plainSockets,
      connect: (address, opened) =>
        connectTls({ ...address, rejectUnauthorized: false, session }, opened).on(
          'session',
          (ticket: Buffer) => (session = ticket),
        ),
    });
    const events: ConnectionEvent[] = [];
    clientOn(anonymous, port, identityOf('a1'), events).connect();
    await vi.waitUntil(() => events.length >= 3 && reports.length >= 3, soon);
    expect(events.slice(0, 3)).toMatchObject(Array(3).fill({ kind: 'down', error: { code: 'WIRE_HANDSHAKE_REFUSED' } }));
    expect(reports.slice(0, 3)).toMatchObject(Array(3).fill({ kind: 'peer-refused', isHandshakeFailure: true }));
  });

  it('but not a probe of the port, or a port on which nothing listens', async () => {
    const { server, port, reports } = await serverOn(networkOf(B1));
    const probe = connectSocket(port, '127.0.0.1', () => probe.end());
    await vi.waitUntil(() => reports.length > 0, soon);
    expect(reports[0]).not.toHaveProperty('isHandshakeFailure');
    server.close();
    const events: ConnectionEvent[] = [];
    clientOn(networkOf(A1), port, identityOf('a1'), events).connect();
    await vi.waitUntil(() => events.length > 0, soon);
    expect(events[0]).toMatchObject({ kind: 'down', isHandshakeFailure: false });
  });
});

it('while an authority is replaced, processes can trust the old and the new one', async () => {
  const [server, client] = [
    { from: ours, process: B1 },
    { from: theirs, process: A1 },
  ].map(({ from, process }) => {
    const both = path.join(from.directory, 'store', 'both');
    cpSync(from.of(process), both, { recursive: true });
    writeFileSync(
      path.join(both, 'ca.crt'),
      [ours, theirs].map((authority) => readFileSync(path.join(authority.directory, 'ca.crt'), 'utf8')).join(''),
    );
    return tlsNetwork({ mode: 'required', directory: both, clock: systemClock });
  });
  const { port } = await serverOn(server!);
  expect(await echo(clientOn(client!, port))).toBe(1);
});

describe('with TLS optional', () => {
  it.each([
    ['a process without TLS', () => tcpNetwork(), () => networkOf(B1, { mode: 'optional' }), 1],
    ['a process with optional TLS', () => networkOf(A1, { mode: 'optional' }), () => networkOf(B1, { mode: 'optional' }), 0],
    ['a process that requires it', () => networkOf(A1), () => networkOf(B1, { mode: 'optional' }), 0],
    [
      'a process with the wrong certificates',
      () => networkOf(A1, { mode: 'optional', from: theirs }),
      () => networkOf(B1, { mode: 'optional' }),
      1,
    ],
  ])(
    '%s may call, and the state tells whether `required` would refuse it',
    async (_who, caller, called, unprotectedConnections) => {
      const network = called();
      const { port } = await serverOn(network);
      expect(await echo(clientOn(caller(), port))).toBe(1);
      expect(network.state().unprotectedConnections).toBe(unprotectedConnections);
    },
  );

  it.each([
    ['without TLS', () => tcpNetwork(), 1],
    ['that requires TLS', () => networkOf(B1), 0],
  ])('a process %s can be called, at the first attempt', async (_who, called, unprotectedConnections) => {
    const { port } = await serverOn(called());
    const network = networkOf(A1, { mode: 'optional' });
    const client = clientOn(network, port);
    const states: string[] = [];
    client.state$.subscribe(({ kind }) => states.push(kind));
    expect(await echo(client)).toBe(1);
    expect(states).toEqual(['idle', 'connecting', 'up']);
    expect(network.state().unprotectedConnections).toBe(unprotectedConnections);
  });
});

it('a peer that begins a handshake and falls silent is disconnected in time', async () => {
  const { server, port, reports } = await serverOn(networkOf(B1));
  const closed = [Buffer.from([22, 3, 1, 2, 0, 1, 0]), Buffer.alloc(0)].map((first) => {
    const socket = connectSocket(port, '127.0.0.1', () => socket.write(first));
    return new Promise((resolve) => socket.on('error', () => {}).on('close', resolve));
  });
  await Promise.all(closed);
  await vi.waitUntil(() => server.connections === 0, soon);
  expect(reports.map(({ error }) => error)).toMatchObject(Array(2).fill({ code: 'WIRE_PROTOCOL', reasonCode: 'hello-timeout' }));
});

it('renewed certificates are used for new connections, and those before them stay', async () => {
  const clock = new SimClock();
  theirs.make({ renewAll: true, days: 1 });
  const network = networkOf(B1, { from: theirs, clock });
  const { port, server } = await serverOn(network);
  const before = clientOn(networkOf(A1, { from: theirs }), port);
  await echo(before);
  const { validUntil } = network.state();
  theirs.make({ renewAll: true });
  expect(network.state().validUntil).toBe(validUntil);
  clock.advance(10_000);
  expect(Date.parse(network.state().validUntil) - Date.parse(validUntil)).toBeGreaterThan(300 * 24 * 3600 * 1000);
  const after = clientOn(networkOf(A1, { from: theirs }), port);
  expect([await echo(before, 'before'), await echo(after, 'after')]).toEqual(['before', 'after']);
  expect(server.connections).toBe(2);
});
