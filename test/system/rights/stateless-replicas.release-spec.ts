/**
 * Runs three replicas of the book shop from the installed package, with the command and the variables of its generated systemd unit.
 * A client that never repeats a request writes throughout. Each test continues where the previous one ended.
 */
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { errorWithStatus, expectNoFailures, statusOf, type FailedRequest } from '../../support/failed-requests.js';
import { type InstalledPackage, installPackage } from '../../support/installed-package.js';
import { patientFetch } from '../../support/patient-requests.js';
import { unitOf } from '../../support/systemd-unit.js';
import { LoopbackHosts, POLL, type Started, untilReady, ZONES } from '../../support/hosts/loopback-hosts.js';

const REPLACEMENTS = 50;
const REQUEST_EVERY_MS = 100;

/** A job in the form of an existing application. It also declares a list that it was not given. */
const JOB = `
  import { NestFactory } from '@nestjs/core';
  import { AS_SERVICE, clientOf, defineList, ListsModule, TriptychModule } from '@triptych-queue/triptych/nest';
  import { lastValueFrom } from 'rxjs';

  const lists = ['salaries', 'wishes'].map((name) => class extends clientOf(defineList(name, { kind: 'set' })) {});
  const imports = [TriptychModule.forRoot({ connectTimeoutMs: 60000 }), ListsModule.forFeature(...lists.map((service) => ({ service, routes: false })))];
  const app = await NestFactory.createApplicationContext({ module: class Job {}, imports }, { logger: ['error', 'warn'] });
  for (const list of lists)
    console.log(await lastValueFrom(app.get(list).add({ user: 'bob', item: 'emma' }, AS_SERVICE)).then(() => 'added', ({ code }) => code));
  await app.close();`;

const ERASE_GROUP = `
  import { NestFactory } from '@nestjs/core';
  import { AS_SERVICE, PrivacyModule, TriptychModule, UserData } from '@triptych-queue/triptych/nest';
  import { lastValueFrom } from 'rxjs';

  const imports = [TriptychModule.forRoot({ connectTimeoutMs: 60000 }), PrivacyModule];
  const app = await NestFactory.createApplicationContext({ module: class Job {}, imports }, { logger: ['error'] });
  await lastValueFrom(app.get(UserData).eraseGroup('smith', AS_SERVICE)).finally(() => app.close());`;

interface Replica extends Started {
  readonly port: number;
}

const hosts = new LoopbackHosts();
let installed: InstalledPackage;
let shop: InstalledPackage;
/** The replicas that receive requests, one for each zone. */
const replicas: Replica[] = [];
const added: string[] = [];
let inFlight: Promise<unknown> = Promise.resolve();
let session: string | null = null;
let sentCount = 0;

const credentialFile = (): string => path.join(hosts.directory, 'triptych');
const credentialId = (): string => readFileSync(credentialFile(), 'utf8').split('.')[2]!;
const invite = async (flags = ''): Promise<void> =>
  writeFileSync(credentialFile(), `${await hosts.operate(`invite --application book-shop ${flags}`.trim())}\n`);
const listed = async (): Promise<string[]> =>
  (await hosts.operate('status').catch(String)).match(/^book-shop-\w+ +application .*/gm) ?? [];
const stateKeys = (): string[] =>
  Object.keys(JSON.parse(readFileSync(path.join(hosts.directory, 'a/cluster/store/state.json'), 'utf8')).entries).sort();

function start(zone: string): Replica {
  const port = [3, 4, 5, 6].map((block) => hosts.portOf(block)).find((free) => !replicas.some((one) => one.port === free))!;
  const { command, variables } = unitOf(shop.project, hosts.directory);
  const ports = { TRIPTYCH_PORT_HTTP: `${port}`, TRIPTYCH_PORT_ADMIN: `${port + 3}`, TRIPTYCH_PORT_METRICS: `${port + 5}` };
  return { ...hosts.start({ ...variables, ...ports, TRIPTYCH_ZONE: zone }, process.execPath, ...command), port };
}

