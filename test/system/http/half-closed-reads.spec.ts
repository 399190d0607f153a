/** A client that sends its FIN right after its requests. */
import { once } from 'node:events';
import { type AddressInfo, connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { Controller, Sse } from '@nestjs/common';
import { NEVER } from 'rxjs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { testGateway, type TestGateway } from '../../../apps/gateway/src/testing/test-gateway.js';
import { until } from '../../../apps/gateway/src/testing/until.js';
import { createRoundRobin } from '../../../apps/round-robin/src/round-robin-server.js';

const LIST = '/v1/users/ann/favorites';
const LAST = 'HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n';

@Controller()
class Endless {
  @Sse('endless')
  endless() {
    return NEVER;
  }
}

let gateway: TestGateway;
let roundRobin: ReturnType<typeof createRoundRobin>;
const ports = { gateway: 0, 'round robin': 0 };
beforeAll(async () => {
  gateway = await testGateway({ controllers: [Endless] });
  ports.gateway = Number(new URL(await gateway.listen()).port);
  roundRobin = createRoundRobin([{ host: '127.0.0.1', port: ports.gateway }]);
  await once(roundRobin.listen(0, '127.0.0.1'), 'listening');
  ports['round robin'] = (roundRobin.address() as AddressInfo).port;
});
afterAll(async () => {
  roundRobin.close().closeAllConnections();
  await gateway.close();
});

describe.for(['gateway', 'round robin'] as const)('after a half-close, the %s', (server) => {
  const send = (requests: string): Promise<string> => text(connect(ports[server], '127.0.0.1').end(requests));

  it.each(['HTTP/1.0\r\n\r\n', LAST])('responds to a slow read that ends with %j', async (end) => {
    await until(() => gateway.clock.pending === 0);
    gateway.store.delayMs = 100;
    const response = send(`GET ${LIST} ${end}`);
    const isCalled = () => gateway.admission.state().inFlight > 0;
    await Promise.race([response, until(isCalled)]);
    // A round trip on another connection gives the FIN time to arrive.
    await fetch(`http://127.0.0.1:${ports[server]}/health/live`);
    gateway.store.delayMs = 0;
    gateway.clock.advance(100);
    expect(await response).toMatch(/^HTTP\/1\.1 200 [^]*"items":\[\]/);
  });

  it.each([
    ['a write', `PUT ${LIST}/heat-1995 ${LAST}`],
    ['a write before a read', `PUT ${LIST}/heat-1995 HTTP/1.1\r\nHost: x\r\n\r\nGET ${LIST} ${LAST}`],
  ])('abandons %s', async (_, requests) => {
    expect(await send(requests)).toBe('');
    expect((await gateway.ask('GET', LIST)).body.items).toEqual([]);
  });

  it('closes an event stream', async () => {
    const socket = connect(ports[server], '127.0.0.1');
    socket.write(`GET ${LIST}/events ${LAST}`);
    await once(socket, 'data');
    await once(socket.end(), 'close');
    await expect.poll(() => gateway.store.watchers, { timeout: 20_000 }).toBe(0);
  });
});

it('ends the endless response of a custom route 30 s after a half-close', async () => {
  await until(() => gateway.clock.pending === 0);
  const closed = once(connect(ports.gateway, '127.0.0.1').end(`GET /endless ${LAST}`).resume(), 'close');
  await until(() => gateway.clock.pending > 0);
  gateway.clock.advance(30_000);
  expect(await closed).toEqual([false]);
});
