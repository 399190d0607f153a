/** Runs the installed package's imports with their default options, against three hosts. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { Test } from '@nestjs/testing';
import { clientOf, defineList, ListsModule, TriptychModule } from '@triptych-queue/triptych/nest';
import { Redis } from 'ioredis';
import { beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { NO_REDIS, startRedis } from '../../../libs/data-tools/import/testing/redis-server.js';
import { lacks } from '../../support/capability.js';
import { urlOf } from '../../support/hosts/launcher.js';
import { LoopbackHosts, POLL, programOf } from '../../support/hosts/loopback-hosts.js';
import { type InstalledPackage, installPackage, packageIn } from '../../support/installed-package.js';
import { patientFetch } from '../../support/patient-requests.js';

let installed: InstalledPackage;
let hosts: LoopbackHosts;
beforeAll(async () => {
  installed = await installPackage();
  hosts = new LoopbackHosts(packageIn(installed));
  await hosts.create();
  return async () => {
    await hosts.remove();
    installed.remove();
  };
});

const write = (name: string, text: string): void => writeFileSync(path.join(hosts.directory, name), text);
const outputOf = (words: string): Promise<string> => hosts.operate(words).catch((error: Error) => `failed: ${error.message}`);
const request = (route: string, method = 'GET'): Promise<Response> =>
  patientFetch(`${urlOf(hosts.portOf(0))}/v1/${route}`, { method });

async function favoritesOf(user: string): Promise<string[]> {
  const { items } = (await (await request(`users/${user}/favorites`)).json()) as { items: { filmId: string }[] };
  return items.map(({ filmId }) => filmId);
}

describe.skipIf(lacks('redis', NO_REDIS))('an import from Redis', () => {
  async function redisWith(user: string, ...films: string[]) {
    const server = await startRedis();
    const redis = new Redis(server.port, '127.0.0.1');
    onTestFinished(() => (redis.disconnect(), server.stop()));
    await redis.rpush(`favorites:${user}`, ...films);
    return { redis, command: `import redis://127.0.0.1:${server.port} --key-pattern favorites:{user} --undated 2024-12-31` };
  }

  it("keeps a user's own favorite", async () => {
    await request('users/ann/favorites/alien', 'PUT');
    const { command } = await redisWith('ann', 'heat');
    const output = await hosts.operate(command);
    expect(await favoritesOf('ann')).toEqual(['alien', 'heat']);
    expect(output).toContain('1 item added');
  });

  it('skips the items of an erased user, whatever date --undated gives them', async () => {
    await hosts.operate('users erase fay --yes');
    const { command } = await redisWith('fay', 'heat');
    const output = await hosts.operate(command.replace('2024-12-31', new Date().toISOString()));
    expect(await favoritesOf('fay')).toEqual([]);
    expect(output).toContain('1 skipped as undated or older than an erasure');
  });

  it('removes only what it has copied if it follows the source, and counts that', async () => {
    await request('users/bob/favorites/alien', 'PUT');
    const { redis, command } = await redisWith('bob', 'heat', 'ran');
    const cli = programOf('cli', packageIn(installed));
    const { child, output } = hosts.start({}, process.execPath, cli, ...command.split(' '), '--follow', '--data', 'a');
    onTestFinished(() => void child.kill());
    await expect.poll(output, POLL).toContain('copied: everything');
    expect(await favoritesOf('bob')).toEqual(['alien', 'heat', 'ran']);
    await redis.lpop('favorites:bob');
    await expect.poll(output, POLL).toContain('0 items added, 1 removed');
    expect(await favoritesOf('bob')).toEqual(['alien', 'ran']);
  });
});

it('an import skips the items that are undated or older than an erasure', async () => {
  await request('users/cay/favorites/alien', 'PUT');
  await hosts.operate('users erase cay --yes');
  write('dump.csv', `user,film,date\ncay,alien,2024-01-05\ncay,heat,\ncay,ran,${new Date().toISOString()}\n`);
  const output = await hosts.operate('import dump.csv');
  expect(await favoritesOf('cay')).toEqual(['ran']);
  expect(output).toContain('2 skipped as undated or older than an erasure');
});

it('a repeated import brings back a removed item only with --force', async () => {
  write('lists.csv', 'user,film,date\ndan,alien,2024-01-05\n');
  await hosts.operate('import lists.csv');
  await request('users/dan/favorites/alien', 'DELETE');
  const output = await outputOf('import lists.csv');
  expect(await favoritesOf('dan')).toEqual([]);
  expect(output).toMatch(/^failed: .*withheld 1 item .* --force/s);
  await hosts.operate('import lists.csv --force');
  expect(await favoritesOf('dan')).toEqual(['alien']);
});

it('a column that is new to the catalog is published only if it is named', async () => {
  write('films.csv', 'id,title,shelf,license_fee\nheat,Heat,B12,900\n');
  const output = await outputOf('catalog import films.csv');
  expect(await (await request('films/heat')).text()).not.toContain('license_fee');
  expect(output).toMatch(/^failed: .*--custom shelf --custom license_fee/s);
  await hosts.operate('catalog import films.csv --custom shelf --ignore license_fee');
  expect(await (await request('films/heat')).json()).toHaveProperty('custom', { shelf: 'B12' });
});

it('an import into a list with a refine asks for the declaration', async () => {
  const value = z.int().refine((count) => count % 2 === 0, 'is odd');
  class Pairs extends clientOf(defineList('pairs', { kind: 'map', value })) {}
  vi.stubEnv('TRIPTYCH_CREDENTIAL', await hosts.operate('invite --application shop --write pairs')).stubEnv('TRIPTYCH_ZONE', 'a');
  const imports = [TriptychModule.forRoot({}), ListsModule.forFeature({ service: Pairs, routes: false })];
  const app = await Test.createTestingModule({ imports }).compile();
  vi.unstubAllEnvs();
  onTestFinished(() => app.close());
  await app.init();
  await expect.poll(() => outputOf('lists owners pairs'), POLL).not.toMatch(/^failed/);

  write('pairs.csv', 'user,item,value\neve,socks,3\n');
  expect(await outputOf('import pairs.csv --list pairs')).toMatch(/^failed: .*add --declaration/s);
  write(
    'lists.mjs',
    `import { z } from '${pathToFileURL(path.resolve('node_modules/zod/index.js')).href}';
    export const pairs = { name: 'pairs', list: { kind: 'map', value: z.int().refine((count) => count % 2 === 0, 'is odd') } };`,
  );
  const command = 'import pairs.csv --list pairs --declaration lists.mjs';
  expect(await outputOf(command)).toMatch(/^failed: .*line 2: .*is odd/s);
  write('pairs.csv', 'user,item,value\neve,socks,2\n');
  await hosts.operate(command);
  expect(JSON.parse(await hosts.operate('users export eve')).lists.pairs).toMatchObject([{ value: 2 }]);
});
