/**
 * The clients of these tests run in the gateway's process, and write and close their sockets without yielding to the event loop.
 * The gateway therefore finds the request and the hang-up together, as it does after a network cut or a freeze.
 */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { type CanActivate, Controller, Param, Post, Put, UseGuards } from '@nestjs/common';
import { firstValueFrom, throwError } from 'rxjs';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { TriptychError, WRITE_BUDGET } from '@app/contracts';
import { FavoritesService } from '../../../../apps/gateway/src/services/built-in-services.js';
import type { Caller } from '../access/caller.js';
import { Context } from '../request/context.decorator.js';
import type { RequestContext } from '../request/request-context.js';
import { knownCallers } from '../../../../apps/gateway/src/testing/known-callers.js';
import { testGateway, type TestGateway, type TestGatewayOptions } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { until } from '../../../../apps/gateway/src/testing/until.js';
import { defaultAdmission } from './admission.js';

const LIST = '/v1/users/ann/favorites';
const REQUEST_TIMEOUT_MS = 2_000;
const HOLD_MS = WRITE_BUDGET.holdMs;
const { queue } = defaultAdmission;
const ONE_AT_A_TIME = { ...defaultAdmission, queue: { ...queue, limit: { ...queue.limit, initial: 1, min: 1, max: 1 } } };

let gateway: TestGateway;
let port: number;
/** The writes that have reached the store or a team's handler. */
let begun: string[];
let guarding: PromiseWithResolvers<boolean> | undefined;
const devices: Socket[] = [];

class SlowGuard implements CanActivate {
  canActivate(): Promise<boolean> {
    return (guarding = Promise.withResolvers<boolean>()).promise;
  }
}

@Controller('notes')
class NotesController {
  constructor(private readonly favorites: FavoritesService) {}

  @Post()
  note(): void {
    begun.push('note');
  }

  @Put(':film')
  @UseGuards(SlowGuard)
  async add(@Param('film') film: string, @Context() context: RequestContext): Promise<void> {
    await firstValueFrom(this.favorites.add({ user: 'ann', film }, context));
  }
}

async function start(options: TestGatewayOptions = {}): Promise<void> {
  gateway = await testGateway({ controllers: [NotesController], watchesPartitions: true, ...options });
  port = Number(new URL(await gateway.listen()).port);
  begun = [];
  guarding = undefined;
  const { store } = gateway;
  const write = store.write.bind(store);
  store.write = (request, context) => {
    begun.push(request.item);
    return write(request, context);
  };
}

afterEach(async () => {
  for (const device of devices.splice(0)) device.destroy();
  await gateway.close();
});

const textOf = (method: string, path: string, body = '', headers = ''): string =>
  `${method} ${path} HTTP/1.1\r\nHost: x\r\nAuthorization: ann\r\nContent-Type: application/json\r\n${headers}` +
  `Content-Length: ${body.length}\r\n\r\n${body}`;

/** By default, returns a connection that has been used before, as those of a load balancer have. */
async function usedConnection(isUsed = true): Promise<Socket & { received: string }> {
  const device = Object.assign(connect(port, '127.0.0.1').setEncoding('utf8'), { received: '' });
  devices.push(device.on('error', () => {}));
  if (isUsed) device.write(textOf('GET', '/v1/nothing'));
  await once(device, isUsed ? 'data' : 'connect');
  return device.on('data', (text: string) => (device.received += text));
}

async function expectAbandoned(count = 1): Promise<void> {
  await until(
    () => gateway.counters.counts().inFlight === 0 && (gateway.counters.counts().abandoned >= count || begun.length > 0),
  );
  expect(begun).toEqual([]);
  expect(gateway.admission.state().inFlight).toBe(0);
  expect(gateway.logged).toEqual([]);
}

/** Returns an authenticator that waits for `finish`. */
function slowAuthentication(): { options: TestGatewayOptions; isWaiting: () => boolean; finish: () => void } {
  const { authenticator, accessPolicy } = knownCallers();
  const checked = Promise.withResolvers<void>();
  let isWaiting = false;
  const identify = async (authorization: string | undefined): Promise<Caller> => {
    isWaiting = true;
    await checked.promise;
    return authenticator.identify(authorization);
  };
  return {
    options: { authenticator: { ...authenticator, identify }, accessPolicy },
    isWaiting: () => isWaiting,
    finish: checked.resolve,
  };
}

