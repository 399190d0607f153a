/**
 * Cuts real TCP connections at each step of their lives, over a round trip of 40 ms. The clients then send a write and give up, and
 * their kernels deliver it when the cut has ended. The servers run in this process with a store in memory, and listen in the network
 * of a host. abandoned-writes.long-spec.ts does the same with a whole cluster and plain HTTP.
 */
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import type { IncomingMessage, Server } from 'node:http';
import http2 from 'node:http2';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type Duplex, duplexPair } from 'node:stream';
import { setTimeout as delay } from 'node:timers/promises';
import tls from 'node:tls';
import { Controller, Param, Put } from '@nestjs/common';
import { ExpressAdapter } from '@nestjs/platform-express';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { Test } from '@nestjs/testing';
import { defer, throwError } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { TriptychError, WRITE_BUDGET } from '@app/contracts';
import { systemClock } from '@app/time';
import { StoreConnection } from '@app/nest/store/store-connection';
import { Context, type RequestContext, TriptychModule } from '../../../apps/gateway/src/nest.js';
import { FakeServices, withMemoryStore } from '../../../apps/gateway/src/testing/nest.js';
import { lacks } from '../../support/capability.js';
import { Inconclusive } from '../../support/failed-requests.js';
import { watchCores } from '../../support/hosts/core-watch.js';
import { Dialer } from '../../support/hosts/dialer.js';
import { HostNetwork, whyNoDelays } from '../../support/hosts/host-network.js';
import type { Host } from '../../support/hosts/host.js';
import { namedCertificate } from '../../support/named-certificates.js';

const POLL = { timeout: 60_000, interval: 200 };
const CUT_MS = 2_500;
const ROUND_TRIP_MS = 40;
/** The guarantee assumes a round trip of at most 75 ms. A core that stands still for longer can hold up the cable beyond that. */
const CABLE_SLACK_MS = 75 - ROUND_TRIP_MS;
const BODY = '{"note":"for later"}';

type Step = 'handshake' | 'TLS' | 'idle' | 'headers' | 'body' | 'response';
/** A client that `waits` shows that its write does arrive. One that `cancels` resets only its HTTP/2 stream. */
type Ending = 'closes' | 'cancels' | 'waits';

/** A server with only the step `handshake` has no connection during the cut. */
const SERVERS: readonly { name: string; isTls: boolean; isHttp2: boolean; steps: readonly Step[] }[] = [
  { name: 'unconnected', isTls: false, isHttp2: false, steps: ['handshake'] },
  { name: 'http', isTls: false, isHttp2: false, steps: ['handshake', 'idle', 'headers', 'body', 'response'] },
  { name: 'https', isTls: true, isHttp2: false, steps: ['TLS', 'idle', 'headers', 'body', 'response'] },
  { name: 'h2c', isTls: false, isHttp2: true, steps: ['handshake', 'idle', 'body', 'response'] },
  { name: 'h2', isTls: true, isHttp2: true, steps: ['TLS', 'idle', 'body', 'response'] },
];

const arrived = new Set<string>();
const begun: string[] = [];
const begunAtMs = new Map<string, number>();
let isCut = false;
const cutBegins = Promise.withResolvers<void>();

@Controller()
class WritesController {
  @Put(':name')
  write(@Param('name') name: string, @Context() _context: RequestContext): Promise<void> {
    begun.push(name);
    begunAtMs.set(name, Date.now());
    return cutBegins.promise;
  }
}

async function serve(host: Host, port: number, isHttp2: boolean, https: { key: Buffer; cert: Buffer } | undefined) {
  const fakes = new FakeServices(systemClock);
  const get = fakes.store.get.bind(fakes.store);
  const unavailable$ = throwError(() => new TriptychError('STORE_QUORUM_UNAVAILABLE', 'cut off'));
  vi.spyOn(fakes.store, 'get').mockImplementation((...call) => defer(() => (isCut ? unavailable$ : get(...call))));
  const imports = [TriptychModule.forRoot({ data: undefined! })];
  const module = await withMemoryStore(Test.createTestingModule({ imports, controllers: [WritesController] }), {
    fakes,
  }).compile();
  Object.assign(module.get(StoreConnection), { isInMemory: false });
  const adapter = isHttp2 ? new FastifyAdapter({ http2: true, https } as never) : new ExpressAdapter();
  const app = await module.createNestApplication(adapter, { logger: false, httpsOptions: isHttp2 ? undefined : https }).init();
  if (isHttp2) await app.getHttpAdapter().getInstance().ready();
  const server = Object.assign(app.getHttpServer() as Server, { keepAliveTimeout: 0 });
  server.prependListener('request', ({ url }: IncomingMessage) => arrived.add(url!.slice(1)));
  const program = `const s = require('node:net').createServer().listen(${port}, () => process.send('', s, () => process.exit()))`;
  const [, listening] = await once(
    host.spawn([process.execPath, '-e', program], ['ignore', 'inherit', 'inherit', 'ipc']),
    'message',
  );
  await once(server.listen(listening), 'listening');
  onTestFinished(() => void server.close());
}

/** Sends what comes before the step. Returns a function that sends the rest, and one that cancels the request. */
async function http1Client(connection: Duplex, name: string, step: Step) {
  const text = `PUT /${name} HTTP/1.1\r\nHost: a\r\nContent-Type: application/json\r\nContent-Length: ${BODY.length}\r\n\r\n${BODY}`;
  // After prompt responses, the server's kernel delays its acknowledgements.
  for (let i = 0; i < 3 && step !== 'handshake' && step !== 'TLS'; i++) {
    connection.write('HEAD / HTTP/1.1\r\nHost: a\r\n\r\n');
    await once(connection, 'data');
  }
  const sentCount = { handshake: 0, TLS: 0, idle: 0, headers: 30, body: text.length - 5, response: text.length }[step];
  if (sentCount > 0) connection.write(text.slice(0, sentCount));
  return { sendRest: () => connection.write(text.slice(sentCount)), cancel: () => {} };
}

