/** Bundles a gateway and a store node without any film code, and runs both in each of three zones. The tests share that cluster. */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { type Configuration, rspack } from '@rspack/core';
import { lastValueFrom, of } from 'rxjs';
import supertest from 'supertest';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { serviceContext, zoneId } from '@app/contracts';
import { storedBookmarks, storedFavorites, storedRatings } from '@app/films/services';
import { connectListStore, whenReadable } from '@app/store-client';
import { systemClock } from '@app/time';
import { newSecret } from '../../../../libs/cluster/admin-api/secret-file.js';
import { freePortBlock } from '../../../../libs/local-cluster/src/plan/free-ports.js';
import { configurationOf, root } from '../../../../rspack.config.mjs';
import { ended, endWithParent } from '../../../support/child-processes.js';
import { eventually } from '../../../support/local-cluster.js';
import { patientCall, patientRequest } from '../../../support/patient-requests.js';
import { strictRequest } from '../../../support/strict-requests.js';

const HOST = '127.0.0.1';
const ZONES = ['a', 'b', 'c'] as const;
type Zone = (typeof ZONES)[number];
const PORTS = ['wire', 'http', 'admin', 'metrics'] as const;
const OF_FILMS = /film|favorite|bookmark|(?<![a-z])rating|genre|catalog/gi;
/** Serves as both the token secret and the admin token. */
const SECRET = newSecret();

/** Inside node_modules, the bundles find the packages that they do not include. */
const directory = mkdtempSync(path.join(root, 'node_modules/.without-films-'));
const processes = new Map<Zone, ChildProcess[]>();
let firstPort: number;
let sources: string[];
let gatewayLog = '';

const portOf = (zone: Zone, kind: (typeof PORTS)[number]): number =>
  firstPort + ZONES.indexOf(zone) * PORTS.length + PORTS.indexOf(kind);
const at = (zone: Zone, kind: (typeof PORTS)[number] = 'http') => supertest(`http://${HOST}:${portOf(zone, kind)}`);
const members = () =>
  ZONES.map((zone) => ({
    node: `${zone}1`,
    zone: `zone-${zone}`,
    region: 'local',
    host: HOST,
    port: portOf(zone, 'wire'),
    weight: 1,
  }));

/** Returns the files that the bundler has read, including those that add no code to the bundle. */
async function bundle(name: string, source: string): Promise<string[]> {
  const configuration = configurationOf({ [name]: path.join(import.meta.dirname, source) }, directory) as Configuration;
  const compiler = rspack({ ...configuration, devtool: false });
  const stats = (await promisify(compiler.run.bind(compiler))())!;
  if (stats.hasErrors()) throw new Error(stats.toString('errors-only'));
  const files = [...stats.compilation.fileDependencies].map((file) => path.relative(root, file));
  await promisify(compiler.close.bind(compiler))();
  return files;
}

