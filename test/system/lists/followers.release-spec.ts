/** The book shop mirrors its wish lists into PostgreSQL. The hosts and the shop's replicas run from the installed package. */
import { cpSync, readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import pg from 'pg';
import { expect, it, onTestFinished, vi } from 'vitest';
import { postgresOptions } from '../../../bench/comparison/postgres-favorites.js';
import { startPostgresGroup, whyNoPostgres } from '../../../bench/comparison/postgres-group.js';
import { LoopbackHosts, type Started, untilReady } from '../../support/hosts/loopback-hosts.js';
import { lacks } from '../../support/capability.js';
import { compileAsUser, installPackage } from '../../support/installed-package.js';
import { patientFetch } from '../../support/patient-requests.js';

const POLL = { timeout: 180_000, interval: 2_000 };
const PACKAGES = [
  'pg',
  '@types/pg',
  '@nestjs/common',
  '@nestjs/core',
  '@nestjs/platform-fastify',
  '@nestjs/swagger',
  'reflect-metadata',
];
const INVITE_MIRROR = 'invite --application mirror --read wishes,recent,favorites';
const WRITE_EVERY_MS = 200;

const RECENT = `defineList('recent', { kind: 'set', expireAfterMs: 20000 })`;

const SHOP = `
  import { Module } from '@nestjs/common';
  import { defineList, ListsModule, runGateway } from '@triptych-queue/triptych/nest';
  import { AppModule } from './app.module.js';
  class Shop {}
  Module({ imports: [AppModule, ListsModule.forFeature(${RECENT})] })(Shop);
  await runGateway(Shop);`;

const MIRROR = `
  import { NestFactory } from '@nestjs/core';
  import { defineList, FavoritesService, ListsModule, TriptychModule } from '@triptych-queue/triptych/nest';
  import { WishMirror, wishMirror } from './wish-mirror.js';
  const imports = [TriptychModule.forRoot({ connectTimeoutMs: 60000 }), wishMirror];
  class Printer {
    knownOwners = () => [];
    reconcile = (owner, items) => console.log(owner + ' has [' + items.map(({ item }) => item) + ']');
  }
  for (const list of [${RECENT}, FavoritesService]) imports.push(ListsModule.follow(list, { name: 'log', follower: Printer }));
  const app = await NestFactory.createApplicationContext({ module: class Mirror {}, imports }, { logger: ['error', 'warn'] });
  app.enableShutdownHooks();
  process.stdin.on('data', async (book) => console.log('wanted by ' + (await app.get(WishMirror).whoWants(String(book))) + '.'));`;

async function kill({ child, ended }: Started, signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
  child.kill(signal);
  await ended;
}

it.skipIf(lacks('postgres', whyNoPostgres()))(
  'the mirror equals the store after faults, erasures, imports and restores',
  { timeout: 900_000 },
  async () => {
    const installed = await installPackage();
    onTestFinished(() => installed.remove());
    const { devDependencies } = JSON.parse(readFileSync('package.json', 'utf8'));
    await installed.run(
      'npm',
      'install',
      '--no-audit',
      '--no-fund',
      '--prefer-offline',
      ...PACKAGES.map((name) => `${name}@${devDependencies[name]}`),
    );
    cpSync('examples/book-shop/src', installed.project, { recursive: true });
    const flags = '--module nodenext --skipLibCheck --experimentalDecorators --emitDecoratorMetadata';
    await compileAsUser(installed, ...flags.split(' '), 'app.module.ts', 'wish-mirror.ts');
    installed.write('shop.js', SHOP);
    installed.write('mirror.js', MIRROR);

    const postgres = await startPostgresGroup();
    onTestFinished(() => postgres.stop());
    const sql = new pg.Pool(postgresOptions(postgres.port));
    onTestFinished(() => sql.end());
    await sql.query(
      "CREATE TABLE wishes (reader text PRIMARY KEY, books text[]); INSERT INTO wishes VALUES ('of-a-lost-cluster', '{emma}')",
    );
    const database = { PGHOST: '127.0.0.1', PGPORT: `${postgres.port}`, PGUSER: 'postgres' };

    const root = path.join(installed.project, 'node_modules/@triptych-queue/triptych');
    let hosts = new LoopbackHosts(root);
    onTestFinished(() => hosts.remove());
    const [, hostB, hostC] = await hosts.create();
    const start = (file: string, TRIPTYCH_CREDENTIAL: string, more: object): Started =>
      hosts.start({ TRIPTYCH_CREDENTIAL, TRIPTYCH_ZONE: 'a', ...more }, process.execPath, path.join(installed.project, file));
    const port = hosts.portOf(4);
    await untilReady(
      port,
      start('shop.js', await hosts.operate('invite --application shop --write wishes,shelf,members,cart,recent'), {
        TRIPTYCH_PORT_HTTP: `${port}`,
      }),
    );
    const urlOf = (reader: string): string => `http://127.0.0.1:${port}/v1/users/${reader}/wishes`;
    const readers = new Set<string>();
    const wish = async (reader: string): Promise<void> => {
      readers.add(reader);
      expect((await patientFetch(`${urlOf(reader)}/emma`, { method: 'PUT' })).ok).toBe(true);
    };
    const mirrored = async (): Promise<Record<string, string[]>> =>
      Object.fromEntries((await sql.query('SELECT * FROM wishes')).rows.map(({ reader, books }) => [reader, books]));

    for (const reader of ['ann', 'bob', 'cat']) await wish(reader);
    const readOnly = await hosts.operate(INVITE_MIRROR);
    const replicas = [0, 1].map(() => start('mirror.js', readOnly, database));
    const untilMirrored = (reader: string): Promise<void> =>
      vi.waitFor(
        async () => expect(await mirrored(), replicas.map(({ output }) => output()).join()).toHaveProperty(reader),
        POLL,
      );
    for (const reader of readers) await untilMirrored(reader);

    const untilPrinted = (line: string) => expect.poll(() => replicas.map(({ output }) => output()).join(), POLL).toContain(line);
    await patientFetch(`http://127.0.0.1:${hosts.portOf(0)}/v1/users/fay/favorites/alien`, { method: 'PUT' });
    await untilPrinted('fay has [alien]');

    const done = new AbortController();
    onTestFinished(() => done.abort());
    // Each reader is written only for a moment, so no later write repairs a missed one. Requests may fail.
    const writing = (async () => {
      for (let count = 0; !done.signal.aborted; count++) {
        const reader = `reader-${count >> 2}`;
        readers.add(reader);
        await fetch(`${urlOf(reader)}/book-${count % 3}`, { method: count % 4 === 3 ? 'DELETE' : 'PUT' }).then(
          (response) => response.text(),
          String,
        );
        await delay(WRITE_EVERY_MS);
      }
    })();
    const erase = (reader: string) => vi.waitFor(() => hosts.operate(`users erase ${reader} --yes`), POLL);

    await Promise.all([kill(replicas[0]!), kill(hostB!)]);
    await erase('bob');
    await wish('dan');
    await untilMirrored('dan');
    hosts.serve('b');
    await hosts.operate('status --wait 3m');

    await Promise.all([kill(replicas[1]!, 'SIGTERM'), kill(hostC!)]);
    await erase('cat');
    rmSync(path.join(hosts.directory, 'c/store'), { recursive: true });
    hosts.serve('c');
    replicas.push(start('mirror.js', readOnly, database));
    await hosts.operate('status --wait 3m');
    await hosts.add('d', 'a', 3);
    await expect.poll(() => hosts.operate('members'), POLL).toMatch(/\ba2\b/);
    await hosts.operate('status --wait 3m');
    done.abort();
    await writing;

    await vi.waitFor(async () => {
      const stored: Record<string, string[]> = {};
      for (const reader of readers) {
        const { items } = (await (await patientFetch(urlOf(reader))).json()) as { items: { itemId: string }[] };
        if (items.length > 0) stored[reader] = items.map(({ itemId }) => itemId);
      }
      expect(Object.keys(stored).length).toBeGreaterThan(10);
      expect(await mirrored()).toEqual(stored);
    }, POLL);
    replicas[2]!.child.stdin!.write('emma');
    await expect.poll(replicas[2]!.output, POLL).toContain('wanted by ann,dan.');
    await expect
      .poll(() => hosts.operate('status').catch(String), POLL)
      .toMatch(/^follower postgres of list wishes in mirror: 0\.\d s behind$/m);
    await expect
      .poll(async () => (await fetch(`http://127.0.0.1:${hosts.portOf(1) + 4}/metrics`)).text(), POLL)
      .toMatch(/^triptych_follower_lag_seconds\{.*application="mirror",list="wishes",follower="postgres".*\} 0\.\d+$/m);

    await patientFetch(`http://127.0.0.1:${port}/v1/users/gus/recent/emma`, { method: 'PUT' });
    await untilPrinted('gus has [emma]');
    const [file, backup] = ['wishes.csv', 'backup'].map((name) => path.join(installed.project, name));
    installed.write('wishes.csv', 'user,item\neve,ulysses\n');
    await hosts.operate(`import ${file} --list wishes`);
    await untilMirrored('eve');
    const backedUp = await mirrored();
    await hosts.operate(`backup --to ${backup}`);
    await patientFetch(`${urlOf('eve')}/ulysses`, { method: 'DELETE' });
    await expect.poll(mirrored, POLL).not.toHaveProperty('eve');
    await hosts.operate(`restore --from ${backup} --user eve --list wishes`);
    await expect.poll(mirrored, POLL).toEqual(backedUp);
    await hosts.operate('lists drop wishes --yes');
    await expect.poll(mirrored, POLL).toEqual({});
    await wish('after-the-backup');
    await untilMirrored('after-the-backup');
    // No request touches this list, so only the sweep can expire its item.
    await untilPrinted('gus has []');

    // The new cluster has the same name, and gets the follower's progress from the backup.
    await hosts.remove();
    hosts = new LoopbackHosts(root);
    await hosts.create();
    await hosts.operate(`restore --from ${backup} --yes`);
    start('mirror.js', await hosts.operate(INVITE_MIRROR), database);
    await expect.poll(mirrored, POLL).toEqual(backedUp);
  },
);
