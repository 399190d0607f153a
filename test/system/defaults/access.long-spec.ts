/** Access, personal data and migrations with the default settings of the installed package. The tests build on each other. */
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { lastValueFrom } from 'rxjs';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { openCluster } from '@app/cluster-admin';
import { serviceContext } from '@app/contracts';
import { KEY_IDS_ROW } from '@app/migration';
import { changeSettings } from '@app/settings';
import { connectListStore, whenReady } from '@app/store-client';
import { systemClock, systemRandom } from '@app/time';
import { AUDIENCE, IdentityProvider, ISSUER } from '../../../apps/gateway/src/testing/identity-provider.js';
import { portsOf } from '../../../libs/cluster/host/host-directory.js';
import { storeOptionsOf } from '../../../libs/data-tools/backup/restore/restore-lists.js';
import { LOOPBACK, urlOf } from '../../support/hosts/launcher.js';
import { LoopbackHosts, POLL, type Started, untilReady, ZONES } from '../../support/hosts/loopback-hosts.js';
import { type InstalledPackage, installPackage, packageIn } from '../../support/installed-package.js';

const APPLICATION = `
  import { Controller, Get, Param } from '@nestjs/common';
  import { NestFactory } from '@nestjs/core';
  import { FastifyAdapter } from '@nestjs/platform-fastify';
  import * as triptych from '@triptych-queue/triptych/nest';
  const { Context, FavoritesService, GatewayModule, HealthModule, PrivacyModule, runGateway, TriptychModule, UserData } = triptych;
  let app;
  class Own {
    forgetful(user) { return app.get(FavoritesService).page({ user, limit: 9 }); }
    careful(user, context) { return app.get(FavoritesService).page({ user, limit: 9 }, context); }
  }
  for (const name of ['forgetful', 'careful']) {
    Param('id')(Own.prototype, name, 0);
    Get(name + '/:id')(Own.prototype, name, Object.getOwnPropertyDescriptor(Own.prototype, name));
  }
  Context()(Own.prototype, 'careful', 1);
  Controller()(Own);
  const kind = process.argv[2];
  if (kind === 'gateway') {
    app = await runGateway({ module: class {}, imports: [GatewayModule.forRoot()], controllers: [Own] });
    for (const name of process.env.SOURCES?.split(',') ?? [])
      app.get(UserData).register(name, { export: async () => null, erase: async () => null });
  } else {
    const imports = [TriptychModule.forRoot(JSON.parse(process.env.OPTIONS ?? '{}')), HealthModule, ...(kind === 'privacy' ? [PrivacyModule] : [])];
    app = await NestFactory.create({ module: class {}, imports, controllers: [Own] }, new FastifyAdapter());
    await app.enableShutdownHooks().listen(process.env.TRIPTYCH_PORT_HTTP, '127.0.0.1');
  }`;
const APPLICATION_BLOCK = 4;
const OTHER_BLOCK = 5;
const SEEDS_BLOCK = 6;
const SOON = { timeout: 30_000, interval: 200 };

let installed: InstalledPackage;
let hosts: LoopbackHosts;
let running: Started[];
let credential: string;
let otherApplication: NodeJS.ProcessEnv;
let provider: IdentityProvider;
let variables: string[];

beforeAll(async () => {
  installed = await installPackage();
  hosts = new LoopbackHosts(packageIn(installed));
  const { devDependencies: versions } = JSON.parse(readFileSync('package.json', 'utf8'));
  const peers = ['@nestjs/common', '@nestjs/core', '@nestjs/platform-fastify', 'reflect-metadata', 'rxjs'];
  const installing = installed.run(
    'npm',
    'install',
    '--no-audit',
    '--no-fund',
    ...peers.map((name) => `${name}@${versions[name]}`),
  );
  [running] = await Promise.all([hosts.create(), installing]);
  installed.write('application.js', APPLICATION);
  credential = await hosts.operate('invite --application shop --write favorites --privacy');
  otherApplication = { TRIPTYCH_CREDENTIAL: await hosts.operate('invite --application billing --write favorites --privacy') };
  provider = await IdentityProvider.withKey(systemClock);
  const keys = path.join(hosts.directory, 'keys.json');
  writeFileSync(keys, provider.keySet);
  variables = [`TRIPTYCH_AUTH_KEYS=${keys}`, `TRIPTYCH_AUTH_ISSUER=${ISSUER}`, `TRIPTYCH_AUTH_AUDIENCE=${AUDIENCE}`];
}, 600_000);

