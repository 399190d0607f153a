/** Runs the packed tarball on the oldest Node, Nest, rxjs and reflect-metadata that the docs and package.json accept. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { triptych } from '../../apps/cli/src/testing/triptych.js';
import type { ClusterRecord } from '../../libs/cluster/cluster-admin/cluster-file.js';
import { freePortBlock } from '../../libs/local-cluster/src/plan/free-ports.js';
import { NODE_PACKAGES } from '../../scripts/pinned-node.mjs';
import { type InstalledPackage, installProject, packedTarball } from '../support/installed-package.js';
import { eventually, type LocalCluster, localCluster } from '../support/local-cluster.js';

const NODE = { command: '20.0.0', libraries: '26.0.0' };
/** There is no @nestjs/microservices 12.0.0. */
const NEST = { 11: '11.0.0', 12: '12.0.1', gateway: '12.5.0' };
const OTHER_PEERS = ['rxjs@7.8.1', 'reflect-metadata@0.1.12'];
const NAME = '@triptych-queue/triptych';

const APPLICATION = `
  import 'reflect-metadata';
  import { Controller, Module } from '@nestjs/common';
  import { NestFactory } from '@nestjs/core';
  import { MessagePattern } from '@nestjs/microservices';
  import { firstValueFrom, NEVER, finalize, of } from 'rxjs';
  import { z } from 'zod';
  import { AS_SERVICE, clientOf, defineService, FavoritesService, overWire, read, ServicesModule, TriptychModule } from '${NAME}/nest';
  import { ServiceExceptionFilter, ServiceTransport, TriptychError } from '${NAME}/nest/microservices';

  const { CLUSTER_ID: clusterId, SEEDS: seeds, CERTIFICATES } = process.env;
  const tlsOf = (name) => ({ mode: 'required', directory: CERTIFICATES + '/' + name });
  const moduleOf = (metadata) => Reflect.decorate([Module(metadata)], class {});

  let cancelled;
  const cancellation = new Promise((resolve) => (cancelled = resolve));
  class Prices {
    quote({ film }) {
      if (film === 'unknown') throw new TriptychError('ITEM_NOT_FOUND', 'no such film');
      return film === 'slow' ? NEVER.pipe(finalize(() => cancelled('cancelled'))) : of({ cents: 399 });
    }
  }
  MessagePattern('prices.quote')(Prices.prototype, 'quote', Object.getOwnPropertyDescriptor(Prices.prototype, 'quote'));
  Controller()(Prices);
  const strategy = new ServiceTransport({ clusterId, name: 'prices', port: 0, tls: tlsOf('service/prices') });
  const service = await NestFactory.createMicroservice(moduleOf({ controllers: [Prices] }), { strategy, logger: ['error'] });
  service.useGlobalFilters(new ServiceExceptionFilter());
  await service.listen();

  const quote = read({ request: z.object({ film: z.string() }), reply: z.object({ cents: z.number() }) });
  class PricesService extends clientOf(defineService('prices', { quote })) {}
  const imports = [
    TriptychModule.forRoot({ seeds, clusterId, zone: 'zone-a', name: 'shop', tls: tlsOf('gateway/shop') }),
    ServicesModule.forFeature({ service: PricesService, useValue: overWire('127.0.0.1:' + strategy.port) }),
  ];
  const app = await NestFactory.createApplicationContext(moduleOf({ imports }), { logger: ['error'] });
  // A busy machine can miss a deadline.
  const call = async (send, attempts = 20) => {
    try {
      return await firstValueFrom(send());
    } catch (error) {
      if (error.code === 'ITEM_NOT_FOUND' || attempts === 1) return error.code + ': ' + error.message;
      await new Promise((resolve) => setTimeout(resolve, 500));
      return call(send, attempts - 1);
    }
  };
  const [favorites, prices, user] = [app.get(FavoritesService), app.get(PricesService), 'user-' + process.pid];
  await call(() => favorites.add({ user, film: 'inception-2010' }, AS_SERVICE));
  const { items } = await call(() => favorites.page({ user, limit: 5 }, AS_SERVICE));
  const quotes = [await call(() => prices.quote({ film: 'heat' }, AS_SERVICE)), await call(() => prices.quote({ film: 'unknown' }, AS_SERVICE))];
  if (quotes[0].cents) await call(() => prices.quote({ film: 'slow' }, AS_SERVICE), 1).then(async () => quotes.push(await cancellation));
  console.log(JSON.stringify({ films: items.map(({ film }) => film), quotes }));
  await app.close();
  await service.close();`;

