import { connect } from 'node:net';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Caller } from '../access/caller.js';
import { EventListener } from '../../../../apps/gateway/src/testing/event-listener.js';
import { knownCallers } from '../../../../apps/gateway/src/testing/known-callers.js';
import { testGateway, type TestGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { until } from '../../../../apps/gateway/src/testing/until.js';

let gateway: TestGateway;
let port: number;
beforeEach(async () => {
  gateway = await testGateway();
  gateway.store.delayMs = 1000;
  port = Number(new URL(await gateway.listen()).port);
});
afterEach(() => gateway.close());

describe('a device that hangs up', () => {
  it.each([
    ['GET', '/v1/users/ada/favorites'],
    ['PUT', '/v1/users/ada/favorites/alien-1979'],
    ['GET', '/v1/users/ada/bookmarks'],
    ['DELETE', '/v1/users/ada/ratings/alien-1979'],
    ['GET', '/v1/films/alien-1979'],
  ])('cancels its call: %s %s', async (method, path) => {
    const device = connect(port, '127.0.0.1');
    device.write(`${method} ${path} HTTP/1.1\r\nHost: x\r\n\r\n`);
    // The in-memory store keeps a timer for as long as a caller waits.
    await until(() => gateway.clock.pending > 0);
    device.destroy();
    await until(() => gateway.clock.pending === 0);
    await until(() => gateway.counters.counts().inFlight === 0);
    expect(gateway.counters.counts()).toEqual({ inFlight: 0, answered: {}, abandoned: 1 });
    expect(gateway.logged).toEqual([]);
  });

  it('does not affect other requests', async () => {
    const device = connect(port, '127.0.0.1');
    device.write('GET /v1/users/ada/favorites HTTP/1.1\r\nHost: x\r\n\r\n');
    const neighbour = fetch(`http://127.0.0.1:${port}/v1/users/bob/favorites`);
    await until(() => gateway.clock.pending === 2);
    device.destroy();
    await until(() => gateway.clock.pending > 0);
    gateway.clock.advance(1000);
    expect((await neighbour).status).toBe(200);
  });
});

it("a device that hangs up while its token is checked takes neither a permit nor one of its user's event streams", async () => {
  const { authenticator, accessPolicy } = knownCallers();
  const checked = Promise.withResolvers<void>();
  let asked = 0;
  const slow = {
    ...authenticator,
    async identify(authorization: string | undefined): Promise<Caller> {
      asked++;
      await checked.promise;
      return authenticator.identify(authorization);
    },
  };
  const locked = await testGateway({ authenticator: slow, accessPolicy });
  const url = `${await locked.listen()}/v1/users/ann/favorites/events`;
  const listen = (): EventListener => new EventListener(url, { authorization: 'ann' });
  const devices = Array.from({ length: 20 }, listen);
  await until(() => asked === devices.length);
  for (const device of devices) device.disconnect();
  await until(() => locked.counters.counts().abandoned === devices.length);
  checked.resolve();
  await new Promise(setImmediate);
  expect(locked.admission.state().inFlight).toBe(0);
  const next = listen();
  await until(() => next.events.length > 0);
  expect(next.received).toEqual(['list']);
  next.disconnect();
  await until(() => locked.store.watchers === 0);
  await locked.close();
});