describe.each([
  ['FIN', (device: Socket): unknown => device.destroy()],
  ['RST', (device: Socket): unknown => device.resetAndDestroy()],
])('a write with a %s behind it does not begin', (_, hangUp) => {
  it.each([
    ['PUT', `${LIST}/heat-1995`, ''],
    ['DELETE', `${LIST}/heat-1995`, ''],
    ['PUT', '/v1/users/ann/ratings/heat-1995', '{"stars":4}'],
    ['POST', '/notes', '{}'],
  ])('%s %s', async (method, path, body) => {
    await start();
    const device = await usedConnection();
    device.write(textOf(method, path, body));
    hangUp(device);
    await expectAbandoned();
  });

  it('if only the end of its body was late', async () => {
    await start();
    const device = await usedConnection();
    device.write(textOf('POST', '/notes', '{}').slice(0, -1));
    await until(() => gateway.counters.counts().inFlight === 1);
    device.write('}');
    hangUp(device);
    await expectAbandoned();
  });

  it('after a wait for authentication', async () => {
    const { options, isWaiting, finish } = slowAuthentication();
    await start(options);
    const device = await usedConnection();
    device.write(textOf('PUT', `${LIST}/heat-1995`));
    await until(isWaiting);
    hangUp(device);
    finish();
    await expectAbandoned();
  });

  it('after a wait for admission', async () => {
    await start({ admission: ONE_AT_A_TIME });
    const [reader, device] = [await usedConnection(), await usedConnection()];
    gateway.store.delayMs = 10;
    reader.write(textOf('GET', LIST));
    await until(() => gateway.admission.state().inFlight === 1);
    device.write(textOf('PUT', `${LIST}/heat-1995`));
    await until(() => gateway.admission.state().lines.write.waiting === 1);
    hangUp(device);
    gateway.clock.advance(10);
    await expectAbandoned();
  });
});

describe('a write whose client has hung up does not begin', () => {
  it('if it is pipelined, even before a body so long that Node stops reading', async () => {
    await start();
    const device = await usedConnection();
    const batch = textOf('POST', LIST, `{"add":["alien-1979"]${' '.repeat(150_000)}}`);
    device.write(textOf('PUT', `${LIST}/heat-1995`) + batch + textOf('DELETE', `${LIST}/brazil-1985`));
    expect(device.writableLength, 'the kernel has taken all the bytes').toBe(0);
    device.destroy();
    await expectAbandoned();
  });

  it("after a wait in a team's guard, even if the handler cannot be unsubscribed", async () => {
    await start();
    const device = await usedConnection();
    device.write(textOf('PUT', '/notes/heat-1995'));
    await until(() => guarding !== undefined);
    device.destroy();
    await until(() => gateway.counters.counts().abandoned === 1);
    guarding!.resolve(true);
    await new Promise(setImmediate);
    await expectAbandoned();
  });
});

