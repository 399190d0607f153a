/** Devices, declared lists and Cassandra with the default settings of the installed package. */
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { lacks } from '../../support/capability.js';
import { NO_CASSANDRA, runCassandra } from '../../support/cassandra.js';
import { LOOPBACK, urlOf } from '../../support/hosts/launcher.js';
import { LoopbackHosts, POLL, programOf, type Started, untilReady } from '../../support/hosts/loopback-hosts.js';
import { type InstalledPackage, installPackage, packageIn } from '../../support/installed-package.js';

const SHOP = `
  import { Controller, Post } from '@nestjs/common';
  import { defineList, GatewayModule, ListsModule, runGateway } from '@triptych-queue/triptych/nest';
  import { z } from 'zod';
  const { LIST, OWN_ROUTE } = process.env;
  class OwnController { create() {} }
  Post()(OwnController.prototype, 'create', Object.getOwnPropertyDescriptor(OwnController.prototype, 'create'));
  Controller(OWN_ROUTE ?? 'own')(OwnController);
  const [name, options] = JSON.parse(LIST);
  const lists = name.split(',').map((one) => defineList(one, { value: z.int(), ...options }));
  const imports = [GatewayModule.forRoot(), ListsModule.forFeature(...lists)];
  await runGateway({ module: class Shop {}, imports, controllers: [OwnController] });`;

const CONCURRENT_ADDS = `
  import { createClient } from '@triptych-queue/triptych/client';
  const cart = createClient({ gateways: [process.argv[2]], user: 'ann' }).list('cart');
  const outcomes = await Promise.allSettled(['a', 'b', 'c'].map((item) => cart.add(item)));
  console.log(outcomes.map(({ reason }) => reason?.code ?? 'stored').join());`;

const FAILED_ERASURE = `
  import { createOfflineClient } from '@triptych-queue/triptych/client/offline';
  const stored = new Map();
  const queueStorage = { getItem: (key) => stored.get(key), setItem: (key, text) => stored.set(key, text), removeItem() {} };
  let isOnline = false;
  const client = createOfflineClient({
    gateways: [process.argv[2]], user: 'bob', queueStorage, onConflict() {},
    fetch: (...request) => (isOnline ? fetch(...request) : Promise.reject(new Error('offline'))),
  });
  await client.favorites.add('heat-1995');
  const { code } = await client.eraseUser({ deadlineMs: 300 }).catch((error) => error);
  isOnline = true;
  await client.queue.flush();
  client.close();
  const { items } = await (await fetch(process.argv[2] + '/v1/users/bob/favorites')).json();
  console.log(code, items.map(({ filmId }) => filmId).join());`;

let installed: InstalledPackage;
let hosts: LoopbackHosts;
let credential: string;

beforeAll(async () => {
  installed = await installPackage();
  hosts = new LoopbackHosts(packageIn(installed));
  const { devDependencies: versions } = JSON.parse(readFileSync('package.json', 'utf8'));
  const peers = ['@nestjs/common', '@nestjs/core', '@nestjs/platform-fastify', 'reflect-metadata', 'rxjs'];
  const packages = peers.map((name) => `${name}@${versions[name]}`);
  await Promise.all([
    hosts.create(),
    installed.run('npm', 'install', '--no-audit', '--no-fund', '--prefer-offline', ...packages),
  ]);
  credential = await hosts.operate('invite --application shop --write cart,notes');
  installed.write('shop.js', SHOP);
});
afterAll(async () => {
  await hosts?.remove();
  installed?.remove();
});

const listenerAt = (port: number) => ({
  TRIPTYCH_HOST: LOOPBACK,
  TRIPTYCH_PORT_HTTP: `${port}`,
  TRIPTYCH_PORT_ADMIN: `${port + 2}`,
});

function startShop(block: number, list: [name: string, options: object], more: NodeJS.ProcessEnv = {}): Started {
  const variables = { TRIPTYCH_CREDENTIAL: credential, TRIPTYCH_ZONE: 'a', LIST: JSON.stringify(list), ...more };
  return hosts.start(
    { ...variables, ...listenerAt(hosts.portOf(block)) },
    process.execPath,
    path.join(installed.project, 'shop.js'),
  );
}

async function stop({ child, ended }: Started): Promise<void> {
  child.kill();
  await ended;
}

/** Waits until a process is ready, or has printed `problem`, and returns which. */
async function outcomeOf(started: Started, block: number, problem: RegExp): Promise<string> {
  let outcome: string | undefined;
  const check = async (): Promise<string | undefined> => {
    const response = await fetch(`${urlOf(hosts.portOf(block))}/health/ready`).catch(() => null);
    const ending = started.child.exitCode === null ? undefined : started.output();
    return (outcome = response?.ok ? 'ready' : (problem.exec(started.output())?.[0] ?? ending));
  };
  await expect.poll(check, POLL).toBeDefined();
  return outcome!;
}

async function runDevice(program: string, url: string): Promise<string> {
  installed.write('device.js', program);
  return (await installed.run(process.execPath, 'device.js', url)).trim();
}

it('an application does not start if its own route would receive the batches of a list', async () => {
  const shop = startShop(3, ['notes', { kind: 'set' }], { OWN_ROUTE: 'v1/users/:userId/notes' });
  expect(await outcomeOf(shop, 3, /OwnController has .*/)).toMatch(/POST \/v1\/users\/:userId\/notes,.*another path/);
  expect(await shop.ended).toBe(2);
  expect(shop.output()).not.toMatch(/^\s+at /m);
});

