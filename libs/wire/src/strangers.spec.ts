/**
 * Connects misbehaving clients ("strangers") to a server on a real port. They send random bytes or slightly corrupted frames,
 * before and after each handshake. The server must disconnect each one promptly, and continue to serve other clients.
 */
import { connect as connectSocket, createServer, type AddressInfo, type Socket } from 'node:net';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { connect as connectTls } from 'node:tls';
import type { CallContext } from '@app/contracts';
import { SeededRandom, systemClock, systemRandom } from '@app/time';
import { firstValueFrom, lastValueFrom, of } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { tcpNetwork } from './adapters/tcp-channel.js';
import { tlsNetwork } from './adapters/tls-network.js';
import type { WireNetwork } from './byte-channel.js';
import { FrameKind } from './frame.js';
import { encodeGreeting, greetingOf } from './handshake.js';
import { encodeSelfContained } from './payload-codec.js';
import { requestHeadBytes, writeRequestHead } from './request-head.js';
import { bytesOf } from './testing/frames.js';
import { identityOf } from './testing/sim-wire.js';
import { A1, B1, GATEWAY, TestCertificates } from './testing/test-certificates.js';
import { WireClient } from './wire-client.js';
import type { WireReport } from './wire-handler.js';
import { WireServer } from './wire-server.js';

const STRANGERS = 60;
const HOST = '127.0.0.1';
/** Much longer than the timeouts below, to allow for a busy machine. */
const SOON_MS = 5000;
/** A stranger never responds to a PING, so the silence limit closes its connection even if its bytes look valid. */
const limits = { connectTimeoutMs: 300, heartbeatIntervalMs: 100, keepaliveMs: 100, silenceLimitMs: 400 };
const certificates = new TestCertificates();
const context = (): CallContext => ({
  deadlineMs: systemClock.monotonicMs() + 10_000,
  traceId: 't',
  priority: 'read',
  principal: { kind: 'service', name: 'x' },
});

const frameOf = (kind: number, id: number, body: Uint8Array): Buffer => bytesOf([{ kind, id, body }]);

const HELLO = encodeGreeting(greetingOf(identityOf('gateway-a', 'gateway'), 1 << 20));

function requestBody(): Buffer {
  const head = Buffer.alloc(requestHeadBytes('echo', context()));
  const { format, bytes } = encodeSelfContained({ film: 'inception-2010', list: [1, 2, 3] });
  return Buffer.concat([head.subarray(0, writeRequestHead(head, 0, 'echo', context(), 1000, 8)), Buffer.from([format]), bytes]);
}

/** Corrupts the bytes in up to five places, by changing, removing, repeating or inserting bytes. */
function damaged(bytes: Uint8Array, random: SeededRandom): Buffer {
  let out = Buffer.from(bytes);
  for (let left = 1 + random.below(5); left > 0; left--) {
    const at = random.below(out.length + 1);
    const until = Math.min(out.length, at + 1 + random.below(8));
    const middle = random.pick([
      random.bytes(until - at),
      new Uint8Array(0),
      Buffer.concat([out.subarray(at, until), out.subarray(at, until)]),
      random.bytes(random.below(40)),
    ]);
    out = Buffer.concat([out.subarray(0, at), middle, out.subarray(until)]);
  }
  return out;
}

const noise = (random: SeededRandom): Uint8Array => random.bytes(1 + random.below(3000));
/** Builds a corrupt frame with a valid checksum, so that the corruption reaches the code that parses the frame. */
const damagedFrame = (kind: number, body: Uint8Array, random: SeededRandom): Buffer =>
  frameOf(random.below(4) === 0 ? random.below(16) : kind, random.below(3), damaged(body, random));

const beforeHello = (random: SeededRandom): Uint8Array =>
  random.pick([
    () => noise(random),
    () => damaged(frameOf(FrameKind.hello, 0, HELLO), random),
    () => damagedFrame(FrameKind.hello, HELLO, random),
  ])();
const afterHello = (random: SeededRandom): Uint8Array => {
  const request = random.pick([
    () => noise(random),
    () => damaged(frameOf(FrameKind.request, 1, requestBody()), random),
    () => damagedFrame(FrameKind.request, requestBody(), random),
  ]);
  return Buffer.concat([frameOf(FrameKind.hello, 0, HELLO), request(), request()]);
};