async function replace(at: number, signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
  const [old, next] = [replicas[at], start(ZONES[at]!)];
  await untilReady(next.port, next);
  replicas[at] = next;
  await inFlight;
  old?.child.kill(signal);
  await old?.ended;
}

/** Adds wishes in one session, through all replicas in turn. */
async function expectUnnoticed(procedure: () => Promise<unknown>): Promise<void> {
  const failures: FailedRequest[] = [];
  const add = async (): Promise<void> => {
    const [book, { port }] = [`book-${sentCount++}`, replicas[sentCount % replicas.length]!];
    const headers = { connection: 'close', ...(session !== null && { 'session-token': session }) };
    const response = await fetch(`http://127.0.0.1:${port}/v1/users/ann/wishes/${book}`, { method: 'PUT', headers });
    const body = await response.text();
    if (!response.ok) throw errorWithStatus(response.status, body);
    session = response.headers.get('session-token');
    added.push(book);
  };
  const done = procedure().then(() => true);
  do {
    const fromMs = Date.now();
    await (inFlight = add().catch((error: Error) =>
      failures.push({ fromMs, toMs: Date.now(), status: statusOf(error), what: error.message }),
    ));
  } while (!(await Promise.race([done, delay(REQUEST_EVERY_MS, false)])));
  await expectNoFailures(failures);
}