it('an add does not resolve if another route has received its batch', async () => {
  const server = createServer(({ method }, response) => {
    response.writeHead(method === 'POST' ? 201 : 200, { 'served-by': 'zone=a', 'trace-id': '1' });
    response.end(method === 'POST' ? '' : '{"itemId":"a"}');
  });
  await new Promise<void>((resolve) => server.listen(0, LOOPBACK, resolve));
  onTestFinished(() => void server.close());
  expect(await runDevice(CONCURRENT_ADDS, urlOf((server.address() as AddressInfo).port))).toBe(
    'stored,NOT_A_GATEWAY,NOT_A_GATEWAY',
  );
});

it('the offline queue survives an erasure that fails', async () => {
  expect(await runDevice(FAILED_ERASURE, urlOf(hosts.portOf(0)))).toBe('UNREACHABLE heat-1995');
});

it('a list does not change its kind until it is dropped', async () => {
  const put = (block: number): Promise<number> =>
    fetch(`${urlOf(hosts.portOf(block))}/v1/users/ann/cart/tea`, {
      method: 'PUT',
      headers: { 'content-type': 'application/json' },
      body: '{"value":1}',
    }).then(({ status }) => status);
  const asSet = startShop(4, ['cart', { kind: 'set' }]);
  await untilReady(hosts.portOf(4), asSet);
  await expect.poll(() => put(4), POLL).toBe(200);
  await stop(asSet);

  const changed = startShop(5, ['cart', { kind: 'map' }]);
  expect(await outcomeOf(changed, 5, /the list cart would .*/)).toMatch(/kind: 'set'.*triptych lists drop user-sets.cart/);
  await stop(changed);

  expect(await hosts.operate('lists drop user-sets.cart --yes')).toContain('Removed 1 item');
  const asMap = startShop(5, ['cart', { kind: 'map' }]);
  await untilReady(hosts.portOf(5), asMap);
  expect(await put(5)).toBe(200);
  await stop(asMap);
});

it('a drill of an application with a credential fits its mix to the list, and removes what its routes wrote', async () => {
  const shop = startShop(3, ['notes,cart', { kind: 'map' }]);
  onTestFinished(() => stop(shop));
  await untilReady(hosts.portOf(3), shop);
  const at = (name: string): string => path.join(installed.project, name);
  const steps = [{ atS: 1, forS: 1, fault: { kind: 'load', factor: 1 } }];
  installed.write('idle.json', JSON.stringify({ name: 'idle', warmUpS: 0, durationS: 4, steps }));
  installed.write('goals.json', JSON.stringify({ goals: [{ drills: ['*'], figure: 'operations', atLeast: 1 }] }));
  installed.write(
    'routes.json',
    JSON.stringify({ routes: { buy: { method: 'PUT', path: '/v1/users/{user}/cart/{film}', body: { value: 1 } } } }),
  );
  const drill = async (...flags: string[]): Promise<string> => {
    const load = `--target ${urlOf(hosts.portOf(3))} --list notes --users 3 --list-size 2 --rate 60 --patience 10000`.split(' ');
    // The subject is not availability, and a cold application on a busy machine sheds load.
    const files = ['--script', at('idle.json'), '--slo', at('goals.json'), '--max-error-rate', 'off'];
    const started = hosts.start(
      {},
      process.execPath,
      programOf('cli', packageIn(installed)),
      'drill',
      ...load,
      ...files,
      ...flags,
    );
    expect(await started.ended, started.output()).toBe(0);
    return started.output();
  };
  await drill();
  const output = await drill('--routes', at('routes.json'), '--mix', 'list=1,add=1,buy=2');
  const response = await fetch(`${urlOf(hosts.portOf(3))}/v1/users/${/begin with (\S+)/.exec(output)![1]}0/cart`);
  expect([await response.json(), output]).toMatchObject([{ items: [] }, expect.stringContaining('all test users are removed')]);
});

describe.skipIf(lacks('cassandra', NO_CASSANDRA))("with Cassandra's default commit log", () => {
  it('a gateway serves only if the operator accepts periodic durability', async () => {
    const settings = { commitlog_sync: 'periodic', commitlog_sync_period: '10000ms', commitlog_sync_group_window: '0ms' };
    const cassandra = await runCassandra({ settings });
    onTestFinished(() => cassandra.end());
    for (const name of ['secret', 'token'])
      writeFileSync(path.join(installed.project, name), randomBytes(32).toString('hex'), { mode: 0o600 });
    const gatewayWith = (more: NodeJS.ProcessEnv): Started => {
      const variables = {
        TRIPTYCH_ENGINE: 'cassandra',
        TRIPTYCH_SEEDS: `${LOOPBACK}:${cassandra.contactPoints[0]!.port}`,
        TRIPTYCH_CASSANDRA_SCHEMA: 'create',
        TRIPTYCH_REPLICATION_FACTOR: '1',
        TRIPTYCH_CLUSTER_ID: 'films',
        TRIPTYCH_REGION: 'local',
        TRIPTYCH_ZONE: 'zone-a',
        TRIPTYCH_NODE_ID: 'gateway-a',
        TRIPTYCH_SECRET_FILE: path.join(installed.project, 'secret'),
        TRIPTYCH_ADMIN_TOKEN_FILE: path.join(installed.project, 'token'),
      };
      const program = programOf('gateway', packageIn(installed));
      return hosts.start({ ...variables, ...listenerAt(hosts.portOf(6)), ...more }, process.execPath, program);
    };
    const gateway = gatewayWith({});
    expect(await outcomeOf(gateway, 6, /commitlog_sync is periodic.*/)).toContain('TRIPTYCH_CASSANDRA_DURABILITY=periodic');
    await stop(gateway);
    await untilReady(hosts.portOf(6), gatewayWith({ TRIPTYCH_CASSANDRA_DURABILITY: 'periodic' }));
  });
});
