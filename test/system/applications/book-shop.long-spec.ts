/**
 * Builds examples/book-shop from the packed tarball twice: as its own gateway, and inside a Nest 11 project on Express. Both run on
 * three hosts with access control, which are blocks of loopback ports. Each test continues where the previous one ended.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import supertest from 'supertest';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { freePortBlock } from '@app/local-cluster';
import { systemClock } from '@app/time';
import type { DrillReport } from '../../../apps/drill/src/report/drill-report.js';
import { AUDIENCE, IdentityProvider, ISSUER } from '../../../apps/gateway/src/testing/identity-provider.js';
import { lacks } from '../../support/capability.js';
import { cartDevices } from '../../support/cart-page.js';
import { NO_BROWSER } from '../../support/chromium.js';
import {
  compileAsUser,
  type InstalledPackage,
  installPackage,
  installProject,
  packedTarball,
} from '../../support/installed-package.js';
import { untilServed } from '../../support/patient-requests.js';

const ZONES = ['a', 'b', 'c'] as const;
type Zone = (typeof ZONES)[number];
const POLL = { timeout: 120_000, interval: 250 };
const VARIABLES = {
  TRIPTYCH_WARM_UP: 'off',
  TRIPTYCH_DRAIN_MS: '100',
  TRIPTYCH_LOG_LEVEL: 'error',
  TRIPTYCH_CORS: 'http://127.0.0.1:*',
};

/** The compiler options of `nest new` that matter to a library. */
const STOCK_OPTIONS =
  '--module nodenext --declaration --experimentalDecorators --emitDecoratorMetadata --isolatedModules --skipLibCheck';
const STOCK_MAIN = `
  import { VersioningType } from '@nestjs/common';
  import { NestFactory } from '@nestjs/core';
  import { map } from 'rxjs';
  import { ShopModule } from './shop.module.js';

  void NestFactory.create(ShopModule, { logger: ['error'] }).then((app) => app
    .setGlobalPrefix('api')
    .enableVersioning({ type: VersioningType.URI, defaultVersion: '1' })
    .useGlobalInterceptors({ intercept: (_, next) => next.handle().pipe(map((data) => ({ data }))) })
    .enableShutdownHooks()
    .listen(process.env.PORT!, '127.0.0.1'));`;

/** A release that acknowledges every third add, but stores it in another reader's list. */
const FAULTY_MAIN = `
  import { runGateway } from '@triptych-queue/triptych/nest';
  import { AppModule } from './app.module.js';

  let adds = 0;
  function intercept(execution, next) {
    const { method, params } = execution.switchToHttp().getRequest();
    if (method === 'PUT' && ++adds % 3 === 0) params.userId = 'nobody';
    return next.handle();
  }
  await runGateway(AppModule, (app) => app.useGlobalInterceptors({ intercept }));`;

const JOB = `
  import { runGateway } from '@triptych-queue/triptych/nest';
  import { AppModule } from './app.module.js';

  const app = await runGateway(AppModule);
  while (!(await fetch(await app.getUrl() + '/health/ready')).ok) await new Promise((resolve) => setTimeout(resolve, 100));
  await app.close();`;

let installed: InstalledPackage;
let own: InstalledPackage;
let stock: InstalledPackage;
let provider: IdentityProvider;
let firstPort: number;
const tokens: Record<string, string> = {};
const running = new Map<string, ChildProcess>();

const at = (...names: string[]): string => path.join(installed.project, ...names);
const portOf = (program: 'gateway' | 'shop', zone: Zone): number =>
  firstPort + 12 * ZONES.indexOf(zone) + (program === 'shop' ? 6 : 0);
const urlOf = (...place: Parameters<typeof portOf>): string =>
  `http://127.0.0.1:${portOf(...place)}${place[0] === 'shop' ? '/api' : ''}`;
const as = (user: string, ...place: Parameters<typeof portOf>) =>
  supertest.agent(urlOf(...place)).auth(tokens[user]!, { type: 'bearer' });
