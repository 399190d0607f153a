import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import { systemClock, systemRandom } from '@app/time';
import { firstValueFrom } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { identityOf } from '../testing/sim-wire.js';
import { A1, B1, TestCertificates, type TestProcess } from '../testing/test-certificates.js';
import { WireClient } from '../wire-client.js';
import { WireServer } from '../wire-server.js';
import { plainSockets, tcpNetwork } from './tcp-channel.js';
import { tlsNetwork } from './tls-network.js';

const certificates = new TestCertificates();

it.each(['plain', 'required', 'optional'] as const)('both ends reset a %s connection whose peer is silent', async (mode) => {
  const shared = (process: TestProcess) => ({
    network: mode === 'plain' ? tcpNetwork() : tlsNetwork({ mode, directory: certificates.of(process), clock: systemClock }),
    clock: systemClock,
    limits: { heartbeatIntervalMs: 50, keepaliveMs: 50, silenceLimitMs: 500, connectTimeoutMs: 10_000 },
  });
  const server = new WireServer({ ...shared(B1), identity: identityOf('b1'), report: () => {} });
  const serverPort = await firstValueFrom(server.listen({ host: '127.0.0.1', port: 0 }));
  // The relay passes bytes on until it is cut, and records how each end closes the first connection.
  let isCut = false;
  const endings: string[] = [];
  const relay = createServer((near) => {
    if (isCut) return void near.destroy();
    const far = connect(serverPort, '127.0.0.1');
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      from.on('data', (bytes) => {
        if (!isCut) to.write(bytes);
      });
      // A reset that follows unread data looks like a normal end, until the next write fails.
      from.on('end', () => from.write('x', (error) => endings.push(error ? 'reset' : 'closed')));
      from.on('error', () => {
        if (!from.readableEnded) endings.push('reset');
      });
      from.allowHalfOpen = true;
      onTestFinished(() => void from.destroy());
    }
  }).listen(0, '127.0.0.1');
  await once(relay, 'listening');
  const address = { host: '127.0.0.1', port: (relay.address() as AddressInfo).port };
  const client = new WireClient({ ...shared(A1), address, peer: 'b1', identity: identityOf('a1'), random: systemRandom });
  onTestFinished(() => [client, server, relay].forEach((each) => each.close()));
  client.connect();
  await vi.waitUntil(() => client.isConnected, 20_000);
  isCut = true;
  await vi.waitUntil(() => endings.length >= 2, 20_000);
  expect(endings.slice(0, 2)).toEqual(['reset', 'reset']);
});

const silentStream = (): Duplex => new Duplex({ read() {}, write: (_bytes, _encoding, done) => done() });

it.each([
  ['a tunnel', () => silentStream() as Socket],
  ['a TLS socket', () => new TLSSocket(silentStream() as Socket)],
])('closes %s from a SocketFactory, which cannot be reset', async (_, socketOf) => {
  const network = tcpNetwork({ ...plainSockets, connect: socketOf });
  const closed = vi.fn<() => void>();
  network.connect({ host: '127.0.0.1', port: 0 }, { opened() {}, received() {}, closed }).reset!();
  await vi.waitFor(() => expect(closed).toHaveBeenCalledOnce(), 20_000);
});
