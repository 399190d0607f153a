/** Two existing Nest applications install the packed tarball, and use a cluster and the example of docs/extend/circuits.md. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import supertest from 'supertest';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ClusterRecord } from '../../../libs/cluster/cluster-admin/cluster-file.js';
import { compileAsUser, type InstalledPackage, installProject, packedTarball } from '../../support/installed-package.js';
import { eventually, type LocalCluster, localCluster } from '../../support/local-cluster.js';

const START_MS = 60_000;
const APPLICATIONS = [
  {
    title: 'a Nest 11 CommonJS application on Express',
    type: 'commonjs',
    nest: 11,
    platform: 'express',
    resolution: ['--module', 'commonjs', '--moduleResolution', 'node10'],
    jestFlags: [],
    registration: 'forRoot(cluster)',
  },
  {
    title: 'a Nest 12 ESM application on Fastify',
    type: 'module',
    nest: 12,
    platform: 'fastify',
    resolution: ['--module', 'nodenext'],
    jestFlags: ['--experimental-vm-modules'],
    registration: 'forRootAsync({ useFactory: async () => cluster })',
  },
] as const;

const BILLING = /```ts\n\/\/ billing\.ts\n([^]*?)```/.exec(readFileSync('docs/extend/circuits.md', 'utf8'))![1]!;

const watchlistOf = (registration: string): string => `
  import { Controller, Get, Module, Param, Put } from '@nestjs/common';
  import { Context, FavoritesService, RequestContext, TriptychModule } from '@triptych-queue/triptych/nest';
  import { map } from 'rxjs';

  @Controller('watchlists/:user')
  export class WatchlistController {
    constructor(private readonly favorites: FavoritesService) {}

    @Get()
    list(@Param('user') user: string, @Context() context: RequestContext) {
      return this.favorites.page({ user, limit: 20 }, context).pipe(map(({ items }) => items.map(({ film }) => film)));
    }

    @Put(':film')
    add(@Param('user') user: string, @Param('film') film: string, @Context() context: RequestContext) {
      return this.favorites.add({ user, film }, context).pipe(map(({ favorite }) => favorite));
    }
  }

  const cluster = { seeds: process.env.STORE_SEEDS!, clusterId: process.env.CLUSTER_ID!, zone: 'zone-a', secretFile: process.env.SECRET_FILE };

  @Module({ imports: [TriptychModule.${registration}], controllers: [WatchlistController] })
  export class WatchlistModule {}`;

const mainOf = (platform: string): string => `
  import { Module } from '@nestjs/common';
  import { NestFactory } from '@nestjs/core';
  ${platform === 'fastify' ? "import { FastifyAdapter } from '@nestjs/platform-fastify';" : ''}
  import { BillingModule } from './billing.js';
  import { WatchlistModule } from './watchlist.js';

  @Module({ imports: [BillingModule, WatchlistModule] })
  class AppModule {}

  const options = { logger: false, abortOnError: false } as const;
  void NestFactory.create(AppModule, ${platform === 'fastify' ? 'new FastifyAdapter(), ' : ''}options).then(async (app) => {
    await app.listen(0, '127.0.0.1');
    process.once('SIGTERM', () => void app.close());
    console.log(await app.getUrl());
  });`;

const JEST_TEST = `
  import { expect, test } from '@jest/globals';
  import { Test } from '@nestjs/testing';
  import { AS_SERVICE, CircuitRegistry, FavoritesService } from '@triptych-queue/triptych/nest';
  import { withMemoryStore } from '@triptych-queue/triptych/nest/testing';
  import { firstValueFrom } from 'rxjs';
  import { BillingModule, BillingService } from './billing.js';
  import { WatchlistModule } from './watchlist.js';

  test('both modules work', async () => {
    const app = await (await withMemoryStore(Test.createTestingModule({ imports: [BillingModule, WatchlistModule] })).compile()).init();
    await expect(app.get(BillingService).invoice('unknown')).rejects.toThrow('no such invoice');
    expect(app.get(CircuitRegistry).circuit('billing').statistics().totals.mistake).toBe(1);
    const { favorite } = await firstValueFrom(app.get(FavoritesService).add({ user: 'jest', film: 'inception-2010' }, AS_SERVICE));
    expect(favorite.film).toBe('inception-2010');
    expect((await firstValueFrom(app.get(FavoritesService).page({ user: 'jest', limit: 5 }, AS_SERVICE))).items).toHaveLength(1);
    await app.close();
  }, ${START_MS});`;

/** The company's billing service. The invoice id selects the response, and 'slow' gets none. */
const billing = createServer((request, response) => {
  const status = { paid: 200, unknown: 404, broken: 500 }[request.url!.split('=')[1]!];
  if (status !== undefined) response.writeHead(status).end('{ "total": 7 }');
});

const directory = mkdtempSync(path.join(tmpdir(), 'triptych-nest-'));
let tarball: string;
let cluster: LocalCluster;
let projects: InstalledPackage[];
let environment: Record<string, string>;