async function http2Client(connection: Duplex, name: string, step: Step) {
  const session = http2.connect('http://a', { createConnection: () => connection }).on('error', () => {});
  for (let i = 0; i < 3 && step !== 'handshake' && step !== 'TLS'; i++)
    await once(session.request({ ':method': 'HEAD', ':path': '/' }).resume(), 'close');
  const open = () =>
    session.request({ ':method': 'PUT', ':path': `/${name}`, 'content-type': 'application/json' }).on('error', () => {});
  let stream = step === 'body' || step === 'response' ? open() : undefined;
  if (step === 'response') stream!.end(BODY);
  return {
    sendRest: () => step === 'response' || (stream ??= open()).end(BODY),
    cancel: () => stream!.close(http2.constants.NGHTTP2_CANCEL),
  };
}

it.skipIf(lacks('namespaces', whyNoDelays()))(
  'a write that its client abandoned during a cut never begins after it',
  async () => {
    const directory = mkdtempSync(path.join(tmpdir(), 'triptych-cuts-'));
    const network = await HostNetwork.create(directory);
    onTestFinished(() => network.destroy().finally(() => rmSync(directory, { recursive: true })));
    const [a, home] = [
      await network.add('a.example', process.env),
      await network.add('home.example', process.env, ROUND_TRIP_MS),
    ];
    const files = namedCertificate(directory, 'DNS:a.example');
    const https = { key: readFileSync(files.key), cert: readFileSync(files.cert) };
    for (const [index, { isTls, isHttp2 }] of SERVERS.entries()) await serve(a, 8000 + index, isHttp2, isTls ? https : undefined);

    const dialer = new Dialer(home);
    const writes = SERVERS.flatMap((server, index) =>
      server.steps.flatMap((step) =>
        (['closes', 'waits', ...(server.isHttp2 ? ['cancels'] : [])] as Ending[]).map((ending) => {
          return { ...server, port: 8000 + index, step, ending, name: `${server.name}-${step}-${ending}` };
        }),
      ),
    );
    async function prepare({ port, isTls, isHttp2, step, ending, name }: (typeof writes)[number]) {
      const socket = (await dialer.connect('a.example', port)).setNoDelay().on('error', () => {});
      onTestFinished(() => void socket.destroy());
      // The client reads the server's half of the TLS handshake only after the cut has begun.
      const [near, far] = step === 'TLS' ? duplexPair() : [socket];
      far?.pipe(socket);
      const connection = isTls
        ? tls.connect({ socket: near, servername: 'a.example', ca: https.cert, ALPNProtocols: [isHttp2 ? 'h2' : 'http/1.1'] })
        : near;
      connection.on('error', () => {});
      if (far !== undefined) await once(socket, 'readable');
      const { sendRest, cancel } = await (isHttp2 ? http2Client : http1Client)(connection, name, step);
      if (step === 'body') await expect.poll(() => arrived.has(name), POLL).toBe(true);
      if (step === 'response') await expect.poll(() => begun, POLL).toContain(name);
      return async () => {
        if (far !== undefined) {
          socket.pipe(far);
          await once(connection, 'secureConnect');
        }
        sendRest();
        await delay(1_000);
        if (ending === 'closes') socket.destroy();
        if (ending === 'cancels') cancel();
      };
    }
    const stoppedCores = await watchCores(CABLE_SLACK_MS);
    const clients = await Promise.all(writes.filter(({ step }) => step !== 'handshake').map(prepare));
    await network.passOnlySyn([home], [a]);
    clients.push(...(await Promise.all(writes.filter(({ step }) => step === 'handshake').map(prepare))));
    await network.dropPackets(a);
    isCut = true;
    cutBegins.resolve();
    await Promise.all([delay(CUT_MS), ...clients.map((writeAndGiveUp) => writeAndGiveUp())]);
    await network.heal();
    isCut = false;

    const expected = writes.filter(({ step, ending }) => ending === 'waits' || step === 'response').map(({ name }) => name);
    await expect.poll(() => begun, POLL).toEqual(expect.arrayContaining(expected));
    // Wait until the clients have no bytes left to deliver, and the servers have read every byte and every disconnect.
    const isSettled = (line: string): boolean => /^((ESTAB|FIN-WAIT-2) +0 +0 |$)/.test(line);
    const unsettled = async (host: Host) =>
      (await host.start('ss', '-tnH').ended).stdout.split('\n').filter((line) => !isSettled(line));
    for (const host of [home, a]) await expect.poll(() => unsettled(host), POLL).toEqual([]);
    const unexpected = begun.filter((name) => !expected.includes(name));
    // With HTTP/2, the guarantee does not depend on the round trip.
    const isExcused = (name: string): boolean =>
      !name.startsWith('h2') &&
      stoppedCores.some(({ fromMs, toMs }) => fromMs < begunAtMs.get(name)! && toMs > begunAtMs.get(name)! - WRITE_BUDGET.holdMs);
    expect(unexpected.filter((name) => !isExcused(name)).join(), 'abandoned writes that began').toBe('');
    if (unexpected.length > 0) throw new Inconclusive(`inconclusive: a core stood still while ${unexpected.join()} was held`);
    expect(begun.toSorted()).toEqual(expected.toSorted());
  },
);
