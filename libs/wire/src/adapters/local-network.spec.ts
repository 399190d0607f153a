import { chmodSync, cpSync, existsSync, linkSync, mkdirSync, mkdtempSync, renameSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { LocalSockets } from '@app/runtime';
import { SimClock, systemClock, systemRandom } from '@app/time';
import { firstValueFrom, NEVER, of } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { LinkFaults } from '../link-faults.js';
import { identityOf } from '../testing/sim-wire.js';
import { A1, B1, TestCertificates } from '../testing/test-certificates.js';
import { WireClient } from '../wire-client.js';
import { WireServer } from '../wire-server.js';
import { withLocalSockets } from './local-network.js';
import { tcpNetwork } from './tcp-channel.js';
import { tlsNetwork } from './tls-network.js';

const ours = new TestCertificates();
const theirs = new TestCertificates();
const HOST = '127.0.0.1';
const soon = { timeout: 8000, interval: 2 };

/** @param certificates the directory to copy, or null for no TLS */
function endOf(sockets: string, certificates: string | null) {
  const directory = mkdtempSync(path.join(ours.directory, 'end-'));
  if (certificates !== null) cpSync(certificates, directory, { recursive: true });
  const clock = new SimClock();
  const tls = certificates === null ? null : tlsNetwork({ mode: 'required', directory, clock });
  return { directory, clock, tls: tls!, network: withLocalSockets(tls ?? tcpNetwork(), new LocalSockets(HOST, () => sockets)) };
}

function host(hasTls = true) {
  const sockets = path.join(mkdtempSync(path.join(ours.directory, 'long-'.repeat(30))), 'sockets');
  const faults = new LinkFaults();
  return {
    ...{ sockets, faults },
    serve: async (port = 0, directory = sockets) => {
      const end = endOf(directory, hasTls ? ours.of(B1) : null);
      const server = new WireServer({ identity: identityOf('b1'), network: end.network, clock: systemClock, report() {} });
      server.handle('echo', (payload) => of(payload)).handle('endless', () => NEVER);
      onTestFinished(() => server.close());
      const remotes = () => server.callers().map(({ remote }) => remote);
      return { ...end, server, remotes, port: await firstValueFrom(server.listen({ host: HOST, port })) };
    },
    connect: (port: number, { name = 'a1', certificates = hasTls ? ours.of(A1) : null, to = HOST } = {}) => {
      const end = endOf(sockets, certificates);
      const client = new WireClient({
        ...{ address: { host: to, port }, peer: 'b1', identity: identityOf(name) },
        ...{ network: end.network, clock: systemClock, random: systemRandom, faults },
        limits: { connectTimeoutMs: 8000 },
      });
      onTestFinished(() => client.close());
      const call = (pattern = 'echo', payload: unknown = 1): Promise<unknown> =>
        firstValueFrom(
          client.call(pattern, payload, {
            ...{ deadlineMs: systemClock.monotonicMs() + 20_000, traceId: 't' },
            ...{ priority: 'read', principal: { kind: 'service', name: 'x' } },
          }),
        );
      return { ...end, call };
    },
  };
}

describe.skipIf(process.platform !== 'linux')('the processes of a host', () => {
  it.each([true, false])('call each other over a socket in a private directory with a long path (TLS: %s)', async (hasTls) => {
    const { sockets, serve, connect } = host(hasTls);
    mkdirSync(sockets);
    chmodSync(sockets, 0o777);
    const { server, port, remotes } = await serve();
    const large = 'x'.repeat(500_000);
    expect(await connect(port).call('echo', large)).toBe(large);
    expect(remotes()).toEqual(['this host']);
    expect(statSync(sockets).mode & 0o777).toBe(0o700);
    server.close();
    expect(existsSync(path.join(sockets, String(port)))).toBe(false);
  });

  it('use the network for the same port at another address', async () => {
    const { serve, connect } = host();
    const { port, remotes } = await serve();
    await connect(port, { to: 'localhost' }).call();
    expect(remotes()).toEqual([expect.stringContaining(HOST)]);
  });

  it('use the network while a socket is stale or cannot be created, and replace a stale socket', async () => {
    const { sockets, serve, connect } = host();
    const crashed = await serve();
    const file = path.join(sockets, String(crashed.port));
    linkSync(file, `${file}.kept`);
    crashed.server.close();
    renameSync(`${file}.kept`, file);
    const remote = await serve(crashed.port, path.join(ours.directory, 'ca.crt', 'sockets'));
    await connect(remote.port).call();
    expect(remote.remotes()).toEqual([expect.stringContaining(HOST)]);
    remote.server.close();
    const restarted = await serve(crashed.port);
    await connect(restarted.port).call();
    expect(restarted.remotes()).toContain('this host');
  });

  it('reject a name that the certificate lacks, another CA, and a caller without a certificate', async () => {
    const { serve, connect } = host();
    const { port, remotes } = await serve();
    const foreign = mkdtempSync(path.join(theirs.directory, 'foreign-'));
    cpSync(theirs.of(A1), foreign, { recursive: true });
    cpSync(path.join(ours.directory, 'ca.crt'), path.join(foreign, 'ca.crt'));
    await expect(connect(port, { name: 'c1' }).call()).rejects.toThrow('does not match its certificate');
    await expect(connect(port, { certificates: foreign }).call()).rejects.toThrow('unknown authority');
    await expect(connect(port, { certificates: null }).call()).rejects.toThrow('without TLS');
    expect(remotes()).toEqual([]);
  });

  it.each([
    ['server', 'a1'],
    ['client', 'b1'],
  ] as const)('close the connection when the %s learns of a revocation', async (end, peer) => {
    const { serve, connect } = host();
    const server = await serve();
    const client = connect(server.port);
    const inFlight = client.call('endless').catch((error: Error) => error.message);
    await vi.waitUntil(() => server.server.callsInFlight === 1, soon);
    const { directory, tls } = { server, client }[end];
    writeFileSync(path.join(directory, 'revoked.txt'), `triptych://cluster-1/store/${peer}`);
    tls.reload();
    expect(await inFlight).toContain('has been revoked');
  });

  it('obey injected link faults', async () => {
    const { serve, connect, faults } = host();
    const { port, server, remotes } = await serve();
    const inFlight = connect(port)
      .call('endless')
      .catch((error: unknown) => error);
    await vi.waitUntil(() => server.callsInFlight === 1, soon);
    expect(remotes()).toEqual(['this host']);
    faults.add({ peer: 'b1', fault: 'refuse' });
    expect(await inFlight).toMatchObject({ code: 'WIRE_CONNECTION_LOST' });
  });
});
