/** A team's lists over a network with a round trip. Each host runs the installed package, and a replica that has only a credential. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { fetch } from 'undici';
import { expect, it, onTestFailed } from 'vitest';
import { lacks } from '../../support/capability.js';
import { expectNoFailures, type FailedRequest } from '../../support/failed-requests.js';
import { Dialer } from '../../support/hosts/dialer.js';
import { whyNoDelays } from '../../support/hosts/host-network.js';
import type { Host } from '../../support/hosts/host.js';
import { threeHosts } from '../../support/hosts/three-hosts.js';
import { repeatWithToken } from '../../support/repeated-requests.js';

const ROUND_TRIP_MS = 10;
const POLL = { timeout: 180_000, interval: 500 };
const PACKAGES = ['@nestjs/common', '@nestjs/core', '@nestjs/platform-fastify', 'reflect-metadata'];

const SHOP = `
  import { appendFileSync } from 'node:fs';
  import { Module } from '@nestjs/common';
  import { defineList, GatewayModule, ListsModule, runGateway } from '@triptych-queue/triptych/nest';
  import { z } from 'zod';
  const value = z.object({ quantity: z.int().default(1), isGift: z.boolean().default(false) });
  const cart = defineList('cart', { kind: 'map', value, updatable: true });
  const lists = ListsModule.forFeature(
    cart,
    defineList('wishes', { kind: 'set' }),
    defineList('history', { kind: 'set', keepNewest: 2 }),
    defineList('recent', { kind: 'set', expireAfterMs: 20000 }),
  );
  class Mirror {
    knownOwners = () => [];
    reconcile(owner, items) {
      const line = JSON.stringify([owner, items.map(({ item, value }) => ({ itemId: item, value }))]);
      appendFileSync(new URL('mirror.jsonl', import.meta.url), line + '\\n');
    }
  }
  class Shop {}
  Module({ imports: [GatewayModule.forRoot(), lists, ListsModule.follow(cart, { name: 'mirror', follower: Mirror })] })(Shop);
  await runGateway(Shop);`;

/** A user's lists after `Devices.shop`. */
const LISTS = {
  wishes: [{ itemId: 'dracula' }, { itemId: 'emma' }],
  history: [{ itemId: 'ulysses' }, { itemId: 'dracula' }],
  cart: [
    { itemId: 'emma', value: { quantity: 3, isGift: true } },
    { itemId: 'ulysses', value: { quantity: 5, isGift: false } },
    { itemId: 'dracula', value: { quantity: 3, isGift: true } },
  ],
};

class Devices {
  readonly users: string[] = [];
  readonly failures: FailedRequest[] = [];
  fastestWriteMs = Infinity;

  constructor(private readonly dialer: Dialer) {}

  async send(host: Host, method: string, route: string, body?: object, headers = {}) {
    const response = await fetch(`http://${host.name}:8000${route}`, {
      method,
      headers: { ...headers, ...(body && { 'content-type': 'application/json' }) },
      ...(body && { body: JSON.stringify(body) }),
      dispatcher: this.dialer.dispatcher,
    });
    return { status: response.status, text: await response.text(), retryToken: response.headers.get('retry-token') };
  }

  /** Writes all lists of a new user through two zones, and reads them through both. */
  async shop(one: Host, other: Host): Promise<void> {
    const user = `user-${this.users.length}`;
    this.users.push(user);
    const write = (host: Host, method: string, route: string, body?: object) =>
      this.#succeed(host, method, `${user}/${route}`, body);
    const editConcurrently = (item: string, options = {}) =>
      Promise.all([
        write(one, 'PATCH', `cart/${item}`, { fields: { quantity: 3 }, ...options }),
        write(other, 'PATCH', `cart/${item}`, { fields: { isGift: true }, ...options }),
      ]);

    for (const [at, item] of ['emma', 'ulysses', 'dracula'].entries())
      for (const list of ['wishes', 'history']) await write(at % 2 === 0 ? one : other, 'PUT', `${list}/${item}`);
    await write(one, 'DELETE', 'wishes/ulysses');
    await write(other, 'PATCH', 'wishes/dracula', { position: 'first' });

    for (const item of ['emma', 'ulysses']) await write(one, 'PUT', `cart/${item}`, { value: { quantity: 2 } });
    await write(other, 'PUT', 'cart/ulysses', { value: { quantity: 5 } });
    await editConcurrently('emma');
    await editConcurrently('dracula', { upsert: true });
    await editConcurrently('walden', { upsert: true });
    await write(one, 'DELETE', 'cart/walden');

    await write(one, 'PUT', 'recent/emma');
    expect(await this.read(other, user, 'recent')).toHaveLength(1);
    for (const host of [one, other]) await this.expectLists(host, user);
  }

  async expectLists(host: Host, user: string): Promise<void> {
    for (const [list, items] of Object.entries(LISTS))
      expect(await this.read(host, user, list), `${list} of ${user} on ${host.name}`).toMatchObject(items);
  }