afterAll(async () => {
  await hosts?.remove();
  installed?.remove();
}, 120_000);

const outputOf = (words: string): Promise<string> => hosts.operate(words).catch((error: Error) => `failed: ${error.message}`);

async function statusOf(block: number, route: string, { method = 'GET', user = '' } = {}): Promise<number> {
  const headers = user === '' ? {} : { authorization: `Bearer ${await provider.tokenFor(user)}` };
  return (await fetch(`${urlOf(hosts.portOf(block))}/${route}`, { method, headers })).status;
}

async function stop({ child, ended }: Started): Promise<void> {
  child.kill('SIGINT');
  await ended;
}

/** Resolves to 'ready', or to the output of a process that has exited. */
async function outcomeOf(started: Started, block: number): Promise<string> {
  const outcome = async (): Promise<string | undefined> => {
    if (started.child.exitCode !== null) return started.ended.then(started.output);
    return (await statusOf(block, 'health/ready').catch(() => 0)) === 200 ? 'ready' : undefined;
  };
  await expect.poll(outcome, POLL).toBeDefined();
  return (await outcome())!;
}

function application(kind: string, more: NodeJS.ProcessEnv = {}, block = APPLICATION_BLOCK): Promise<string> {
  const own = { TRIPTYCH_CREDENTIAL: credential, TRIPTYCH_ZONE: 'a', TRIPTYCH_PORT_HTTP: `${hosts.portOf(block)}` };
  const started = hosts.start({ ...own, ...more }, process.execPath, path.join(installed.project, 'application.js'), kind);
  onTestFinished(() => stop(started));
  return outcomeOf(started, block);
}

/** Starts an existing application that has no agent. It borrows the certificate of a host's gateway. */
function applicationWithSeeds(): Promise<string> {
  const secretFile = path.join(hosts.directory, 'secret');
  writeFileSync(secretFile, '5a'.repeat(32), { mode: 0o600 });
  const tls = { mode: 'required', directory: path.join(hosts.directory, 'c/cluster/gateway/tls') };
  const seeds = ZONES.map((_, at) => ({ host: LOOPBACK, port: portsOf(hosts.portOf(at), 'store').port }));
  const options = { seeds, clusterId: 'films', zone: 'c', name: 'gateway-c1', tls, secretFile, connectTimeoutMs: POLL.timeout };
  return application('embedded', { TRIPTYCH_CREDENTIAL: '', OPTIONS: JSON.stringify(options) }, SEEDS_BLOCK);
}

async function connect(): Promise<ReturnType<typeof connectListStore>> {
  const connection = connectListStore(
    await storeOptionsOf(await openCluster({ data: path.join(hosts.directory, 'a'), wire: true }, {})),
  );
  onTestFinished(() => connection.close());
  await whenReady(connection);
  return connection;
}

/** Waits until the gateways have copied the cluster's record to the store. */
async function untilPublished(text: string): Promise<void> {
  const { store } = await connect();
  const records = () => lastValueFrom(store.list({ ...KEY_IDS_ROW, limit: 99 }, serviceContext('test', Infinity)));
  await expect.poll(async () => (await records()).items.some(({ value }) => Buffer.from(value).includes(text)), SOON).toBe(true);
}

async function restart(at: number, data: string): Promise<void> {
  await stop(running[at]!);
  await untilReady(hosts.portOf(at), (running[at] = hosts.serve(data)));
}