describe('a write on a connection that was silent during a partition', () => {
  const PUT = textOf('PUT', `${LIST}/heat-1995`);

  function partitionFor(durationMs: number): void {
    const unavailable = throwError(() => new TriptychError('STORE_QUORUM_UNAVAILABLE', 'partitioned'));
    const get = vi.spyOn(gateway.store, 'get').mockReturnValue(unavailable);
    gateway.clock.advance(durationMs);
    get.mockRestore();
  }

  /** A write that is not held begins before a request on a new connection has been served. */
  async function send(device: Socket, text: string): Promise<void> {
    device.setNoDelay().write(text);
    await until(() => gateway.counters.counts().inFlight > 0 || begun.length > 0);
    await usedConnection();
    await usedConnection();
  }

  it.each([
    ['before the gateway has noticed the end of the partition', 0],
    ['long after the partition', 20_000],
  ])('does not begin if its hang-up follows it %s', async (_, afterMs) => {
    await start();
    const device = await usedConnection();
    partitionFor(1_200);
    gateway.clock.advance(afterMs);
    await send(device, PUT);
    gateway.clock.advance(HOLD_MS - 1);
    device.destroy();
    await until(() => gateway.counters.counts().inFlight === 0);
    gateway.clock.advance(1);
    await usedConnection();
    await expectAbandoned();
  });

  it('is held even if only its body was late', async () => {
    await start();
    const device = await usedConnection();
    await send(device, textOf('POST', '/notes', '{}').slice(0, -1));
    partitionFor(3_000);
    await send(device, '}');
    expect(begun).toEqual([]);
  });

  it('is held from the end of its body, if that follows its late headers', async () => {
    await start();
    const device = await usedConnection();
    partitionFor(3_000);
    await send(device, textOf('POST', '/notes', '{}').slice(0, -1));
    gateway.clock.advance(2 * HOLD_MS);
    await send(device, '}');
    expect(begun).toEqual([]);
  });

  it('runs after the hold, and the next write on the connection is not held', async () => {
    await start();
    const device = await usedConnection();
    partitionFor(3_000);
    await send(device, PUT);
    expect(begun).toEqual([]);
    gateway.clock.advance(HOLD_MS);
    await until(() => device.received.includes('HTTP/1.1 200'));
    device.write(textOf('PUT', `${LIST}/alien-1979`));
    await until(() => begun.length === 2);
  });

  it.each([
    ['is held if its connection is new', [5_000], 7_000, true],
    ['is held if its connection is new, and a retransmission may have spanned two partitions', [5_000, 1_200], 10_000, true],
    ['is not held if no retransmission can have established its connection', [5_000], 11_000, false],
  ])('%s', async (_, partitionsMs, afterMs, isHeld) => {
    await start();
    for (const partitionMs of partitionsMs) {
      partitionFor(partitionMs);
      gateway.clock.advance(1_000);
    }
    gateway.clock.advance(afterMs - 1_000);
    await send(await usedConnection(false), PUT);
    expect(begun).toHaveLength(isHeld ? 0 : 1);
  });

  it('is not held if it has an expiry', async () => {
    await start();
    const device = await usedConnection();
    partitionFor(3_000);
    device.write(textOf('PUT', `${LIST}/heat-1995`, '', `Write-Expires: ${gateway.clock.wallMs() + 1_000}\r\n`));
    await until(() => begun.length === 1);
    expect(begun).toEqual(['heat-1995']);
  });
});

it('a gateway reads from a quorum at intervals while it listens, and a silence alone holds no write', async () => {
  await start();
  const get = vi.spyOn(gateway.store, 'get');
  const device = await usedConnection();
  gateway.clock.advance(20_000);
  expect(get).toHaveBeenCalled();
  device.write(textOf('PUT', `${LIST}/heat-1995`, '', 'Connection: close\r\n'));
  await once(device, 'close');
  expect(begun).toEqual(['heat-1995']);
  await gateway.close();
  get.mockClear();
  gateway.clock.advance(1_000);
  expect(get).not.toHaveBeenCalled();
});

describe('a write whose client is still connected', () => {
  it('runs, as do those that are pipelined behind it', async () => {
    await start();
    const device = await usedConnection();
    const batch = textOf('POST', LIST, `{"add":["alien-1979"]${' '.repeat(150_000)}}`);
    device.write(textOf('PUT', `${LIST}/heat-1995`) + batch + textOf('DELETE', `${LIST}/heat-1995`));
    await until(() => device.received.includes('HTTP/1.1 204'));
    expect((await gateway.ask('GET', LIST)).body.items).toMatchObject([{ filmId: 'alien-1979' }]);
  });

  it('is rejected if its deadline passed during authentication, as in a freeze', async () => {
    const { options, isWaiting, finish } = slowAuthentication();
    await start(options);
    const device = await usedConnection();
    device.write(textOf('POST', '/notes', '{}'));
    await until(isWaiting);
    await new Promise(setImmediate);
    gateway.clock.advance(REQUEST_TIMEOUT_MS);
    finish();
    await until(() => device.received !== '');
    expect(device.received).toMatch(/^HTTP\/1.1 503.*retry-after.*"why":"deadline".*"code":"GATEWAY_OVERLOADED"/s);
    expect(begun).toEqual([]);
  });

  it('is rejected if its deadline passed behind another request on its connection', async () => {
    await start();
    const device = await usedConnection();
    device.write(textOf('PUT', '/notes/heat-1995') + textOf('POST', '/notes', '{}'));
    await until(() => guarding !== undefined);
    gateway.clock.advance(REQUEST_TIMEOUT_MS);
    guarding!.resolve(false);
    await until(() => device.received.split('HTTP/1.1').length === 3);
    expect(device.received).toMatch(/^HTTP\/1.1 403.*HTTP\/1.1 503/s);
    expect(begun).toEqual([]);
  });

  it('has its full time after a slow upload', async () => {
    await start();
    const device = await usedConnection();
    device.write(textOf('POST', '/notes', '{}').slice(0, -1));
    await until(() => gateway.counters.counts().inFlight === 1);
    gateway.clock.advance(2 * REQUEST_TIMEOUT_MS);
    device.write('}');
    await until(() => device.received !== '');
    expect(begun).toEqual(['note']);
  });
});

