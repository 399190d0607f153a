import { copyFileSync, cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { SimClock, systemClock, systemRandom } from '@app/time';
import { firstValueFrom, lastValueFrom, NEVER, of, Subject } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { identityOf } from '../testing/sim-wire.js';
import { A1, B1, TestCertificates, type TestProcess } from '../testing/test-certificates.js';
import { WireClient, type ConnectionEvent } from '../wire-client.js';
import type { WireReport } from '../wire-handler.js';
import { WireServer } from '../wire-server.js';
import { tlsNetwork } from './tls-network.js';

const old = new TestCertificates();
const next = new TestCertificates();
const soon = { timeout: 8000, interval: 2 };
const nextIteration = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** One end of a connection, with its own files. Its timers run only when the test advances `clock`. */
function endOf(process: TestProcess) {
  const directory = mkdtempSync(path.join(old.directory, 'end-'));
  cpSync(old.of(process), directory, { recursive: true });
  const clock = new SimClock();
  const network = tlsNetwork({ mode: 'required', directory, clock });
  const write = (name: string, text: string): void => writeFileSync(path.join(directory, name), text);
  return {
    ...{ clock, network, write, directory },
    trust(...authorities: TestCertificates[]): void {
      write('ca.crt', authorities.map((from) => readFileSync(path.join(from.directory, 'ca.crt'), 'utf8')).join(''));
      network.reload();
    },
    useCertificateFrom(from: TestCertificates): void {
      for (const name of ['tls.crt', 'tls.key']) copyFileSync(path.join(from.of(process), name), path.join(directory, name));
      network.reload();
    },
  };
}

async function connected(trusted = [old]) {
  const ends = { client: endOf(A1), server: endOf(B1) };
  for (const end of Object.values(ends)) end.trust(...trusted);
  const reports: WireReport[] = [];
  const events: ConnectionEvent[] = [];
  const held = new Subject<string>();
  const server = new WireServer({
    ...{ identity: identityOf('b1'), network: ends.server.network, clock: systemClock },
    report: (report) => reports.push(report),
  });
  server.handle('echo', (payload) => of(payload)).handle('held', () => held);
  server.handle('endless', () => NEVER);
  const port = await firstValueFrom(server.listen({ host: '127.0.0.1', port: 0 }));
  const client = new WireClient({
    ...{ address: { host: '127.0.0.1', port }, peer: 'b1', identity: identityOf('a1') },
    ...{ network: ends.client.network, clock: systemClock, random: systemRandom },
    limits: { reconnectMinMs: 5, reconnectMaxMs: 5 },
    onConnection: (event) => events.push(event),
  });
  onTestFinished(() => (client.close(), server.close()));
  const call = (pattern: string): Promise<unknown> =>
    lastValueFrom(
      client.call(pattern, 1, {
        ...{ deadlineMs: systemClock.monotonicMs() + 20_000, traceId: 't' },
        ...{ priority: 'read', principal: { kind: 'service', name: 'x' } },
      }),
    );
  await call('echo');
  return { ends, client, server, reports, events, held, call };
}

describe.each([
  ['server', 'triptych://cluster-1/store/a1'],
  ['client', 'triptych://cluster-1/store/b1'],
] as const)('at the %s', (end, peerUri) => {
  it('a revoked peer loses its connection and cannot reconnect, and both ends learn why', async () => {
    const { ends, client, server, reports, events, call } = await connected();
    const inFlight = call('endless').catch((error: unknown) => error);
    await vi.waitUntil(() => server.callsInFlight === 1, soon);
    ends[end].write('revoked.txt', `triptych://cluster-1/store/c1\r\n${peerUri}\r\n`);
    ends[end].network.reload();
    const error = { message: `The certificate of ${peerUri} has been revoked.` };
    expect(await inFlight).toMatchObject(error);
    // The later attempts resume a TLS session.
    await vi.waitUntil(() => events.length >= 5 && reports.length >= 4, soon);
    expect(events.slice(1, 5)).toMatchObject(Array(4).fill({ kind: 'down', error }));
    expect(reports.slice(0, 4)).toMatchObject(Array(4).fill({ kind: 'peer-refused', error }));

    rmSync(path.join(ends[end].directory, 'revoked.txt'));
    ends[end].network.reload();
    await vi.waitUntil(() => client.isConnected, soon);
  });

  it('a revocation takes effect within 10 seconds without a reload', async () => {
    const { ends, events } = await connected();
    ends[end].write('revoked.txt', peerUri);
    ends[end].clock.advance(10_000);
    await vi.waitUntil(() => events.length > 1, soon);
    expect(events[1]).toMatchObject({ kind: 'down', error: { details: { reason: 'revoked' } } });
  });

  it('a connection ends once the CA of the peer is withdrawn, and its TLS session cannot be resumed', async () => {
    const { ends, events, call } = await connected();
    ends[end].trust(next);
    await nextIteration();
    ends[end].clock.advance(5000);
    await vi.waitUntil(() => events.length >= 4, soon);
    expect(events.slice(1).map(({ kind }) => kind)).not.toContain('up');
    await expect(call('echo')).rejects.toMatchObject({ applied: 'no' });
  });

  it('a connection remains open if an unrelated CA is withdrawn', async () => {
    const { ends, reports, call } = await connected([old, next]);
    ends[end].trust(old);
    await nextIteration();
    ends[end].clock.advance(60_000);
    expect(await call('echo')).toBe(1);
    expect(reports).toEqual([]);
  });
});

it.each([
  ['server', 'client'],
  ['client', 'server'],
] as const)('replacing the CA, first at the %s, never interrupts the connection or a call', async (...order) => {
  const { ends, events, held, call } = await connected();
  const both = order.map((end) => ends[end]);
  const inFlight = call('held');
  for (const end of both) end.trust(old, next);
  const [oldName, nextName] = ends.client.network.state().authorities!;
  for (const end of both) {
    end.useCertificateFrom(next);
    expect(end.network.state()).toMatchObject({ issuer: nextName, issuersInUse: expect.arrayContaining([oldName]) });
    await nextIteration();
    end.clock.advance(2000);
    // The first connection remains open for the held call, next to its successor.
    while (!both.every(({ network }) => network.state().issuersInUse!.includes(nextName!))) await call('echo');
    await call('echo');
  }
  held.next('done');
  held.complete();
  expect(await inFlight).toBe('done');
  while (both.some(({ network }) => network.state().issuersInUse!.join() !== nextName)) await call('echo');
  for (const end of both) end.trust(next);
  await nextIteration();
  for (const end of both) end.clock.advance(60_000);
  expect(await call('echo')).toBe(1);
  expect(events.map(({ kind }) => kind)).toEqual(['up']);
});