beforeAll(async () => {
  tarball = await packedTarball();
  const installing = APPLICATIONS.map(({ type, nest, platform }) => {
    const packages = ['common', 'core', 'testing', `platform-${platform}`].map((name) => `@nestjs/${name}@${nest}`);
    // This rxjs is older than ours, and its types must still match.
    return installProject(directory, type, [...packages, 'reflect-metadata', 'rxjs@7.8.1', 'jest@30', tarball]);
  });
  const dataDirectory = path.join(directory, 'cluster');
  const starting = localCluster({ zones: 3, nodesPerZone: 1, dataDirectory }).then((started) => void (cluster = started));
  [projects] = await Promise.all([Promise.all(installing), starting, once(billing.listen(0, '127.0.0.1'), 'listening')]);
  const { clusterId, processes } = JSON.parse(readFileSync(path.join(dataDirectory, 'cluster.json'), 'utf8')) as ClusterRecord;
  environment = {
    BILLING_URL: `http://127.0.0.1:${(billing.address() as AddressInfo).port}`,
    CLUSTER_ID: clusterId,
    SECRET_FILE: path.join(dataDirectory, 'cluster.secret'),
    STORE_SEEDS: processes.flatMap(({ role, host, port }) => (role === 'store' ? `${host}:${port}` : [])).join(),
  };
});

afterAll(async () => {
  billing.close().closeAllConnections();
  await cluster?.end();
  rmSync(directory, { recursive: true, force: true });
});

it.concurrent.each([
  ['publint', ['run', '--strict'], 'All good!'],
  ['attw', [], 'No problems found'],
])('the tarball passes %s', async (checker, args, verdict) => {
  const { stdout } = await promisify(execFile)(process.execPath, [`node_modules/.bin/${checker}`, ...args, tarball]);
  expect(stdout).toContain(verdict);
});

it('the declarations of every entry point compile without their internal members', async () => {
  const unpacked = path.join(directory, 'unpacked');
  mkdirSync(unpacked);
  await promisify(execFile)('tar', ['-xzf', tarball, '-C', unpacked, 'package/dist/libraries']);
  symlinkSync(path.resolve('node_modules'), path.join(unpacked, 'node_modules'));
  const entryPoints = globSync(path.join(unpacked, 'package/**/*.d.cts'));
  expect(entryPoints.length).toBeGreaterThan(10);
  expect(await compileAsUser(projects[0]!, '--noEmit', '--module', 'preserve', ...entryPoints)).toBe('');
});

describe.each(APPLICATIONS)('$title', (application) => {
  const project = (): InstalledPackage => projects[APPLICATIONS.indexOf(application)]!;

  it('compiles, with the declarations of the libraries checked too', async () => {
    project().write('billing.ts', BILLING);
    project().write('watchlist.ts', watchlistOf(application.registration));
    project().write('main.ts', mainOf(application.platform));
    project().write('app.test.ts', JEST_TEST);
    const decorators = ['--experimentalDecorators', '--emitDecoratorMetadata'];
    expect(
      await compileAsUser(project(), ...decorators, ...application.resolution, '--declaration', 'main.ts', 'app.test.ts'),
    ).toBe('');
  });

  it('passes a Jest test without configuration or a cluster', async () => {
    const jest = [process.execPath, ...application.jestFlags, 'node_modules/jest/bin/jest.js', 'app.test.js'];
    expect(await project().run('env', `BILLING_URL=${environment['BILLING_URL']}`, ...jest)).toMatch(
      /^Tests: +1 passed, 1 total$/m,
    );
  });

  it('serves requests, and exits when closed', async () => {
    const server = project().start(environment, process.execPath, 'main.js');
    const exited = once(server, 'exit');
    let output = '';
    server.stdout!.on('data', (chunk: Buffer) => (output += String(chunk)));
    try {
      await eventually(() => output !== '' || server.exitCode !== null, START_MS, 'the application listens');
      const http = supertest(output.trim());
      const user = `user-${server.pid}`;
      await http.put(`/watchlists/${user}/inception-2010`).expect(200).expect('Session-Token', /.{20}/);
      await http.get(`/watchlists/${user}`).expect(200, ['inception-2010']);
      expect(await cluster.films('b', user)).toEqual(['inception-2010']);
      expect((await http.put(`/watchlists/${user}/not%20an%20id`).expect(400)).body.code).toBe('REQUEST_INVALID');

      for (let call = 0; call < 45; call++) await http.get('/invoices/unknown').expect(404);
      await http.get('/invoices/paid').expect(200, { total: 7 });
      // Each request makes three attempts, and the circuit opens at the tenth counted call.
      await http.get('/invoices/slow').expect(504);
      for (let call = 0; call < 2; call++) await http.get('/invoices/broken').expect(500);
      await http
        .get('/invoices/paid')
        .expect(503)
        .expect('Retry-After', /^[1-5]$/);
      server.kill();
      await eventually(() => server.exitCode === 0, START_MS, 'the application exits');
    } finally {
      server.kill('SIGKILL');
      await exited;
    }
  });
});