describe('Write-Expires', () => {
  const expiringIn = (ms: number): { headers: Record<string, string> } => ({
    headers: { 'write-expires': String(gateway.clock.wallMs() + ms) },
  });

  it.each([
    ['PUT', `${LIST}/heat-1995`],
    ['DELETE', `${LIST}/heat-1995`],
    ['POST', '/notes'],
  ])("rejects a late %s %s with the gateway's time", async (method, path) => {
    await start();
    const { status, body, headers } = await gateway.ask(method, path, expiringIn(0));
    const gatewayTime = gateway.clock.wallMs();
    expect([status, body]).toMatchObject([412, { code: 'WRITE_EXPIRED', gatewayTime }]);
    expect(headers['gateway-time']).toBe(String(gatewayTime));
    expect(begun).toEqual([]);
    expect((await gateway.ask(method, path, expiringIn(1))).status).toBeLessThan(300);
  });

  it('rejects a write that expires while it waits for admission', async () => {
    await start({ admission: ONE_AT_A_TIME });
    gateway.store.delayMs = 10;
    const read = gateway.ask('GET', LIST);
    await until(() => gateway.admission.state().inFlight === 1);
    const reply = gateway.ask('POST', '/notes', expiringIn(10));
    // Admission control counts a custom POST as a read.
    await until(() => gateway.admission.state().lines.read.waiting === 1);
    gateway.clock.advance(10);
    expect([(await read).status, (await reply).status, begun]).toEqual([200, 412, []]);
  });

  it('rejects a write that expires while it waits for authentication', async () => {
    const { options, isWaiting, finish } = slowAuthentication();
    await start(options);
    const reply = gateway.ask('POST', '/notes', { headers: { ...expiringIn(100).headers, authorization: 'ann' } });
    await until(isWaiting);
    gateway.clock.advance(100);
    finish();
    expect([(await reply).body.code, begun]).toEqual(['WRITE_EXPIRED', []]);
  });

  it.each([
    [300, 300],
    [3_600_000, 1_750],
  ])('in %d ms leaves the write %d ms', async (expiresInMs, leftMs) => {
    await start();
    const { store, clock } = gateway;
    const write = store.write.bind(store);
    const left: number[] = [];
    store.write = (request, context) => {
      left.push(context.deadlineMs - clock.monotonicMs());
      return write(request, context);
    };
    await gateway.ask('PUT', `${LIST}/heat-1995`, expiringIn(expiresInMs));
    expect(left).toEqual([leftMs]);
  });

  it.each(['soon', '-1', '1.5', '1e15', '1, 2', '9'.repeat(17)])('rejects the value %s', async (value) => {
    await start();
    const { status, body } = await gateway.ask('POST', '/notes', { headers: { 'write-expires': value } });
    expect([status, body.detail, begun]).toEqual([400, expect.stringContaining('Write-Expires must be'), []]);
  });

  it('is ignored if it is empty, and on a read', async () => {
    await start();
    expect((await gateway.ask('POST', '/notes', { headers: { 'write-expires': '' } })).status).toBe(201);
    expect((await gateway.ask('GET', LIST, expiringIn(-1))).status).toBe(200);
  });

  it('can be computed from any response that a cache cannot replay', async () => {
    await start();
    const timeIn = async (path: string): Promise<unknown> => (await gateway.ask('GET', path)).headers['gateway-time'];
    const now = String(gateway.clock.wallMs());
    expect([await timeIn(LIST), await timeIn('/health/live'), await timeIn('/v1/nothing')]).toEqual([now, now, now]);
    expect(await timeIn('/v1/films')).toBeUndefined();
  });
});
