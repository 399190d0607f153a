import { nodeId, PATTERNS, serviceContext, zoneId, type RingMember } from '@app/contracts';
import { SeededRandom, SimClock, systemClock } from '@app/time';
import { tcpNetwork, type WireIdentity } from '@app/wire';
import { NEVER } from 'rxjs';
import { expect, it } from 'vitest';
import { identityOf, SimWire } from '../../../wire/src/testing/sim-wire.js';
import type { PeerRequest } from '../ports/transport.js';
import { decodePeerRequest } from './peer-messages.js';
import { WirePeerTransport } from './wire-peer-transport.js';

const identity: WireIdentity = { clusterId: 'c', name: 'a1', role: 'store', schemaHash: 'x' };
const memberAt = (node: string, port: number): RingMember => ({
  node: nodeId(node),
  zone: zoneId('z'),
  region: 'r',
  host: '127.0.0.1',
  port,
  weight: 1,
});

it('never refuses within the call, whether the peer is down or unknown', async () => {
  // Nobody listens on port 1.
  const transport = new WirePeerTransport({
    self: nodeId('a1'),
    members: [memberAt('b1', 1)],
    identity,
    network: tcpNetwork(),
    clock: systemClock,
    random: new SeededRandom(1),
  });
  try {
    for (let tries = 0; tries < 200 && !transport.isDown(nodeId('b1')); tries++)
      await new Promise((resolve) => setTimeout(resolve, 10));
    for (const node of ['b1', 'gone'].map(nodeId)) {
      expect(transport.isDown(node)).toBe(true);
      let code = 'nothing so far';
      const request: PeerRequest = { hlc: 0, epoch: 1, kind: 'ping', from: nodeId('a1') };
      const context = {
        deadlineMs: systemClock.monotonicMs() + 1_000,
        traceId: 't',
        priority: 'background',
        principal: { kind: 'service', name: 'test' },
      } as const;
      const refused = new Promise<void>((resolve) => {
        transport.call(node, request, context).subscribe({
          error: (error: { code: string }) => {
            code = error.code;
            resolve();
          },
        });
      });
      expect(code).toBe('nothing so far');
      await refused;
      expect(code).toBe('WIRE_UNREACHABLE');
    }
    transport.reach([memberAt('c1', 1)]);
    expect(transport.isDown(nodeId('b1'))).toBe(true);
  } finally {
    transport.close();
  }
});

it.each([5, 47])('makes fewer than 20 connection attempts a second while all of its %i peers are down', (peerCount) => {
  const clock = new SimClock();
  let attempts = 0;
  const transport = new WirePeerTransport({
    self: nodeId('a1'),
    members: Array.from({ length: peerCount }, (_, index) => memberAt(`b${index + 1}`, index + 1)),
    identity,
    network: {
      ...tcpNetwork(),
      connect(_, events) {
        attempts++;
        clock.after(0, () => events.closed(new Error('refused')));
        return { send() {}, unsentBytes: 0, end() {}, destroy() {} };
      },
    },
    clock,
    random: new SeededRandom(1),
  });
  clock.advance(20_000);
  attempts = 0;
  clock.advance(60_000);
  transport.close();
  expect(attempts / 60).toBeGreaterThan(5);
  expect(attempts / 60).toBeLessThan(20);
});

it('[C9] keeps the tracking of a write that waits for its connection', () => {
  const received: PeerRequest[] = [];
  const { network, clock, random, port } = new SimWire({
    handlers: { [PATTERNS.peer]: (payload) => (received.push(decodePeerRequest(payload)), NEVER) },
  });
  const members = [memberAt('b1', port)];
  const transport = new WirePeerTransport({ self: nodeId('a1'), members, identity: identityOf('a1'), network, clock, random });
  const tracking = { serial: 2 ** 32 + 1, confirmed: [2 ** 32] };
  const request: PeerRequest = { hlc: 0, epoch: 1, table: 't', row: 'ann', kind: 'apply', delta: Buffer.of(1), tracking };
  transport.call(nodeId('b1'), request, serviceContext('test', Infinity)).subscribe();
  clock.advance(500);
  expect(received).toEqual([request]);
});