/** Returns the first bytes that a TLS client sends. */
async function clientHello(): Promise<Buffer> {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, HOST, resolve));
  const caller = connectTls({ host: HOST, port: (server.address() as AddressInfo).port }).on('error', () => {});
  const [socket] = (await new Promise<[Socket]>((resolve) => server.once('connection', (one) => resolve([one])))) as [Socket];
  const bytes = await new Promise<Buffer>((resolve) => socket.once('data', resolve));
  for (const end of [socket, caller]) end.destroy();
  server.close();
  return bytes;
}

const plainly = (port: number): Socket => connectSocket(port, HOST);
function securely(port: number): Socket {
  const [ca, cert, key] = ['ca.crt', 'tls.crt', 'tls.key'].map((name) => readFileSync(path.join(certificates.of(GATEWAY), name)));
  return connectTls({ host: HOST, port, ca: ca!, cert: cert!, key: key!, checkServerIdentity: () => undefined });
}

/** Sends the bytes, and resolves to the time in ms until the server closes the connection. */
function untilDisconnected(socket: Socket, bytes: Uint8Array): Promise<number> {
  const beganMs = performance.now();
  socket.on('error', () => {}).resume();
  socket.write(bytes);
  return new Promise((resolve) => socket.once('close', () => resolve(performance.now() - beganMs)));
}

const UNHARMED = {
  lateDisconnects: 0,
  wrongAnswers: 0,
  connections: 1,
  callsInFlight: 0,
  isNeighbourConnected: true,
  failures: [],
};

/**
 * Waits until the server has disconnected all strangers. Returns the state of the server and of a well-behaved client (the
 * "neighbour") that makes calls throughout.
 */
async function afterStrangers(
  networks: { server: WireNetwork; neighbour: WireNetwork },
  connect: (port: number) => Socket,
  bytesOf: (random: SeededRandom) => Uint8Array,
): Promise<Record<keyof typeof UNHARMED, unknown>> {
  const failures: WireReport[] = [];
  const server = new WireServer({
    identity: identityOf('b1'),
    network: networks.server,
    clock: systemClock,
    report: (report) => report.kind === 'handler-failed' && failures.push(report),
    limits,
  });
  server.handle('echo', (payload) => of(payload));
  const port = await firstValueFrom(server.listen({ host: HOST, port: 0 }));
  const neighbour = new WireClient({
    address: { host: HOST, port },
    peer: 'b1',
    identity: identityOf('a1'),
    network: networks.neighbour,
    clock: systemClock,
    random: systemRandom,
  });
  try {
    let wrongAnswers = 0;
    const echo = async (value: number) =>
      (wrongAnswers += (await lastValueFrom(neighbour.call('echo', value, context()))) === value ? 0 : 1);
    await echo(0);
    let isOver = false;
    const strangers = Promise.all(
      Array.from({ length: STRANGERS }, (_, seed) => untilDisconnected(connect(port), bytesOf(new SeededRandom(seed)))),
    );
    void strangers.finally(() => (isOver = true));
    for (let value = 1; !isOver; value++) await echo(value);
    const lateDisconnects = (await strangers).filter((tookMs) => tookMs > SOON_MS).length;
    const { connections, callsInFlight } = server;
    return { lateDisconnects, wrongAnswers, connections, callsInFlight, isNeighbourConnected: neighbour.isConnected, failures };
  } finally {
    neighbour.close();
    server.close();
  }
}

describe('strangers are disconnected and disturb nobody', () => {
  const plain = () => ({ server: tcpNetwork(), neighbour: tcpNetwork() });
  const tls = (mode: 'optional' | 'required') => () => {
    const [server, neighbour] = [B1, A1].map((process) =>
      tlsNetwork({ mode, directory: certificates.of(process), clock: systemClock }),
    );
    return { server: server!, neighbour: neighbour! };
  };

  it.each([
    ['without TLS, before HELLO', plain, plainly, beforeHello],
    ['without TLS, after HELLO', plain, plainly, afterHello],
    ['with optional TLS, before it', tls('optional'), plainly, beforeHello],
    ['with TLS, instead of it', tls('required'), plainly, afterHello],
    ['with TLS, after its handshake and before HELLO', tls('required'), securely, beforeHello],
    ['with TLS, after HELLO', tls('required'), securely, afterHello],
  ])('%s', async (_when, networks, connect, bytesOf) => {
    expect(await afterStrangers(networks(), connect, bytesOf)).toEqual(UNHARMED);
  });

  it('with TLS, during its handshake', async () => {
    const first = await clientHello();
    expect(await afterStrangers(tls('required')(), plainly, (random) => damaged(first, random))).toEqual(UNHARMED);
  });
});