it('a call without a context neither compiles nor runs', async () => {
  expect(await application('gateway', { SOURCES: 'newsletter' })).toBe('ready');
  expect([await statusOf(APPLICATION_BLOCK, 'forgetful/ann'), await statusOf(APPLICATION_BLOCK, 'careful/ann')]).toEqual([
    500, 200,
  ]);
  installed.write(
    'forgetful.ts',
    `import type { FavoritesService } from '@triptych-queue/triptych/nest';
     export const read = (favorites: FavoritesService) => favorites.page({ user: 'ann', limit: 9 });`,
  );
  await expect(installed.compile('forgetful.ts')).rejects.toThrow(/forgetful\.ts.*Expected 2 arguments/);
});

it('an open gateway does not let all devices share the user "me"', async () => {
  expect(await statusOf(0, 'v1/users/me/favorites')).toBe(400);
});

it("commands and gateways do not skip an application's source unnoticed, even while the application is stopped", async () => {
  for (const command of ['users export ann', 'users erase ann --yes']) {
    expect(await outputOf(command)).toMatch(/^failed: .*newsletter.*--without-sources/s);
    expect(await outputOf(`${command} --without-sources`)).not.toMatch(/^failed/);
  }
  const statuses = async (block: number): Promise<number[]> => [
    await statusOf(block, 'v1/users/ann/export'),
    await statusOf(block, 'v1/users/ann/erase', { method: 'POST' }),
  ];
  expect(await statuses(0)).toEqual([409, 409]);
  const namesake = application('gateway', { ...otherApplication, SOURCES: 'newsletter' }, OTHER_BLOCK);
  expect(await Promise.all([application('gateway'), namesake])).toEqual(['ready', 'ready']);
  expect.soft(await statuses(APPLICATION_BLOCK), 'a replica without sources').toEqual([409, 409]);
  expect.soft(await statuses(OTHER_BLOCK), 'a replica with a source of its own').toEqual([409, 409]);
  await hosts.operate('users forget-source shop/newsletter');
  expect(await statuses(OTHER_BLOCK)).toEqual([200, 200]);
  await hosts.operate('users forget-source billing/newsletter');
  expect(await statuses(0)).toEqual([200, 200]);
  expect(await outputOf('users export ann')).not.toMatch(/^failed/);
});

it('the routes of export and erasure do not start without knowing their caller', async () => {
  const output = await application('privacy');
  expect(output).toMatch(/PrivacyController.*principalOf/);
  expect(output).not.toMatch(/^\s+at /m);
});

it('a process that knows only one engine of a migration loses no write', async () => {
  expect(await application('gateway')).toBe('ready');
  const connection = await connect();
  const ports = { store: connection.store, clock: systemClock, random: systemRandom, copies: 3 };
  const migrate = (set: Record<string, string>) => lastValueFrom(changeSettings({ set, by: 'test', isMigration: true }, ports));
  const statuses = async (): Promise<number[]> => [
    await statusOf(APPLICATION_BLOCK, 'v1/users/bob/favorites/heat', { method: 'PUT' }),
    await statusOf(APPLICATION_BLOCK, 'v1/users/bob/favorites'),
  ];
  await migrate({ 'migration.writes-both': 'on' });
  await expect.poll(statuses, SOON).toEqual([503, 200]);
  await migrate({ 'migration.serving': 'cassandra' });
  await expect.poll(statuses, SOON).toEqual([503, 503]);
  await hosts.operate('settings --unset migration.writes-both,migration.serving');
  await expect.poll(statuses, POLL).toEqual([200, 200]);
});

it("no new process starts open beside an application's replica that requires tokens, and status fails", async () => {
  expect(await applicationWithSeeds()).toBe('ready');
  const guarded = Object.fromEntries(variables.map((line) => line.split('=')));
  expect(await application('gateway', { ...otherApplication, ...guarded }, OTHER_BLOCK)).toBe('ready');
  await expect.poll(() => outputOf('status'), POLL).toMatch(/gateway-a1 has a problem: it serves every caller/);
  expect.soft(await outputOf('status')).toMatch(/^failed: .*verdict: survives.*TRIPTYCH_AUTH=off/s);
  const refusal = /tokens are required by the application billing/;
  expect.soft(await application('gateway')).toMatch(refusal);
  expect.soft(await outcomeOf((running[3] = await hosts.add('d', 'a', 3)), 3)).toMatch(refusal);
  await stop(running[3]);
});

