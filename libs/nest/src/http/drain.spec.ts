import { Agent, get } from 'node:http';
import { connect } from 'node:net';
import { systemClock } from '@app/time';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { testGateway, type TestGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { until } from '../../../../apps/gateway/src/testing/until.js';
import { Drain } from './drain.js';
import { Listener } from './listener.js';

let gateway: TestGateway;
let port: number;
let drain: Drain;
let drainedAfterMs: number | null;
const agent = new Agent({ keepAlive: true });

beforeEach(async () => {
  // Sockets need real time, so the drain uses the system clock with short timeouts. The store stays in virtual time.
  drain = new Drain(systemClock, { graceMs: 100, timeoutMs: 1500 });
  gateway = await testGateway({ drain });
  port = await gateway.app.get(Listener).listen(gateway.app, { host: '127.0.0.1', port: 0 });
  drainedAfterMs = null;
});
afterEach(async () => {
  agent.destroy();
  await gateway.close();
});

function begin(): void {
  const beganMs = performance.now();
  void gateway.app
    .get(Listener)
    .drain(gateway.app.getHttpServer())
    .then(() => (drainedAfterMs = performance.now() - beganMs));
}

function ask(path: string): Promise<{ status: number; connection: string | undefined }> {
  return new Promise((resolve, reject) => {
    get({ port, path, agent }, (response) => {
      response.resume().on('end', () => resolve({ status: response.statusCode!, connection: response.headers.connection }));
    }).on('error', reject);
  });
}

/** Waits for twice the grace period, which is long enough to see whether an active connection gets closed. */
async function pastTheGrace(): Promise<void> {
  const beganMs = performance.now();
  await until(() => performance.now() > beganMs + 200);
}

const accepts = (): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1', () => resolve(true) ?? socket.destroy());
    socket.on('error', () => resolve(false));
  });

describe('a drain', () => {
  it('finishes requests in flight and accepts no new connections', async () => {
    gateway.store.delayMs = 1000;
    const inFlight = ask('/v1/users/ada/favorites');
    await until(() => gateway.clock.pending === 1);
    begin();
    expect(await accepts()).toBe(false);
    await pastTheGrace();
    expect(drainedAfterMs).toBeNull();
    gateway.clock.advance(1000);
    expect((await inFlight).status).toBe(200);
    await until(() => drainedAfterMs !== null);
    expect(drainedAfterMs).toBeLessThan(1500);
  });

  it('serves requests on open connections and asks them to close', async () => {
    expect((await ask('/health/ready')).connection).toBe('keep-alive');
    begin();
    expect(await ask('/v1/users/ada/favorites')).toEqual({ status: 200, connection: 'close' });
    await until(() => drainedAfterMs !== null);
    expect(drainedAfterMs).toBeLessThan(1500);
  });

  it('asks clients to close from its announcement on', async () => {
    const cancel = drain.announce(60_000, () => {});
    expect(await ask('/v1/users/ada/favorites')).toEqual({ status: 200, connection: 'close' });
    cancel();
  });

  it('can be requested by an operator, and then keeps serving during the notice', async () => {
    const notice = vi.spyOn(systemClock, 'after').mockReturnValueOnce(() => {});
    const retired = gateway.app.get(Listener).retire(7_000);
    const [noticeMs, endNotice] = notice.mock.calls[0]!;
    notice.mockRestore();
    expect([noticeMs, (await ask('/health/ready')).status, (await ask('/v1/users/ada/favorites')).status]).toEqual([
      7_000, 503, 200,
    ]);
    endNotice();
    await retired;
    expect(await accepts()).toBe(false);
  });

  it('closes a port that opens after an operator has requested it', async () => {
    await gateway.close();
    gateway = await testGateway({ drain: new Drain(systemClock, { graceMs: 100, timeoutMs: 1500 }) });
    const listener = gateway.app.get(Listener);
    await listener.retire(0);
    port = await listener.listen(gateway.app, { host: '127.0.0.1', port: 0 });
    await until(() => !gateway.app.getHttpServer().listening);
    expect(await accepts()).toBe(false);
  });

  it('closes idle connections after the grace period', async () => {
    await ask('/health/ready');
    begin();
    await until(() => drainedAfterMs !== null);
    expect(drainedAfterMs).toBeGreaterThanOrEqual(95);
    expect(drainedAfterMs).toBeLessThan(1500);
  });

  it('cuts remaining connections at the timeout', async () => {
    gateway.store.delayMs = 1000;
    const stuck = ask('/v1/users/ada/favorites').then(
      () => 'answered',
      () => 'cut off',
    );
    await until(() => gateway.clock.pending === 1);
    begin();
    expect(await stuck).toBe('cut off');
    await until(() => drainedAfterMs !== null);
    expect(drainedAfterMs).toBeGreaterThanOrEqual(1495);
    await until(() => gateway.clock.pending === 0);
  });
});