const triptych = (...words: string[]): Promise<string> => installed.run('node_modules/.bin/triptych', ...words);
const operate = (...words: string[]): Promise<string> => triptych(...words, '--data', at('gateway-a'));

function start(name: string, variables: NodeJS.ProcessEnv, command: string, ...words: string[]): void {
  const child = installed.start({ ...VARIABLES, ...variables }, command, ...words);
  child.stdout!.pipe(process.stderr);
  running.set(name, child);
}

async function stop(name: string, signal?: 'SIGKILL'): Promise<void> {
  const child = running.get(name)!;
  if (signal === undefined) child.kill();
  else process.kill(-child.pid!, signal);
  await once(child, 'exit');
}

const startStore = (zone: Zone): void =>
  start(`store-${zone}`, {}, 'node_modules/.bin/triptych', 'serve', '--data', at(`gateway-${zone}`), '--role', 'store');

/** Runs the gateway in a host's directory, as the units of 0.3.0 do. test/system/rights runs it with a credential. */
function startGateway(zone: Zone, release = own.project): void {
  const flags = ['--data', at(`gateway-${zone}`), '--gateway', path.join(release, 'dist/main.js')];
  start(`gateway-${zone}`, {}, path.join(release, 'node_modules/.bin/triptych'), 'serve', ...flags);
}

async function join(program: 'gateway' | 'shop', zone: Zone, ...how: string[]): Promise<void> {
  const place = [
    '--zone',
    zone,
    '--advertise',
    '127.0.0.1',
    '--port',
    String(portOf(program, zone)),
    '--data',
    at(`${program}-${zone}`),
  ];
  const token = async (): Promise<string> => /^triptych-\S+/m.exec(await operate('invite', ...how))![0];
  await triptych(...(how[0] === 'init' ? how : ['join', await token()]), ...place);
}

/** Returns the applications of the processes that are ready, by process name. */
async function applications(): Promise<Record<string, string>> {
  const output = await operate('status').catch(String);
  return Object.fromEntries(
    Array.from(output.matchAll(/^(\S+) .* ready .* (\S+@\S+)$/gm), ([, name, version]) => [name, version]),
  );
}

async function drill(faultOf: string[], ...flags: string[]): Promise<DrillReport> {
  const signal = (name: string): string[] => [
    'sh',
    '-c',
    `kill -s ${name} -- ${faultOf.map((one) => -running.get(one)!.pid!).join(' ')}`,
  ];
  const steps = [{ atS: 2, forS: 4, fault: { kind: 'exec', zone: 'b', run: signal('STOP'), undo: signal('CONT'), recoverS: 0 } }];
  installed.write('freeze.json', JSON.stringify({ name: 'freeze', warmUpS: 1, durationS: 9, steps }));
  const load = '--list wishes --mix list=4,add=4,remove=2 --rate 30 --users 8 --list-size 3 --max-error-rate off'.split(' ');
  await operate('status', '--wait', '2m');
  rmSync(at('.triptych-drill'), { recursive: true, force: true });
  const command = [
    'node_modules/.bin/triptych',
    'drill',
    '--script',
    'freeze.json',
    '--data',
    at('gateway-a'),
    ...load,
    ...flags,
  ];
  // A busy machine can miss a goal, so the report decides instead of the exit code.
  return reportIn(at('.triptych-drill/freeze.json'), installed.run('env', `TRIPTYCH_TOKEN=${tokens['service']}`, ...command));
}

async function reportIn(file: string, drilling: Promise<string>): Promise<DrillReport> {
  const output = await drilling.catch(String);
  try {
    return JSON.parse(readFileSync(file, 'utf8')) as DrillReport;
  } catch (cause) {
    throw new Error(`the drill wrote no report: ${output}`, { cause });
  }
}

function expectKept({ answers, violations, figures }: DrillReport): void {
  expect([answers.promises, violations]).toEqual(['kept', []]);
  expect(figures['checked.writes']).toBeGreaterThan(0);
}

