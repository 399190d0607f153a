/** Tests the optional fields of hot-path messages with the real codecs, handlers and transports. */
import {
  nodeId,
  PATTERNS,
  zoneId,
  type Achieved,
  type CallContext,
  type ListReply,
  type ListRequest,
  type RingMember,
} from '@app/contracts';
import { systemClock, systemRandom } from '@app/time';
import { tcpNetwork, WireClient, WireServer } from '@app/wire';
import { EMPTY, firstValueFrom, of } from 'rxjs';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { processIdentity } from '../adapters/process-identity.js';
import { WirePeerTransport } from '../adapters/wire-peer-transport.js';
import { decodeClientReply, encodeClientRequest } from '../core/codec/client-messages.js';
import type { PeerReply, PeerRequest } from '../ports/transport.js';
import { addNotes, type Noted } from '../testing/noted-messages.js';
import { NodeMessages } from './node-messages.js';

let removeNotes: () => void;
beforeAll(() => {
  removeNotes = addNotes();
});
afterAll(() => removeNotes());

const HOST = '127.0.0.1';
const [a1, b1] = [nodeId('a1'), nodeId('b1')];
const achieved: Achieved = {
  level: 'ONE',
  node: b1,
  zone: zoneId('b'),
  replicas: [b1],
  zones: [zoneId('b')],
  replicationFactor: 1,
  repaired: false,
  hedged: false,
  versions: 1,
  fallback: false,
  tokenAhead: false,
  sloppy: false,
};
const ports = { network: tcpNetwork(), clock: systemClock, random: systemRandom };
const identityOf = (name: string) => processIdentity({ clusterId: 'test', name, role: 'store' });
const contextOf = (): CallContext => ({
  deadlineMs: systemClock.monotonicMs() + 5_000,
  traceId: 't',
  priority: 'read',
  principal: { kind: 'service', name: 'test' },
});

const cleanups: (() => void)[] = [];
afterEach(() => {
  for (const cleanup of cleanups.splice(0)) cleanup();
});

/** Starts a node that records the `note` field of each request, and adds its own `note` to each reply. */
async function served(): Promise<{ heard: (string | undefined)[]; member: RingMember }> {
  const heard: (string | undefined)[] = [];
  const answer = <Reply>(request: object, reply: Reply) => {
    heard.push((request as Noted).note);
    return of({ ...reply, note: 'from the node' });
  };
  const server = new WireServer({ ...ports, identity: identityOf('b1'), report: () => {} });
  const seen = new Uint8Array(0);
  const node = {
    hasTable: () => true,
    list: (request: ListRequest) => answer<ListReply>(request, { achieved, seen, items: [], more: false }),
    prepare: (request: object) => answer(request, { achieved, seen, delta: null, item: null }),
    commit: (request: object) => answer(request, { achieved, seen }),
    peer: (request: PeerRequest) =>
      answer<PeerReply>(
        request,
        request.kind === 'apply' ? { hlc: 1, kind: 'applied' } : { hlc: 1, kind: 'digest', vote: true, digest: seen },
      ),
  } as unknown as ConstructorParameters<typeof NodeMessages>[0];
  new NodeMessages(node, { admit: (...call) => call[4](), servedPeer: () => {} }, { answer: () => EMPTY }).serveDirectly(server);
  const port = await firstValueFrom(server.listen({ host: HOST, port: 0 }));
  cleanups.push(() => server.close());
  return { heard, member: { node: b1, zone: zoneId('b'), region: 'local', host: HOST, port, weight: 1 } };
}

const ROW = { table: 'favorites', row: 'ann' };
const NOTE = { note: 'from the caller' };
const delta = new Uint8Array(1);

it("a node and a client receive each other's optional fields", async () => {
  const { heard, member } = await served();
  const client = new WireClient({ ...ports, identity: identityOf('client'), address: member });
  cleanups.push(() => client.close());
  const call = async (pattern: string, request: object) => {
    const payload = encodeClientRequest(pattern, { ...ROW, ...request, ...NOTE });
    return (decodeClientReply(pattern, await firstValueFrom(client.call(pattern, payload, contextOf()))) as Noted).note;
  };
  // The first request is encoded before the connection exists.
  expect(await call(PATTERNS.list, { limit: 1 })).toBe('from the node');
  expect(await call(PATTERNS.prepare, { item: 'x', operation: { kind: 'remove' } })).toBe('from the node');
  expect(await call(PATTERNS.commit, { delta })).toBe('from the node');
  expect(heard).toEqual([NOTE.note, NOTE.note, NOTE.note]);
});

it("two replicas receive each other's optional fields", async () => {
  const { heard, member } = await served();
  const transport = new WirePeerTransport({ ...ports, identity: identityOf('a1'), self: a1, members: [member] });
  cleanups.push(() => transport.close());
  const ask = async (request: object) =>
    (
      (await firstValueFrom(
        transport.call(b1, { hlc: 1, epoch: 1, ...ROW, ...request, ...NOTE } as unknown as PeerRequest, contextOf()),
      )) as Noted
    ).note;
  await ask({ kind: 'ping' });
  heard.length = 0;
  expect(await ask({ kind: 'apply', delta })).toBe('from the node');
  expect(await ask({ kind: 'digest' })).toBe('from the node');
  expect(heard).toEqual([NOTE.note, NOTE.note]);
});