describe('stateless replicas of the book shop', { timeout: 900_000 }, () => {
  beforeAll(async () => {
    installed = await installPackage();
    await installed.run('node_modules/.bin/triptych', 'new', 'app', 'book-shop');
    shop = installed.inside('book-shop');
    for (const folder of ['src/similar', 'test']) rmSync(path.join(shop.project, folder), { recursive: true });
    for (const file of ['lists.ts', 'app.module.ts'])
      cpSync(`examples/book-shop/src/${file}`, path.join(shop.project, 'src', file));
    await shop.run('npm', 'install', '--no-audit', '--no-fund', '--prefer-offline');
    await shop.run('npm', 'run', 'build');
    await hosts.create();
    await invite('--write wishes,shelf,members,cart');
    for (const at of ZONES.keys()) await replace(at);
    // The tables of declared lists are activated in the background.
    expect((await patientFetch(`http://127.0.0.1:${replicas[0]!.port}/v1/users/ann/wishes`)).status).toBe(200);
  }, 900_000);

  afterAll(async () => {
    console.log(`${added.length} of ${sentCount} adds succeeded`);
    await hosts.remove();
    installed?.remove();
  });

  it('share their credential with a job, which ends by itself', async () => {
    shop.write('job.mjs', JOB);
    const variables = { TRIPTYCH_CREDENTIAL: readFileSync(credentialFile(), 'utf8'), TRIPTYCH_ZONE: 'a' };
    const job = hosts.start(variables, process.execPath, path.join(shop.project, 'job.mjs'));
    expect(await job.ended, job.output()).toBe(0);
    expect(job.output().match(/^\w+$/gm)).toEqual(['ACCESS_DENIED', 'added']);
    expect(job.output()).toContain('cannot use a declared list');
    expect(readdirSync(path.join(hosts.directory, 'tmp')).filter((name) => name.includes('replica'))).toHaveLength(3);
  });

  it('update the fields of a shared list', async () => {
    const send = async (method: string, body: object): Promise<string> => {
      const request = { method, headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
      return (await fetch(`http://127.0.0.1:${replicas[0]!.port}/v1/users/smith/cart/emma`, request)).text();
    };
    await expect.poll(() => send('PUT', { value: { quantity: 1 } }), { timeout: 30_000 }).toContain('"quantity":1');
    await expect.poll(() => send('PATCH', { fields: { quantity: 2 } }), { timeout: 30_000 }).toContain('"quantity":2');
  });

  it(`are replaced ${REPLACEMENTS} times, which leaves only audit entries behind`, async () => {
    const lasting = (): string[] => stateKeys().filter((key) => !key.startsWith('enrollment/'));
    const before = lasting();
    await expectUnnoticed(async () => {
      for (let count = 0; count < REPLACEMENTS; count++) await replace(count % 3, count % 10 === 0 ? 'SIGKILL' : 'SIGTERM');
    });
    await expect
      .poll(listed, { ...POLL, interval: 3_000 })
      .toEqual(ZONES.map(() => expect.stringMatching(/ ready .*book-shop@0/)));
    expect(lasting()).toEqual(before);
    const enrolled = (await hosts.operate('audit')).match(/book-shop-\w+(?= .* enrolled from )/g);
    expect(new Set(enrolled).size).toBe(3 + 1 + REPLACEMENTS);
  });

  it('follow rotations of the CA and the token secret', () =>
    expectUnnoticed(async () => {
      for (const key of ['ca', 'token-secret']) expect(await hosts.operate(`rotate ${key}`)).not.toContain('Could not reach');
    }));

  it('get a new credential without a failed request', () =>
    expectUnnoticed(async () => {
      const old = credentialId();
      await invite();
      for (const at of ZONES.keys()) await replace(at);
      await hosts.operate(`invite --application book-shop --revoke ${old}`);
      expect((await hosts.operate('status --wait 2m')).match(/^application .*/gm)).toEqual([
        expect.stringMatching(`${credentialId()} .* 3 replicas, writes cart, members, shelf, wishes`),
      ]);
    }));

  it('publish a shared list, which the data commands import, erase and drop', async () => {
    const triptych = (command: string) =>
      installed.run('node_modules/.bin/triptych', ...command.split(' '), '--data', path.join(hosts.directory, 'a'));
    const shelf = async (group: string) =>
      (await patientFetch(`http://127.0.0.1:${replicas[1]!.port}/v1/users/${group}/shelf`)).json();
    installed.write('shelf.csv', 'family_id,book_id,created_at\nsmith,emma,2024-01-05 14:00:00+01\njones,kim,2024-01-06\n');
    await expect.poll(() => triptych('import shelf.csv --list shelf').catch(String), POLL).toContain('2 lists found');
    expect(await shelf('smith')).toMatchObject({ items: [{ itemId: 'emma', writtenAt: '2024-01-05T13:00:00.000Z' }] });
    shop.write('erase.mjs', ERASE_GROUP);
    const erase = (credential: string) =>
      hosts.start(
        { TRIPTYCH_CREDENTIAL: credential, TRIPTYCH_ZONE: 'a' },
        process.execPath,
        path.join(shop.project, 'erase.mjs'),
      );
    expect(await erase(readFileSync(credentialFile(), 'utf8')).ended).toBe(1);
    const job = erase(await hosts.operate('invite --application accounts --read wishes --privacy'));
    expect(await job.ended, job.output()).toBe(0);
    expect((await triptych('lists owners shelf')).trim()).toBe('jones');
    await triptych('lists drop shelf --yes');
    expect(await shelf('jones')).toMatchObject({ items: [] });
  });

  it('stop when it is revoked, and cannot start again', async () => {
    await hosts.operate('invite --application book-shop --revoke all');
    const again = start('a');
    expect(await Promise.all([...replicas, again].map(({ ended }) => ended))).toEqual([2, 2, 2, 2]);
    expect(again.output()).toContain(`the credential ${credentialId()} has been revoked`);
    expect(await listed()).toEqual([]);
  });

  it("have written lists that an operator's export and erasure cover", async () => {
    const wishes = async (): Promise<string[]> =>
      JSON.parse(await hosts.operate('users export ann')).lists.wishes.map(({ itemId }: { itemId: string }) => itemId);
    expect(added.length).toBeGreaterThan(REPLACEMENTS);
    expect(await wishes()).toEqual(expect.arrayContaining(added));
    await hosts.operate('users erase ann --yes');
    expect(await wishes()).toEqual([]);
  });
});