const directory = mkdtempSync(path.join(tmpdir(), 'triptych-oldest-'));
const projects = new Map<string, InstalledPackage>();
let nodes: InstalledPackage;
let cluster: LocalCluster;
let members: string;
let connection: { readonly CLUSTER_ID: string; readonly SEEDS: string; readonly CERTIFICATES: string };

const nodeAt = (version: string): string => path.join(nodes.project, 'node_modules', `node-${version}`, 'bin/node');

beforeAll(async () => {
  const tarball = await packedTarball();
  const { name } = NODE_PACKAGES[`${process.platform}-${process.arch}` as keyof typeof NODE_PACKAGES];
  const aliases = Object.values(NODE).map((version) => `node-${version}@npm:${name}@${version}`);
  nodes = await installProject(directory, 'module', ['--no-bin-links', ...aliases]);
  for (const version of Object.values(NEST)) {
    const names = ['common', 'core', version === NEST.gateway ? 'platform-fastify' : 'microservices'];
    const nest = names.map((one) => `@nestjs/${one}@${version}`);
    // The peer ranges of Nest 11.0.0 still name Nest 10.
    const flags = version === NEST[11] ? ['--legacy-peer-deps'] : [];
    projects.set(version, await installProject(directory, 'module', [...flags, ...nest, ...OTHER_PEERS, tarball]));
  }
  const dataDirectory = path.join(directory, 'cluster');
  cluster = await localCluster({ zones: 1, nodesPerZone: 1, tls: 'required', dataDirectory });
  const { clusterId, processes } = JSON.parse(readFileSync(path.join(dataDirectory, 'cluster.json'), 'utf8')) as ClusterRecord;
  const { name: node, zone, region, host, port } = processes.find(({ role }) => role === 'store')!;
  members = JSON.stringify([{ node, zone, region, host, port, weight: 1 }]);
  connection = { CLUSTER_ID: clusterId, SEEDS: `${host}:${port}`, CERTIFICATES: path.join(dataDirectory, 'certificates') };
  await triptych(['certificates', '--dir', connection.CERTIFICATES, 'gateway/shop', 'service/prices']);
});

afterAll(async () => {
  await cluster?.end();
  rmSync(directory, { recursive: true, force: true });
});

it('uses the versions that package.json and the docs name', () => {
  const { engines, peerDependencies } = JSON.parse(readFileSync('package.json', 'utf8'));
  expect([engines.node, peerDependencies['@nestjs/core']]).toEqual(['>=26', '^11 || ^12']);
  for (const [name, version] of OTHER_PEERS.map((peer) => peer.split('@')))
    expect(peerDependencies[name!].split(' ')[0]).toBe(`^${version}`);
  const docs = readFileSync('docs/extend/libraries.md', 'utf8');
  for (const text of ['need Node 26 or later', 'needs version 12.5']) expect(docs).toContain(text);
});

it(`runs the command and the device client on Node ${NODE.command}`, async () => {
  const project = projects.get(NEST[12])!;
  const PATH = `PATH=${path.dirname(nodeAt(NODE.command))}:${project.environment['PATH']}`;
  expect(await project.run('env', PATH, 'node_modules/.bin/triptych', '--help')).toContain('triptych COMMAND');
  project.write(
    'device.js',
    `import { createClient } from '${NAME}/client';
    const { favorites } = createClient({ gateways: [process.argv[2]], user: 'device' });
    await favorites.add('inception-2010');
    console.log(await favorites.has('inception-2010'));`,
  );
  expect(await project.run(nodeAt(NODE.command), 'device.js', cluster.gateway('a'))).toBe('true\n');
});

