import { Observable } from 'rxjs';
import { expect, it } from 'vitest';
import type { PeerCertificate, WireNetwork } from './byte-channel.js';
import { identityOf, SimWire } from './testing/sim-wire.js';
import { WireServer } from './wire-server.js';

const HOUR_MS = 60 * 60 * 1000;

it('a connection ends in the last hour of its certificate, after the calls in flight, and the next one uses the renewed certificate', () => {
  const wire = new SimWire();
  const { clock } = wire;
  const expiresMs = clock.wallMs() + 4 * HOUR_MS;
  const certificates: PeerCertificate[] = [expiresMs, expiresMs + 365 * 24 * HOUR_MS].map((validUntilMs) => ({
    uris: ['triptych://cluster-1/store/a1'],
    validUntilMs,
  }));
  const seen: PeerCertificate[] = [];
  const network: WireNetwork = {
    connect: (...call) => wire.network.connect(...call),
    defer: (task) => wire.network.defer(task),
    listen: (address, accept, settled) =>
      wire.network.listen(
        address,
        (channel, remote) => {
          const certificate = certificates.shift()!;
          seen.push(certificate);
          return accept(Object.assign(channel, { certificate }), remote);
        },
        settled,
      ),
  };
  const server = new WireServer({ identity: identityOf('b1'), network, clock, report: () => {} });
  server.handle('slow', () => new Observable((caller) => void clock.after(2000, () => (caller.next('done'), caller.complete()))));
  let port = 0;
  server.listen({ host: 'sim', port: 0 }).subscribe((at) => (port = at));
  clock.advance(1);
  const client = wire.clientOf({ address: { host: 'sim', port } });
  client.connect();
  clock.advance(2.9 * HOUR_MS);
  expect(seen).toHaveLength(1);

  const answers: unknown[] = [];
  let calls = 0;
  const callEverySecond = (): void => {
    if (clock.wallMs() > expiresMs) return;
    if (client.isConnected) {
      calls++;
      client
        .call('slow', null, wire.context(5000))
        .subscribe({ next: (value) => answers.push(value), error: (error) => answers.push(error) });
    }
    clock.after(1000, callEverySecond);
  };
  callEverySecond();
  clock.advance(1.2 * HOUR_MS);
  expect(seen).toHaveLength(2);
  expect(calls).toBeGreaterThan(3900);
  expect(answers).toEqual(Array(calls).fill('done'));
});