const copyExample = (to: string, ...files: string[]): void =>
  files.forEach((file) => cpSync(path.join('examples/book-shop/src', file), path.join(to, file)));

async function buildGateway(): Promise<void> {
  await triptych('new', 'app', 'book-shop');
  own = installed.inside('book-shop');
  for (const folder of ['src/similar', 'test']) rmSync(path.join(own.project, folder), { recursive: true });
  copyExample(path.join(own.project, 'src'), 'lists.ts', 'app.module.ts');
  await own.run('npm', 'install', '--no-audit', '--no-fund', '--prefer-offline');
  await own.run('npm', 'run', 'build');
}

async function buildStockProject(): Promise<void> {
  const packages = ['common', 'core', 'platform-express'].map((name) => `@nestjs/${name}@11`);
  stock = await installProject(path.dirname(installed.project), 'commonjs', [
    ...packages,
    'reflect-metadata',
    'rxjs',
    'jose@6',
    'zod@4',
    await packedTarball(),
  ]);
  stock.write('package.json', JSON.stringify({ name: 'old-shop', version: '7.1.0' }));
  copyExample(stock.project, 'lists.ts', 'shop.module.ts', 'token.guard.ts');
  const module = readFileSync(path.join(stock.project, 'shop.module.ts'), 'utf8');
  stock.write('shop.module.ts', module.replace('forRoot({', '$& data: process.env.SHOP_DATA!,'));
  stock.write('main.ts', STOCK_MAIN);
  expect(await compileAsUser(stock, ...STOCK_OPTIONS.split(' '), 'main.ts')).toBe('');
}