it(`names Node 26 if Node ${NODE.command} loads a server library`, async () => {
  const loading = projects.get(NEST[12])!.run(nodeAt(NODE.command), '-e', `import('${NAME}/nest')`);
  await expect(loading).rejects.toThrow(`Triptych needs Node 26 or newer, and this is Node ${NODE.command}.`);
});

it.each([NEST[11], NEST[12]])(
  `calls a cluster and hosts a service over TLS, with Nest %s on Node ${NODE.libraries}`,
  async (nest) => {
    const project = projects.get(nest)!;
    project.write('main.js', APPLICATION);
    const variables = Object.entries(connection).map((entry) => entry.join('='));
    const output = await project.run('env', ...variables, nodeAt(NODE.libraries), '--no-warnings', 'main.js');
    const quotes = [{ cents: 399 }, 'ITEM_NOT_FOUND: no such film', 'cancelled'];
    expect(output).toBe(`${JSON.stringify({ films: ['inception-2010'], quotes })}\n`);
  },
);

it(`runs a store node on Node ${NODE.libraries}`, async () => {
  const project = projects.get(NEST.gateway)!;
  project.write('store.ts', /^## Store\n[^]*?```ts\n([^]*?)```/m.exec(readFileSync('docs/extend/libraries.md', 'utf8'))![1]!);
  expect(await project.run(nodeAt(NODE.libraries), '--no-warnings', 'store.ts')).toBe('milk: two litres\n');
});

it(`runs a gateway with Nest ${NEST.gateway} on Node ${NODE.libraries}`, async () => {
  const project = projects.get(NEST.gateway)!;
  project.write(
    'main.js',
    `import { GatewayModule, runGateway } from '${NAME}/nest';
    await runGateway({ module: class {}, imports: [GatewayModule.forRoot()] });`,
  );
  const key = path.join(directory, 'key');
  writeFileSync(key, randomBytes(32).toString('hex'), { mode: 0o600 });
  const port = await freePortBlock('127.0.0.1', 2);
  const variables = {
    ...{ NODE_ID: 'shop', ZONE: 'zone-a', CLUSTER_ID: connection.CLUSTER_ID, SEEDS: connection.SEEDS, REPLICATION_FACTOR: 1 },
    ...{ TLS: 'required', TLS_DIR: `${connection.CERTIFICATES}/gateway/shop`, SECRET_FILE: key, ADMIN_TOKEN_FILE: key },
    MEMBERS: members,
    REGION: JSON.parse(members)[0].region,
    ...{ PORT_HTTP: port, PORT_ADMIN: port + 1, WARM_UP: 'off' },
  };
  const environment = Object.fromEntries(Object.entries(variables).map(([name, value]) => [`TRIPTYCH_${name}`, `${value}`]));
  const gateway = project.start(environment, nodeAt(NODE.libraries), 'main.js');
  const exited = once(gateway, 'exit');
  onTestFinished(async () => {
    gateway.kill('SIGKILL');
    await exited;
  });
  gateway.stdout!.resume();
  const send = (route: string, method = 'GET') => fetch(`http://127.0.0.1:${port}${route}`, { method });
  const isAdded = () =>
    send('/v1/users/ann/favorites/inception-2010', 'PUT').then(
      ({ ok }) => ok,
      () => false,
    );
  await eventually(isAdded, 60_000, 'the gateway adds a film');
  expect(await (await send('/v1/users/ann/favorites')).text()).toContain('inception-2010');
  expect((await send('/v1/users/ann/favorites?limit=0')).status).toBe(400);
  expect((await send('/docs/json')).status).toBe(200);
});