  async read(host: Host, user: string, list: string): Promise<unknown[]> {
    return JSON.parse(await this.#succeed(host, 'GET', `${user}/${list}`)).items;
  }

  /** Repeats a request after a 503 or a 504, and records each such failure. */
  async #succeed(host: Host, method: string, route: string, body?: object): Promise<string> {
    const startMs = performance.now();
    const { status, text } = await repeatWithToken(
      (failure) => this.failures.push(failure),
      (token) => this.send(host, method, `/v1/users/${route}`, body, token === null ? {} : { 'retry-token': token }),
      ({ retryToken }) => retryToken,
    );
    expect(status, `${method} ${route}: ${text}`).toBeLessThan(300);
    if (method === 'PUT') this.fastestWriteMs = Math.min(this.fastestWriteMs, performance.now() - startMs);
    return text;
  }
}

it.skipIf(lacks('namespaces', whyNoDelays()))('every kind of list and a follower survive the loss of a zone', async () => {
  const { installed, network, a, b, c, laptop, start, triptych, create } = await threeHosts('data', ROUND_TRIP_MS);
  const { devDependencies } = JSON.parse(readFileSync('package.json', 'utf8'));
  await installed.run(
    'npm',
    'install',
    '--no-audit',
    '--prefer-offline',
    ...PACKAGES.map((name) => `${name}@${devDependencies[name]}`),
  );
  installed.write('shop.js', SHOP);
  installed.write('mirror.jsonl', '');
  for (const host of [a, b, c]) {
    await create(host, 1);
    start(host, 'serve');
  }
  await triptych(a, 'status', '--wait', '4m');

  const credential = await triptych(a, 'invite', '--application', 'shop', '--write', 'wishes,cart,history,recent');
  const devices = new Devices(new Dialer(laptop));
  const untilReady = (host: Host) =>
    expect.poll(() => devices.send(host, 'GET', '/health/ready'), POLL).toMatchObject({ status: 200 });
  for (const host of [c, b, a]) {
    const variables = [
      `TRIPTYCH_CREDENTIAL=${credential}`,
      `TRIPTYCH_ZONE=${host.name[0]}`,
      'TRIPTYCH_PORT_HTTP=8000',
      `TMPDIR=${host.directory}`,
    ];
    const replica = host.start('env', ...variables, 'triptych', 'serve', '--gateway', path.join(installed.project, 'shop.js'));
    onTestFailed(() => console.log(host.name, replica.output().slice(-3_000)));
    await Promise.race([untilReady(host), replica.ended.then(({ output }) => expect.fail(output))]);
  }
  expect(await devices.send(a, 'PUT', '/v1/users/ann/favorites/alien-1979')).toMatchObject({
    text: expect.stringContaining('ACCESS_DENIED'),
  });

  const mirror = (): object => {
    const lines = readFileSync(path.join(installed.project, 'mirror.jsonl'), 'utf8').split('\n').filter(Boolean);
    return Object.fromEntries(lines.map((line) => JSON.parse(line)));
  };
  const untilMirrored = () =>
    expect.poll(mirror, POLL).toEqual(Object.fromEntries(devices.users.map((user) => [user, LISTS.cart])));
  /** Shops through two zones, and starts a change of the network while requests are in flight. */
  const shopDuring = async (one: Host, other: Host, change: () => Promise<void>): Promise<void> => {
    await Promise.all([devices.shop(one, other), devices.shop(other, one), change()]);
    for (let round = 0; round < 5; round++) await devices.shop(one, other);
    await untilMirrored();
  };

  // The first writes activate the lists and the data formats, and may fail meanwhile.
  await devices.shop(a, b);
  await devices.shop(c, a);
  devices.failures.length = 0;
  await untilMirrored();

  const beforeLoss = devices.users.length;
  await shopDuring(a, b, () => network.dropPackets(c));
  await expect(devices.send(a, 'GET', '/v1/users/user-0/cart', undefined, { consistency: 'all' })).resolves.toMatchObject({
    status: expect.toBeOneOf([503, 504]),
  });
  await expect.poll(() => devices.read(b, devices.users[beforeLoss]!, 'recent'), POLL).toEqual([]);
  await shopDuring(a, b, () => network.heal());
  await triptych(a, 'status', '--wait', '4m');
  await untilReady(c);

  // Every quorum now includes the zone that missed writes.
  await shopDuring(b, c, () => a.destroy());
  for (const user of devices.users) await devices.expectLists(c, user);
  expect(await devices.read(c, devices.users[beforeLoss]!, 'recent')).toEqual([]);

  await expectNoFailures(devices.failures);
  // A write travels from the device to a replica, and from there to another zone.
  expect(devices.fastestWriteMs).toBeGreaterThan(2 * ROUND_TRIP_MS);
});