it('a new host or replica does not start open beside a gateway that requires tokens, but an open one restarts', async () => {
  appendFileSync(path.join(hosts.directory, 'a/triptych.env'), `${variables.join('\n')}\n`);
  await restart(0, 'a');
  await restart(1, 'b');
  const refusal = /tokens are required by gateway-a1.*triptych auth.*TRIPTYCH_AUTH=off/;
  expect.soft(await application('gateway')).toMatch(refusal);
  expect(await outcomeOf((running[3] = hosts.serve('d')), 3)).toMatch(refusal);
  expect(await outputOf('status')).toMatch(/gateway-b1 has a problem: it serves every caller/);
});

it('an application with @Context() does not start without knowing its caller', async () => {
  expect(await application('embedded')).toMatch(/Own: tokens are required.*principalOf/);
  expect(await applicationWithSeeds()).toMatch(/Own: tokens are required.*principalOf/);
});

it('a gateway can be open on purpose, and status names it', async () => {
  expect(await application('gateway', { TRIPTYCH_AUTH: 'off' })).toBe('ready');
  await expect.poll(() => outputOf('status'), POLL).toMatch(/shop-\w+ has a problem: it serves every caller/);
});

it('each gateway applies the record at its next start, even if it was stopped during the change', async () => {
  expect(await outputOf(`auth ${variables[0]}`)).toMatch(/^failed: .*TRIPTYCH_AUTH_ISSUER/s);
  await hosts.operate(`auth ${variables.join(' ')}`);
  expect(await outputOf('auth')).toContain(variables[1]);
  expect(await outcomeOf((running[3] = hosts.serve('d')), 3)).toBe('ready');
  expect(await application('gateway')).toBe('ready');
  await restart(1, 'b');
  const list = 'v1/users/ann/favorites';
  for (const block of [1, 3, APPLICATION_BLOCK])
    expect([await statusOf(block, list), await statusOf(block, list, { user: 'ann' })]).toEqual([401, 200]);
  expect(await statusOf(2, list)).toBe(200);
  expect(await outputOf('status')).toMatch(/gateway-c1 has a problem: .*required by the cluster/);
});

it('an open region is not linked to one that requires tokens', async () => {
  const open = new LoopbackHosts(packageIn(installed));
  onTestFinished(() => open.remove());
  await open.create();
  expect(await outputOf(`region link ${path.join(open.directory, 'a')}`)).toMatch(/^failed: .*to every caller.*triptych auth/s);
});

it('only a confirmed command turns access control off', async () => {
  expect(await outputOf('auth --no-auth')).toMatch(/^failed: .*--yes/s);
  await hosts.operate('auth --no-auth --yes');
  // After a power failure, no store node is there to be asked.
  await Promise.all(running.map(stop));
  await Promise.all(ZONES.map((zone, at) => untilReady(hosts.portOf(at), hosts.serve(zone))));
  expect(await statusOf(1, 'v1/users/ann/favorites')).toBe(200);
  await untilPublished('"isOff":true');
  expect(await applicationWithSeeds()).toBe('ready');
});

it('status names the gateways that are still open after access control is turned on again', async () => {
  await hosts.operate(`auth ${variables.join(' ')}`);
  await expect.poll(() => outputOf('status'), POLL).toMatch(/gateway-b1 has a problem: .*required by the cluster: restart it/);
});

it('an application with seeds obeys the record before any gateway has applied it', async () => {
  await untilPublished('the cluster');
  expect(await applicationWithSeeds()).toMatch(/Own: tokens are required by the cluster.*principalOf/);
});