describe('the book shop', { timeout: 400_000 }, () => {
  beforeAll(async () => {
    installed = await installPackage();
    await Promise.all([buildGateway(), buildStockProject()]);
    provider = await IdentityProvider.withKey(systemClock);
    for (const user of ['ann', 'bob', 'cat']) tokens[user] = await provider.tokenFor(user);
    tokens['service'] = await provider.tokenFor('service', { claims: { roles: ['triptych-service'] } });
    installed.write('keys.json', provider.keySet);
    firstPort = await freePortBlock('127.0.0.1', 36);
  }, 900_000);

  afterAll(() => {
    for (const { pid, exitCode, signalCode } of running.values())
      if (exitCode === null && signalCode === null) process.kill(-pid!, 'SIGKILL');
    installed?.remove();
  });

  it("passes the generated project's drill, although it has no film routes", async () => {
    expectKept(await reportIn(path.join(own.project, '.triptych-drill/zone-kill.json'), own.run('npm', 'run', 'drill')));
  });

  it('runs on three hosts in both forms, and status shows their versions', async () => {
    const auth = ['--auth-issuer', ISSUER, '--auth-audience', AUDIENCE, '--auth-keys', at('keys.json')];
    for (const zone of ZONES) {
      await join('gateway', zone, ...(zone === 'a' ? ['init', ...auth] : []));
      startStore(zone);
      startGateway(zone);
      await expect.poll(() => fetch(`${urlOf('gateway', zone)}/health/live`).then(({ ok }) => ok, String), POLL).toBe(true);
    }
    await operate('status', '--wait', '2m');
    for (const zone of ZONES) {
      await join('shop', zone, '--role', 'gateway');
      const variables = {
        SHOP_DATA: at(`shop-${zone}`),
        SHOP_ISSUER: ISSUER,
        SHOP_AUDIENCE: AUDIENCE,
        SHOP_KEYS: provider.keySet,
      };
      start(
        `shop-${zone}`,
        { ...variables, PORT: String(portOf('shop', zone)) },
        process.execPath,
        path.join(stock.project, 'main.js'),
      );
    }
    const expected = ZONES.flatMap((zone) => [
      [`gateway-${zone}1`, 'book-shop@0.0.1'],
      [`gateway-${zone}2`, 'old-shop@7.1.0'],
    ]);
    await expect.poll(applications, POLL).toEqual(Object.fromEntries(expected));
    const advised = (await operate('status').catch(String)).match(/^\S+(?= has all of a gateway's rights)/gm);
    expect(advised).toEqual(['book-shop', 'old-shop']);
  });

  it('opens the shelf only to the family, and each form accepts the tokens of the other', async () => {
    // The tables of declared lists are activated in the background.
    await expect
      .poll(async () => (await as('service', 'gateway', 'a').put('/v1/users/smith/members/ann')).status, POLL)
      .toBe(200);
    for (const [from, to] of [
      ['gateway', 'shop'],
      ['shop', 'gateway'],
    ] as const) {
      const add = () => as('ann', from, 'b').put(`/v1/users/smith/shelf/from-${from}`);
      // The first requests run cold code, and may time out.
      await expect.poll(async () => (await add()).status, POLL).toBe(200);
      const { status, headers } = await untilServed(add);
      expect(status).toBe(200);
      const read = () => as('ann', to, 'c').get('/v1/users/smith/shelf').set('Session-Token', headers['session-token']!);
      await expect.poll(async () => (await read()).text, POLL).toContain(`"itemId":"from-${from}"`);
      await as('bob', from, 'b').get('/v1/users/smith/shelf').expect(403);
      await as('bob', from, 'b').put('/v1/users/ann/wishes/emma').expect(403);
      await supertest(urlOf(from, 'b')).get('/v1/users/ann/wishes').expect(401);
    }
  });

  it('the existing application renews its certificate and follows the token secret by itself', async () => {
    const certificate = (): string => readFileSync(at('shop-a/cluster/gateway/tls/tls.crt'), 'utf8');
    const before = certificate();
    await operate('rotate', 'ca');
    await operate('rotate', 'token-secret');
    expect(certificate()).not.toBe(before);
    const added = await untilServed(() => as('ann', 'gateway', 'b').put('/v1/users/ann/wishes/emma'));
    expect(added.status).toBe(200);
    const read = () => as('ann', 'shop', 'a').get('/v1/users/ann/wishes').set('Session-Token', added.headers['session-token']!);
    const { status, body } = await untilServed(read);
    expect([status, body.data]).toMatchObject([200, { items: [{ itemId: 'emma' }], nextCursor: null }]);
  });

  it('keeps the guarantees as a gateway while a zone is frozen', async () => {
    const report = await drill(['store-b', 'gateway-b', 'shop-b'], '--list', 'cart');
    expectKept(report);
    expect(report.environment.cluster).toContain(urlOf('shop', 'a'));
    expect(report.figures['checked.updates']).toBeGreaterThan(0);
  });

  it.skipIf(lacks('chromium', NO_BROWSER))('two browsers edit the cart while one is offline and a zone is down', async () => {
    await untilServed(() => as('service', 'gateway', 'a').put('/v1/users/smith/members/cat'));
    const open = await cartDevices(
      at('node_modules/@triptych-queue/triptych/dist/client/offline.js'),
      ZONES.map((zone) => urlOf('gateway', zone)),
    );
    const [ann, cat] = [await open('ann', tokens['ann']!), await open('cat', tokens['cat']!)];
    const expectShown = (...carts: string[]) =>
      expect.poll(() => Promise.all([ann, cat].map((page) => page.textContent('pre'))), POLL).toEqual(carts);
    const untilSent = (page: typeof ann) => expect.poll(() => page.evaluate('client.queue.status.changes'), POLL).toEqual([]);
    for (const book of ['emma', 'dune'])
      await untilServed(() =>
        as('ann', 'gateway', 'a')
          .patch(`/v1/users/smith/cart/${book}`)
          .send({ fields: { isGift: false }, upsert: true }),
      );
    await expectShown('1 emma, 1 dune', '1 emma, 1 dune');

    await cat.context().setOffline(true);
    await Promise.all([stop('store-b', 'SIGKILL'), stop('gateway-b', 'SIGKILL')]);
    await cat.evaluate(
      `Promise.all([cart.update('emma', { isGift: true }), cart.update('dune', { quantity: 5 }), cart.move('dune', 'first')])`,
    );
    await ann.evaluate(`Promise.all([cart.update('emma', { quantity: 3 }), cart.update('dune', { note: 'signed' })])`);
    await cat.evaluate(`cart.update('kim', { quantity: 2 }, { upsert: true })`);
    await ann.evaluate(`cart.update('kim', { isGift: true }, { upsert: true })`);
    await untilSent(ann);
    expect(await cat.evaluate('client.queue.status.changes.length')).toBe(4);
    await cat.context().setOffline(false);
    await untilSent(cat);
    await expectShown('5 dune signed, 3 emma gift, 2 kim gift', '5 dune signed, 3 emma gift, 2 kim gift');
    expect([await ann.evaluate('held'), await cat.evaluate('held')]).toEqual([[], []]);
    startStore('b');
    startGateway('b');
  });

  it('keeps the guarantees in the existing application while a zone is frozen', async () => {
    const target = ZONES.map((zone) => urlOf('shop', zone)).join();
    const report = await drill(['store-b', 'shop-b'], '--target', target, '--list', 'cart', '--value', '{"quantity":1}');
    expectKept(report);
    expect(report.figures['checked.updates']).toBeGreaterThan(0);
  });

  it('a release that loses wishes fails the drill, and is rolled back', async () => {
    const faulty = at('faulty');
    mkdirSync(faulty);
    symlinkSync(path.join(own.project, 'node_modules'), path.join(faulty, 'node_modules'));
    cpSync(path.join(own.project, 'dist'), path.join(faulty, 'dist'), { recursive: true });
    writeFileSync(path.join(faulty, 'package.json'), JSON.stringify({ name: 'book-shop', version: '0.0.2', type: 'module' }));
    writeFileSync(path.join(faulty, 'dist/main.js'), FAULTY_MAIN);
    const switchTo = async (release: string, version: string): Promise<void> => {
      await stop('gateway-c');
      startGateway('c', release);
      await expect.poll(applications, POLL).toMatchObject({ 'gateway-b1': 'book-shop@0.0.1', 'gateway-c1': version });
    };
    await switchTo(faulty, 'book-shop@0.0.2');
    const { answers, figures } = await drill(['store-b', 'gateway-b', 'shop-b']);
    expect(answers.promises).toBe('broken');
    expect(figures['promises.addsLost']).toBeGreaterThan(0);
    await switchTo(own.project, 'book-shop@0.0.1');
  });

  it('a job that runs the gateway with a credential exits after closing it, even with a channel to its parent', async () => {
    own.write('dist/job.js', JOB);
    const invitation = await operate('invite', '--application', 'job', '--write', 'wishes,shelf,members,cart');
    const port = await freePortBlock('127.0.0.1', 2);
    const variables = {
      ...{ TRIPTYCH_CREDENTIAL: /^triptych-\S+/m.exec(invitation)![0], TRIPTYCH_ZONE: 'a', TRIPTYCH_HOST: '127.0.0.1' },
      ...{ TRIPTYCH_PORT_HTTP: `${port}`, TRIPTYCH_PORT_ADMIN: `${port + 1}` },
    };
    const job = fork('dist/job.js', { cwd: own.project, execArgv: [], env: { ...own.environment, ...VARIABLES, ...variables } });
    onTestFinished(() => void job.kill('SIGKILL'));
    await expect.poll(() => job.exitCode, { ...POLL, timeout: 60_000 }).toBe(0);
  });

  it('status and ok-to-stop judge the existing application by itself', async () => {
    await operate('status', '--wait', '2m');
    await stop('shop-a');
    await stop('shop-b');
    expect(await operate('ok-to-stop', 'gateway-c2').catch(String)).toContain('not ok to stop gateway-c2: old-shop would be');
    await stop('shop-c');
    expect(await operate('status').catch(String)).toContain('verdict: old-shop is unavailable now');
  });
});