function startZone(zone: Zone): ChildProcess[] {
  const node = {
    node: `${zone}1`,
    zone: `zone-${zone}`,
    clusterId: 'shop',
    directory: path.join(directory, zone),
    members: members(),
  };
  const store = spawn(process.execPath, ['apps/favorites-service/main.js', JSON.stringify(node)], {
    cwd: directory,
    stdio: 'inherit',
  });
  const env = {
    TRIPTYCH_NODE_ID: `gateway-${zone}`,
    TRIPTYCH_ZONE: `zone-${zone}`,
    TRIPTYCH_REGION: 'local',
    TRIPTYCH_CLUSTER_ID: 'shop',
    TRIPTYCH_MEMBERS: JSON.stringify(members()),
    TRIPTYCH_SEEDS: members()
      .map(({ port }) => `${HOST}:${port}`)
      .join(),
    TRIPTYCH_PORT_HTTP: String(portOf(zone, 'http')),
    TRIPTYCH_PORT_ADMIN: String(portOf(zone, 'admin')),
    TRIPTYCH_PORT_METRICS: String(portOf(zone, 'metrics')),
    TRIPTYCH_SECRET_FILE: 'secret',
    TRIPTYCH_ADMIN_TOKEN_FILE: 'secret',
    TRIPTYCH_WARM_UP: zone === 'a' ? 'on' : 'off',
  };
  const gateway = spawn(process.execPath, ['apps/gateway/main.js'], {
    cwd: directory,
    env,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  gateway.stdout.on('data', (text: Buffer) => (gatewayLog += String(text)));
  for (const child of [store, gateway]) endWithParent(child, 'SIGKILL');
  return [store, gateway];
}

const kill = (children: readonly ChildProcess[]): Promise<unknown> =>
  Promise.all(children.map((child) => ended(child, () => child.kill('SIGKILL'))));

beforeAll(async () => {
  sources = (
    await Promise.all([bundle('apps/gateway/main', 'application.ts'), bundle('apps/favorites-service/main', 'store-node.ts')])
  ).flat();
  writeFileSync(path.join(directory, 'package.json'), '{"type":"module"}');
  writeFileSync(path.join(directory, 'secret'), SECRET, { mode: 0o600 });
  firstPort = await freePortBlock(HOST, ZONES.length * PORTS.length);
  for (const zone of ZONES) processes.set(zone, startZone(zone));
  for (const zone of ZONES) {
    const isReady = (): Promise<boolean> =>
      at(zone)
        .get('/health/ready')
        .then(
          ({ ok }) => ok,
          () => false,
        );
    await eventually(isReady, 60_000, `gateway-${zone} is ready`);
    // The tables of declared lists become active only while every node is up.
    await patientRequest(() => at(zone).put(`/v1/users/first/wishes/${zone}`).set('Consistency', 'all'));
  }
});

afterAll(async () => {
  await kill([...processes.values()].flat());
  rmSync(directory, { recursive: true });
});

it('the bundles are built from the platform alone', () => {
  expect(sources).toEqual(expect.arrayContaining(['libs/nest/src/gateway.module.ts', 'libs/store/src/nest/store.module.ts']));
  expect(sources.filter((file) => /^(apps|libs\/films)\/.*\.ts$/.test(file))).toEqual([]);
});

it('a gateway warms up with a declared list', () => {
  const [line = '{}'] = gatewayLog.split('\n').filter((one) => one.includes('"warmed up"'));
  expect(JSON.parse(line).adds).toBeGreaterThan(0);
});

it('a gateway exports and erases the favorites, bookmarks and ratings that another process has stored', async () => {
  const seeds = members().map(({ host, port }) => ({ host, port }));
  const connection = connectListStore({ seeds, clusterId: 'shop', nodeName: 'test', zone: zoneId('zone-a') });
  onTestFinished(() => connection.close());
  await whenReadable(connection);
  const context = () => serviceContext('test', systemClock.monotonicMs() + 5_000);
  const favorites = storedFavorites(connection.store, { zone: zoneId('zone-a'), genreOf: () => of('drama') });
  const [bookmarks, ratings] = [storedBookmarks(connection.store), storedRatings(connection.store)];
  const heat = { user: 'ann', film: 'heat-1995' };
  await patientCall(() => lastValueFrom(favorites.add(heat, context())));
  await patientCall(() => lastValueFrom(bookmarks.set({ ...heat, value: 90 }, context())));
  await patientCall(() => lastValueFrom(ratings.set({ ...heat, value: 5 }, context())));
  await patientRequest(() => at('b').put('/v1/users/ann/wishes/emma'));

  expect((await patientRequest(() => at('b').get('/v1/users/ann/export'))).body).toMatchObject({
    favorites: [{ filmId: 'heat-1995', addedFrom: { zone: 'zone-a' }, genre: 'drama' }],
    bookmarks: [{ filmId: 'heat-1995', secondsWatched: 90 }],
    ratings: [{ filmId: 'heat-1995', stars: 5 }],
    lists: { wishes: [{ itemId: 'emma' }] },
  });

  await patientRequest(() => at('b').post('/v1/users/ann/erase').send({}));
  for (const table of ['favorites', 'bookmarks', 'ratings']) {
    const request = { table, row: 'ann', limit: 10, level: 'QUORUM' } as const;
    expect((await patientCall(() => lastValueFrom(connection.store.list(request, context())))).items, table).toEqual([]);
  }
});

it('the state, metrics, errors and log of a gateway do not mention films', async () => {
  const admin = (route: string) => at('a', 'admin').get(`/admin/${route}`).auth(SECRET, { type: 'bearer' }).expect(200);
  const responses = await Promise.all([
    admin('state'),
    admin('services'),
    admin('openapi.json'),
    at('a', 'metrics').get('/metrics').expect(200),
    at('a').get('/v1/users/ann/wishes/absent').expect(404),
    at('a').get('/v1/users/ann/unknown').expect(404),
    at('a').put('/v1/users/ann/wishes/emma').send({ position: 'nowhere' }).expect(400),
    at('a')
      .put('/v1/users/ann/wishes/emma')
      .send({ position: { after: 'absent' } })
      .expect(409),
  ]);
  const text = [gatewayLog, ...responses.map((response) => response.text)].join('\n');
  expect(text).toContain('dependency="wishes"');
  expect(text.match(OF_FILMS)).toBeNull();
});

it('a declared list is served through the loss of a zone', async () => {
  await strictRequest(() => at('a').put('/v1/users/bob/wishes/before'));
  await kill(processes.get('a')!);
  const added = ['before'];
  for (let count = 0; count < 20; count++) {
    const [writer, reader]: readonly [Zone, Zone] = count % 2 === 0 ? ['b', 'c'] : ['c', 'b'];
    added.push(`after-${count}`);
    await strictRequest(() => at(writer).put(`/v1/users/bob/wishes/after-${count}`));
    const { body } = await strictRequest(() => at(reader).get('/v1/users/bob/wishes?limit=100'));
    expect(body.items.map(({ itemId }: { itemId: string }) => itemId).sort()).toEqual(added.toSorted());
  }
});
