/**
 * Builds examples/book-shop from the packed tarball, and runs it on Cassandra both as a gateway and inside an existing application.
 * Each test continues where the previous one ended.
 */
import type { ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { cpSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import supertest from 'supertest';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { textOfAddresses } from '@app/environment';
import { freePortBlock } from '@app/local-cluster';
import { systemClock } from '@app/time';
import { AUDIENCE, IdentityProvider, ISSUER } from '../../../apps/gateway/src/testing/identity-provider.js';
import { DATACENTER } from '../../../libs/local-cluster/src/cassandra/node-settings.js';
import type { RunningCassandra } from '../../support/cassandra.js';
import { compileAsUser, type InstalledPackage, installProject, packedTarball } from '../../support/installed-package.js';
import { untilServed } from '../../support/patient-requests.js';

const POLL = { timeout: 100_000, interval: 250 };
const PACKAGES = [
  ...['common', 'core', 'platform-express', 'platform-fastify'].map((name) => `@nestjs/${name}@12`),
  'reflect-metadata',
  'rxjs',
  'jose@6',
  'zod@4',
];
const COMPILER_OPTIONS = '--module nodenext --experimentalDecorators --emitDecoratorMetadata --skipLibCheck'.split(' ');
const MAINS = {
  gateway: `
    import { runGateway } from '@triptych-queue/triptych/nest';
    import { AppModule } from './app.module.js';
    await runGateway(AppModule);`,
  shop: `
    import { NestFactory } from '@nestjs/core';
    import { ShopModule } from './shop.module.js';
    await (await NestFactory.create(ShopModule, { logger: ['error'] })).listen(process.env.PORT!, '127.0.0.1');`,
};
type Program = keyof typeof MAINS;

async function build(seeds: string): Promise<InstalledPackage> {
  const shop = await installProject(mkdtempSync(path.join(tmpdir(), 'triptych-shop-')), 'module', [
    ...PACKAGES,
    await packedTarball(),
  ]);
  cpSync('examples/book-shop/src', shop.project, { recursive: true });
  const cassandra = { datacenter: DATACENTER, keyspace: 'triptych', createsSchema: false };
  const options = JSON.stringify({ seeds, clusterId: 'books', zone: 'zone-b', secretFile: 'secret', cassandra });
  shop.write(
    'shop.module.ts',
    readFileSync(path.join(shop.project, 'shop.module.ts'), 'utf8').replace('forRoot({', `$& ...${options},`),
  );
  for (const [name, text] of Object.entries(MAINS)) shop.write(`${name}.ts`, text);
  for (const name of ['secret', 'token'])
    writeFileSync(path.join(shop.project, name), randomBytes(32).toString('hex'), { mode: 0o600 });
  expect(await compileAsUser(shop, ...COMPILER_OPTIONS, 'gateway.ts', 'shop.ts')).toBe('');
  return shop;
}

export function testBookShop(cassandra: () => RunningCassandra): void {
  let shop: InstalledPackage;
  let port: number;
  let variables: Record<string, string>;
  const tokens: Record<string, string> = {};
  const running: ChildProcess[] = [];
  const urlOf = (program: Program): string => `http://127.0.0.1:${port + Number(program === 'shop')}`;
  const ask = (user: string, program: Program, method: 'get' | 'put' | 'patch' | 'delete', list: string, body?: object) =>
    untilServed(() =>
      supertest(urlOf(program))[method](`/v1/users/smith/${list}`).auth(tokens[user]!, { type: 'bearer' }).send(body),
    );
  const cart = async (): Promise<{ itemId: string; value: object }[]> => (await ask('ann', 'shop', 'get', 'cart')).body.items;
  const triptych = (command: string): Promise<string> =>
    shop.run(
      'env',
      ...Object.entries(variables).map((pair) => pair.join('=')),
      'node_modules/.bin/triptych',
      ...command.split(' '),
    );

  async function start(program: Program, environment: NodeJS.ProcessEnv): Promise<void> {
    running.push(shop.start(environment, process.execPath, `${program}.js`));
    running.at(-1)!.stdout!.pipe(process.stderr);
    await vi.waitFor(async () => expect((await fetch(`${urlOf(program)}/health/ready`)).status).toBe(200), POLL);
  }

  async function expectMerged(books: readonly string[]): Promise<void> {
    for (const book of books) {
      const responses = await Promise.all([
        ask('ann', 'gateway', 'patch', `cart/${book}`, { fields: { quantity: 3 }, upsert: true }),
        ask('cat', 'shop', 'patch', `cart/${book}`, { fields: { isGift: true }, upsert: true }),
      ]);
      responses.push(await ask('cat', 'shop', 'patch', `cart/${book}`, { fields: { note: book } }));
      expect(responses.map(({ status }) => status)).toEqual([200, 200, 200]);
    }
    expect((await cart()).slice(-books.length).map(({ value }) => value)).toEqual(
      books.map((note) => ({ quantity: 3, isGift: true, note })),
    );
  }

  beforeAll(async () => {
    const seeds = textOfAddresses(cassandra().contactPoints);
    shop = await build(seeds);
    const provider = await IdentityProvider.withKey(systemClock);
    for (const user of ['ann', 'bob', 'cat']) tokens[user] = await provider.tokenFor(user);
    tokens['service'] = await provider.tokenFor('service', { claims: { roles: ['triptych-service'] } });
    shop.write('keys.json', provider.keySet);
    port = await freePortBlock('127.0.0.1', 3);
    variables = {
      TRIPTYCH_ENGINE: 'cassandra',
      TRIPTYCH_CASSANDRA_DATACENTER: DATACENTER,
      TRIPTYCH_SEEDS: seeds,
      TRIPTYCH_CLUSTER_ID: 'books',
      TRIPTYCH_ZONE: 'zone-a',
    };
    await start('gateway', {
      ...variables,
      TRIPTYCH_CASSANDRA_SCHEMA: 'create',
      TRIPTYCH_NODE_ID: 'gateway-a',
      TRIPTYCH_REGION: 'local',
      TRIPTYCH_HOST: '127.0.0.1',
      TRIPTYCH_PORT_HTTP: String(port),
      TRIPTYCH_PORT_ADMIN: String(port + 2),
      TRIPTYCH_SECRET_FILE: 'secret',
      TRIPTYCH_ADMIN_TOKEN_FILE: 'token',
      TRIPTYCH_AUTH_ISSUER: ISSUER,
      TRIPTYCH_AUTH_AUDIENCE: AUDIENCE,
      TRIPTYCH_AUTH_KEYS: 'keys.json',
      TRIPTYCH_WARM_UP: 'off',
      TRIPTYCH_LOG_LEVEL: 'error',
    });
    await start('shop', { PORT: String(port + 1), SHOP_ISSUER: ISSUER, SHOP_AUDIENCE: AUDIENCE, SHOP_KEYS: provider.keySet });
  });

  afterAll(() => {
    for (const child of running) child.kill('SIGKILL');
    shop?.remove();
  });

  it('opens the shelf only to the family', async () => {
    for (const member of ['ann', 'cat']) expect((await ask('service', 'gateway', 'put', `members/${member}`)).status).toBe(200);
    await ask('ann', 'gateway', 'put', 'shelf/emma');
    expect((await ask('cat', 'shop', 'get', 'shelf')).body.items).toMatchObject([{ itemId: 'emma' }]);
    expect((await ask('bob', 'shop', 'get', 'shelf')).status).toBe(403);
  });

  it('merges the lines that two readers create at once', () => expectMerged(Array.from('abcdefghij')));

  it('starts a removed line afresh', async () => {
    await ask('ann', 'gateway', 'delete', 'cart/a');
    await ask('cat', 'shop', 'patch', 'cart/a', { fields: { quantity: 2 }, upsert: true });
    expect((await cart()).at(-1)!.value).toEqual({ quantity: 2, isGift: false });
  });

  it('continues while a node is down', async () => {
    await cassandra().stop(1);
    await expectMerged(Array.from('klmnopqrst'));
  });

  it('puts a dropped list back from an export, erases the family, and audits the commands', async () => {
    const before = await cart();
    expect(await triptych('lists owners cart')).toContain('smith');
    shop.write('cart.jsonl', await triptych('export --list cart'));
    expect(await triptych('lists drop cart --yes')).toContain('Removed 20 items');
    await triptych('import cart.jsonl --list cart --force');
    expect(await cart()).toEqual(before);
    await triptych('users erase --group smith --yes');
    expect(await triptych('export user-maps')).toBe('');
    expect(await triptych('audit')).toMatch(/export cart.*\n.*drop list cart.*\n.*erase groups/);
  });
}
