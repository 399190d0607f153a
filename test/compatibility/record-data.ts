/** Uses a release's own programs to write its data: two linked regions of hosts, a backup, and their expected contents. */
import assert from 'node:assert/strict';
import { globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { patiently, readCart, withCart } from './recorded-application.js';
import { AS_SERVICE } from '@app/services';
import {
  type ApiRequest,
  type ApiResponse,
  type HostName,
  HOSTS,
  hostsOf,
  type Region,
  TwoRegions,
  ZONES,
} from './two-regions.js';

/** The contents of hosts/expected.json. */
export interface ExpectedOfHosts {
  /** Requests that every gateway must serve, some with a cursor or a session token, and the bodies of their responses. */
  readonly reads: readonly { readonly request: ApiRequest; readonly body: unknown }[];
  /** An add whose outcome was unknown, with its retry token. The film was removed afterwards. */
  readonly retry: ApiRequest;
  /** The runtime settings of the region `us`, by name. */
  readonly settings: Readonly<Record<string, string>>;
  /** The number of workers on each host of the region `us`. Absent in the records of releases without workers. */
  readonly workers?: number;
  /** The credentials of recorded-application.ts, and what it reads. Absent in the records of releases without credentials. */
  readonly application?: { readonly credentials: Readonly<Record<Region, string>>; readonly cart: Record<string, object> };
}

const WORKERS = { us: 2, eu: 1 };
const ANN = '/v1/users/ann';
const SETTINGS = { 'page-time': '150%', 'experiment.new-rows': '25%' };
const CATALOG = `id,title,year,genres
heat-1995,Heat,1995,Action|Crime
ran-1985,Ran,1985,Drama
alien-1979,Alien,1979,Horror
`;
const README = `The private keys, secrets and tokens in this folder were generated for these tests, and protect nothing. Never use them.
test/compatibility/record-data.ts wrote the data. The hosts of zone c were killed, and the others were stopped.
`;

/** Writes `hosts`, `backup` and `backup-expected.json` to the folder. */
export async function recordData(folder: string): Promise<void> {
  const directory = path.join(folder, 'hosts');
  const writeJson = (file: string, value: unknown): void =>
    writeFileSync(path.join(folder, file), `${JSON.stringify(value, null, 1)}\n`);
  mkdirSync(directory);
  const regions = new TwoRegions(directory, WORKERS.us);
  try {
    await regions.untilPortsAreFree();
    await deploy(regions, 'us');
    await regions.untilHealthy(hostsOf('us'), 'ready');
    await regions.triptych('status', '--wait', '3m', '--data', 'us-a');
    await writeBeforeLink(regions, path.join(directory, 'films.csv'));
    await regions.triptych('backup', '--to', '../backup', '--data', 'us-a');

    const identity = readFileSync(path.join(directory, 'us-a/store/identity.json'), 'utf8');
    await deploy(regions, 'eu', '--store-id', (JSON.parse(identity) as { clusterId: string }).clusterId);
    await regions.untilHealthy(hostsOf('eu'), 'live');
    await regions.triptych('region', 'link', './eu-a', '--data', 'us-a');
    await regions.untilHealthy(HOSTS, 'ready');
    const retry = await addWithUnknownOutcome(regions);
    const reads = await writeAfterLink(regions);
    const application = await updateFields(regions);
    await regions.triptych('backup', '--to', '../backup', '--data', 'us-a');

    writeJson('hosts/expected.json', {
      reads,
      retry,
      settings: SETTINGS,
      workers: WORKERS.us,
      application,
    } satisfies ExpectedOfHosts);
    await regions.stop(['us-c', 'eu-c'], 'SIGKILL');
    await regions.stop(HOSTS, 'SIGTERM');
    // LMDB recreates its lock file, whose layout depends on the platform.
    for (const file of globSync(path.join(directory, '**/{live.table-lock,ballast}'))) rmSync(file);
    // Git cannot store the sockets that a killed host leaves.
    for (const sockets of globSync(path.join(directory, '*/cluster/store/sockets'))) rmSync(sockets, { recursive: true });
    writeJson('backup-expected.json', await exportBackup(regions, path.join(folder, 'backup')));
    writeFileSync(path.join(folder, 'README.txt'), README);
  } finally {
    await regions.stop(HOSTS, 'SIGKILL');
  }
}

/** Creates and starts the hosts of a region, and adds a context with the region's name. */
async function deploy(regions: TwoRegions, region: Region, ...initFlags: string[]): Promise<void> {
  const first = `${region}-a` as const;
  for (const zone of ZONES) {
    const host = `${region}-${zone}` as const;
    const plan = { data: host, zone, port: regions.portOf(host), workers: WORKERS[region] };
    await regions.enroll(plan, first, '--cluster', `films-${region}`, '--region', region, ...initFlags);
    regions.serve(host);
    await regions.untilHealthy([host], 'live');
  }
  await regions.triptych('context', 'add', region, await regions.triptych('invite', '--operator', 'ann', '--data', first));
}

async function succeed(regions: TwoRegions, host: HostName, request: ApiRequest): Promise<ApiResponse> {
  const response = await regions.retriedRequest(host, request);
  assert(response.status < 300, `${request.path}: ${JSON.stringify(response.body)}`);
  return response;
}

/** The new region receives this data through its backfill. */
async function writeBeforeLink(regions: TwoRegions, catalogFile: string): Promise<void> {
  writeFileSync(catalogFile, CATALOG);
  await regions.triptych('catalog', 'import', catalogFile, '--context', 'us');
  rmSync(catalogFile);
  await regions.triptych('settings', ...Object.entries(SETTINGS).map((entry) => entry.join('=')), '--context', 'us');
  const writes: ApiRequest[] = [
    { path: `${ANN}/favorites/heat-1995`, body: { device: 'Living room TV' } },
    { path: `${ANN}/favorites/ran-1985` },
    { path: `${ANN}/favorites/alien-1979` },
    { path: `${ANN}/favorites/fargo-1996` },
    { path: '/v1/users/bob/favorites/ran-1985' },
    { path: `${ANN}/ratings/ran-1985`, body: { stars: 5 } },
    { path: `${ANN}/bookmarks/heat-1995`, body: { secondsWatched: 2_460 } },
  ];
  for (const write of writes) await succeed(regions, 'us-a', { method: 'PUT', ...write });
}

/** Freezes two zones during an add, and removes the film afterwards. Returns the request that retries the add. */
async function addWithUnknownOutcome(regions: TwoRegions): Promise<ApiRequest> {
  const add = { method: 'PUT', path: '/v1/users/bob/favorites/heat-1995' };
  for (const host of ['us-b', 'us-c'] as const) regions.signal(host, 'SIGSTOP');
  const { headers } = await regions.request('us-a', add);
  for (const host of ['us-b', 'us-c'] as const) regions.signal(host, 'SIGCONT');
  assert(headers.has('Retry-Token'), 'the add has no retry token');
  const session = { 'Session-Token': headers.get('Session-Token')! };
  await succeed(regions, 'us-a', { ...add, method: 'DELETE', headers: { ...session, Consistency: 'each_quorum' } });
  return { ...add, headers: { ...session, 'Retry-Token': headers.get('Retry-Token')! } };
}

/** Writes in both regions, and returns read requests that cover all the data, with their response bodies. */
async function writeAfterLink(regions: TwoRegions): Promise<ExpectedOfHosts['reads']> {
  const write = (host: HostName, method: string, route: string, body?: unknown): Promise<ApiResponse> =>
    succeed(regions, host, { method, path: route, body, headers: { Consistency: 'each_quorum' } });
  await write('us-b', 'PATCH', `${ANN}/favorites/heat-1995`, { position: { after: 'alien-1979' } });
  await write('eu-a', 'DELETE', `${ANN}/favorites/fargo-1996`);
  await write('eu-b', 'PUT', `${ANN}/ratings/ran-1985`, { stars: 4 });
  const sessions = [
    await write('us-c', 'PUT', `${ANN}/favorites/brazil-1985`),
    await write('eu-c', 'PUT', `${ANN}/favorites/amelie-2001`, { position: 'last' }),
  ].map(({ headers }) => ({ 'Session-Token': headers.get('Session-Token')!, Consistency: 'session' }));
  const { nextCursor } = (await succeed(regions, 'us-a', { path: `${ANN}/favorites?limit=2` })).body as { nextCursor: string };
  const requests: ApiRequest[] = [
    ...['favorites', 'ratings', 'bookmarks'].map((list) => ({ path: `${ANN}/${list}` })),
    { path: '/v1/users/bob/favorites' },
    { path: '/v1/films' },
    { path: `${ANN}/favorites?cursor=${encodeURIComponent(nextCursor)}` },
    ...sessions.map((headers) => ({ path: `${ANN}/favorites`, headers })),
  ];
  return Promise.all(
    requests.map(async (request) => {
      const { items } = (await succeed(regions, 'us-a', request)).body as { items: unknown[] };
      assert(items.length > 0, `${request.path} has no items`);
      return { request, body: { items } };
    }),
  );
}

/** Updates fields through an application in each region. The data has a deleted field, a removed item and an upsert. */
async function updateFields(regions: TwoRegions): Promise<ExpectedOfHosts['application']> {
  const invite = (host: HostName): Promise<string> =>
    regions.triptych('invite', '--application', 'shop', '--write', 'cart', '--data', host);
  const credentials = { us: await invite('us-a'), eu: await invite('eu-a') };
  const user = 'ann';
  const expected = { emma: { quantity: 2, isGift: true }, dracula: { quantity: 2, note: 'signed' }, beloved: { quantity: 3 } };
  await withCart(credentials.us, (us) =>
    withCart(credentials.eu, async (eu) => {
      for (const item of ['emma', 'ulysses', 'dracula']) {
        await patiently(() => us.set({ user, item, value: { quantity: 1, note: 'signed' } }, AS_SERVICE));
        await patiently(() => us.update({ user, item, fields: { quantity: 2 } }, AS_SERVICE));
      }
      await patiently(() => us.remove({ user, item: 'ulysses' }, AS_SERVICE));
      await patiently(() => eu.update({ user, item: 'emma', fields: { isGift: true, note: null } }, AS_SERVICE));
      await patiently(() => us.update({ user, item: 'beloved', fields: { quantity: 3 }, upsert: true }, AS_SERVICE));
      for (const cart of [us, eu])
        await regions.until('the cart is replicated', async () => isDeepStrictEqual(await readCart(cart), expected));
    }),
  );
  return { credentials, cart: expected };
}

/** Returns the items of each table at the first and last restore points, as released-backups.spec.ts expects them. */
async function exportBackup(regions: TwoRegions, backup: string): Promise<Record<string, unknown[]>> {
  const { mark } = JSON.parse(readFileSync(path.join(backup, 'moment-000001.json'), 'utf8')) as { mark: { sentAtMs: number } };
  const points = { first: ['--at', new Date(mark.sentAtMs).toISOString()], last: [] };
  const tables: Record<string, unknown[]> = {};
  for (const [point, flags] of Object.entries(points)) {
    for (const table of ['favorites', 'ratings', 'bookmarks', ...(point === 'last' ? ['cart'] : [])]) {
      const lines = await regions.triptych(
        'export',
        table === 'cart' ? '--list=cart' : table,
        '--from',
        backup,
        ...flags,
        '--data',
        'none',
      );
      tables[`${point} ${table}`] = lines.split('\n').map((line) => JSON.parse(line) as unknown);
    }
  }
  return tables;
}
