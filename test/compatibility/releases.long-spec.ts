/**
 * An early release and today's programs in one cluster: zones are upgraded one after another while devices use all of them, and go
 * back the same way. Each round also hands tokens and cursors of one release to the other.
 */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { StoreNodeState } from '@app/admin-api';
import { serviceContext, zoneId } from '@app/contracts';
import { checkHistory } from '@app/history';
import { catalogRows, editCatalog, type Film, readFilms } from '@app/films';
import type { ListStore } from '@app/list-store';
import { connectListStore, defaultListStorePolicy, whenReady } from '@app/store-client';
import { SeededRandom, systemClock } from '@app/time';
import { firstValueFrom } from 'rxjs';
import supertest from 'supertest';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { adminCall } from '../../libs/cluster/cluster-admin/admin-call.js';
import { environmentOf, type ClusterIdentity } from '../../libs/local-cluster/src/plan/child-environment.js';
import type { ClusterPlan } from '../../libs/local-cluster/src/plan/cluster-plan.js';
import type { PlannedProcess } from '@app/cluster-admin';
import { type Entries, entriesIn } from '../../libs/local-cluster/src/supervisor/entries.js';
import { planOnPorts } from '../../libs/local-cluster/src/plan/plan-on-ports.js';
import { SupervisedProcess } from '../../libs/local-cluster/src/supervisor/supervised-process.js';
import { lacks } from '../support/capability.js';
import { expectNoFailures } from '../support/failed-requests.js';
import { buildRelease, whyNoRelease } from '../support/former-release.js';
import { COMMIT } from '../support/commit-under-test.js';
import { eventually } from '../support/local-cluster.js';
import { patientRequest } from '../support/patient-requests.js';
import { RecordedDevices, type DeviceKind } from '../support/load/recorded-devices.js';
import { currentTurn } from '../support/rotation.js';
import { strictRequest } from '../support/strict-requests.js';

/** The releases before `triptych serve`, oldest first. A run in rotation has time for only one. */
const RELEASES = currentTurn() === null ? ['db38a0a', '3a5ec17', '8aafa1c', 'ad8bb4eb'] : ['db38a0a'];
const ZONES = ['a', 'b', 'c'];
const DEVICES: readonly DeviceKind[] = [
  { level: 'QUORUM', keepsToken: false },
  { level: 'QUORUM', keepsToken: true },
  { level: 'SESSION', keepsToken: true },
  { level: 'SESSION', keepsToken: true },
];
const FILMS = ['alien-1979', 'brazil-1985', 'contact-1997', 'dune-1984', 'heat-1995'];
const START_TIMEOUT_MS = 60_000;

/** What a user's device keeps of the answers of one release, to use it with the other. */
interface Unfinished {
  /** Of an add that may have failed. The film was removed afterwards. */
  readonly retryToken: string;
  readonly sessionToken: string;
  /** Its first page, and where the next one begins. */
  readonly items: readonly unknown[];
  readonly nextCursor: string;
}

describe.skipIf(lacks('release', whyNoRelease(RELEASES[0]!))).each(RELEASES)("release %s and today's programs", (release) => {
  const seed = COMMIT.seed;
  const today = path.resolve('dist/apps');
  const running = new Map<string, SupervisedProcess>();
  let scratch: string;
  let former: string;
  let identity: ClusterIdentity;
  let plan: ClusterPlan;

  beforeAll(async () => {
    scratch = fs.mkdtempSync(path.join(tmpdir(), 'triptych-releases-'));
    former = await buildRelease(release, path.join(scratch, 'sources'));
    identity = {
      clusterId: 'releases',
      secretFile: path.join(scratch, 'secret'),
      adminTokenFile: path.join(scratch, 'admin.token'),
    };
    const secrets = [identity.secretFile, identity.adminTokenFile];
    for (const file of secrets) fs.writeFileSync(file, randomBytes(32).toString('hex'), { mode: 0o600 });
    const layout = { zones: ZONES.length, nodesPerZone: 1 };
    plan = await planOnPorts(layout, { port: 0, dataDirectory: scratch, hasConsole: false }, { survive: 'zone' });
    await Promise.all(ZONES.map((zone) => start(zone, former)));
  });

  afterAll(async () => {
    await Promise.all([...running.values()].map((one) => one.kill()));
    fs.rmSync(scratch, { recursive: true, force: true });
  });

  const processesOf = (zone: string): PlannedProcess[] => plan.processes.filter((one) => one.zone === `zone-${zone}`);
  const gateway = (zone: string): string => {
    const { host, port } = processesOf(zone).find(({ role }) => role === 'gateway')!;
    return `http://${host}:${port}`;
  };
  const at = (zone: string): ReturnType<typeof supertest> => supertest(gateway(zone));

  /** Starts a zone's processes from `programs`, and waits until its gateway is ready and its store node has every row. */
  async function start(zone: string, programs: string): Promise<void> {
    await Promise.all(
      processesOf(zone).map((planned) => {
        const environment = environmentOf(planned, plan, identity, process.env);
        const logFile = path.join(scratch, planned.name, 'log');
        const child = new SupervisedProcess(
          planned,
          { entry: entriesIn(programs)[planned.role as keyof Entries], environment, logFile },
          () => {},
        );
        running.set(planned.name, child);
        return child.start(START_TIMEOUT_MS);
      }),
    );
    await eventually(async () => (await fetch(`${gateway(zone)}/health/ready`)).ok, START_TIMEOUT_MS, `gateway-${zone} is ready`);
    await caughtUp(`${zone}1`);
  }

  /** Settles once a store node votes on all its rows, and the others reach it and hold no hints for it. */
  async function caughtUp(node: string): Promise<void> {
    const stateOf = (name: string): Promise<StoreNodeState> =>
      adminCall(identity.adminTokenFile, running.get(name)!.record, { method: 'GET', path: 'state', timeoutMs: 5_000 });
    const others = ZONES.map((zone) => `${zone}1`).filter((name) => name !== node);
    const hasCaughtUp = async (): Promise<boolean> => {
      if ((await stateOf(node)).store.slotSync.waitingSlots > 0) return false;
      const states = await Promise.all(others.map(stateOf));
      return states.every(
        ({ peers, store }) => peers[node]?.state === 'up' && (store.hints.targets[node]?.waitingCount ?? 0) === 0,
      );
    };
    // At the first start, others may not listen yet.
    await eventually(() => hasCaughtUp().catch(() => false), START_TIMEOUT_MS, `${node} has caught up`);
  }

  /** Adds films, one of them with an unknown outcome, and reads half of the list. This only prepares `finish`. */
  async function begin(list: string): Promise<Unfinished> {
    for (const film of FILMS.slice(1)) await patientRequest(() => at('a').put(`${list}/${film}`));
    running.get('c1')!.pause();
    const unsure = await at('a').put(`${list}/${FILMS[0]}`).set('Consistency', 'all');
    running.get('c1')!.resume();
    await caughtUp('c1');
    const removed = await patientRequest(
      () => at('b').delete(`${list}/${FILMS[0]}`).set('Session-Token', unsure.headers['session-token']!),
      204,
    );
    const { body } = await patientRequest(() => at('c').get(`${list}?limit=2`));
    return { ...body, retryToken: unsure.headers['retry-token']!, sessionToken: removed.headers['session-token']! };
  }

  /** Repeats the add, which changes nothing because it came before the remove, and reads the rest of the list. */
  async function finish(list: string, { retryToken, sessionToken, items, nextCursor }: Unfinished): Promise<void> {
    await strictRequest(() =>
      at('b').put(`${list}/${FILMS[0]}`).set({ 'Retry-Token': retryToken, 'Session-Token': sessionToken }),
    );
    const session = { 'Session-Token': sessionToken, Consistency: 'session' };
    const rest = await strictRequest(() => at('c').get(list).query({ cursor: nextCursor }).set(session));
    expect(rest.headers['consistency-achieved']).toContain('token-ahead=no');
    const whole = await strictRequest(() => at('a').get(list));
    expect(whole.body.items.map(({ filmId }: { filmId: string }) => filmId).toSorted()).toEqual(FILMS.slice(1));
    expect([...items, ...rest.body.items]).toEqual(whole.body.items);
  }

  /** Pages backwards through today's gateway, on store nodes of both releases. The former release rejects such a cursor. */
  async function readSorted(list: string, zoneOfToday: string, formerZone: string): Promise<void> {
    const { items } = (await strictRequest(() => at(formerZone).get(list))).body;
    const first = (await strictRequest(() => at(zoneOfToday).get(`${list}?order=desc&limit=2`))).body;
    const rest = (await strictRequest(() => at(zoneOfToday).get(`${list}?order=desc&cursor=${first.nextCursor}`))).body;
    expect([[...first.items, ...rest.items], rest.total]).toEqual([items.toReversed(), items.length]);
    expect((await at(formerZone).get(`${list}?cursor=${first.nextCursor}`)).body.code).toBe('CURSOR_INVALID');
  }

  async function replaceAll(programs: string, zones = ZONES): Promise<void> {
    for (const zone of zones) {
      for (const { name } of processesOf(zone)) expect(await running.get(name)!.stop(15_000), name).toBe('stopped');
      await start(zone, programs);
    }
  }

  /** Zone c must run the former release, and zone a today's. */
  async function editCatalogBesideFormerGateway(store: ListStore): Promise<void> {
    const context = () => serviceContext('test', systemClock.monotonicMs() + 10_000);
    const [removed, kept, added] = readFilms() as [Film, Film, Film];
    for (const { row, films } of catalogRows([removed, kept])) {
      const items = films.map((film) => ({ item: film.id, value: Buffer.from(JSON.stringify(film)) }));
      if (items.length > 0) await firstValueFrom(store.addAll({ ...row, items }, context()));
    }
    await firstValueFrom(editCatalog(store, { put: [added], remove: [removed.id] }, context));
    expect((await strictRequest(() => at('c').get('/v1/films'))).body.items).toEqual([kept]);
    const { items, nextCursor } = (await strictRequest(() => at('a').get('/v1/films?limit=1'))).body;
    const rest = await strictRequest(() => at('a').get(`/v1/films?cursor=${nextCursor}`));
    expect([...items, ...rest.body.items]).toEqual([kept, added]);
    expect((await at('c').get(`/v1/films?cursor=${nextCursor}`).expect(400)).body.code).toBe('CURSOR_INVALID');
  }

  /** Zone c must run the former release. Its node is the coordinator for zone c, and otherwise a replica. */
  async function writeBatchesBesideFormerNode(zone: string): Promise<void> {
    const seeds = plan.processes.filter(({ role }) => role === 'store');
    const timeoutMs = 10_000;
    // Without hedging, the zone's own node coordinates every call, however slow it is.
    const patient = { hedgeAfterMs: timeoutMs, doubtAfterMs: timeoutMs };
    const { read, commit } = defaultListStorePolicy;
    const connection = connectListStore({
      seeds,
      clusterId: identity.clusterId,
      nodeName: 'test',
      zone: zoneId(`zone-${zone}`),
      policy: { ...defaultListStorePolicy, read: { ...read, ...patient }, commit: { ...commit, ...patient } },
    });
    const context = () => serviceContext('test', systemClock.monotonicMs() + timeoutMs);
    const row = { table: 'favorites', row: `batches-${zone}`, level: 'ALL' } as const;
    const films = Array.from({ length: 250 }, (_, index) => `film-${250 - index}`);
    const { store } = connection;
    try {
      await whenReady(connection, START_TIMEOUT_MS);
      const add = films.map((item) => ({ item, value: Uint8Array.of(1) }));
      expect((await firstValueFrom(store.writeAll({ ...row, add }, context()))).results).toHaveLength(250);
      const removal = await firstValueFrom(store.writeAll({ ...row, remove: [films[0]!, 'unknown'] }, context()));
      expect(removal.results.map(({ result }) => result)).toEqual(['removed', 'absent']);
      const page = await firstValueFrom(store.list({ ...row, limit: 240, withTotal: true }, context()));
      expect([page.achieved.node, page.total]).toEqual([`${zone}1`, 249]);
      expect(page.items.map(({ item }) => item)).toEqual(films.slice(1, 241));
      expect((await firstValueFrom(store.clear(row, context()))).removed).toBe(249);
      expect((await strictRequest(() => at('c').get(`/v1/users/${row.row}/favorites`))).body.items).toEqual([]);
    } finally {
      connection.close();
    }
  }

  it.each([
    { what: 'upgrade zone after zone', to: () => today, users: ['ann', 'bob'] },
    { what: 'go back zone after zone', to: () => former, users: ['cay', 'dan'] },
  ])('$what without a failed request', { timeout: 600_000 }, async ({ to, users }) => {
    const gateways = ZONES.map(gateway);
    const devices = new RecordedDevices({
      gateways,
      users,
      films: FILMS,
      devices: DEVICES,
      random: new SeededRandom(seed),
      attempts: 2,
    });
    const list = `/v1/users/${users.join('-')}/favorites`;
    const unfinished = await begin(list);
    devices.start();
    await devices.answered(30);
    await replaceAll(to(), ZONES.slice(0, 1));
    await (to() === today ? readSorted(list, 'a', 'b') : readSorted(list, 'b', 'a'));
    await replaceAll(to(), ZONES.slice(1));
    await devices.answered(30);
    await devices.stop();
    await expectNoFailures(devices.givenUp);
    await devices.readAll('afterwards', 'QUORUM');
    expect(checkHistory(devices.operations), `seed ${seed}`).toEqual([]);
    await finish(list, unfinished);
    if (to() !== today) return;
    // What only today's gateways know must not end the way back.
    const change = { set: { 'read-level': 'quorum, one' }, by: 'ann' };
    const made = await adminCall<{ version: number }>(identity.adminTokenFile, running.get('gateway-a')!.record, {
      method: 'POST',
      path: 'settings',
      body: change,
      timeoutMs: 10_000,
    });
    expect(made.version).toBe(1);
  });

  it('declared lists wait for the last store node, and their first use prevents a rollback', { timeout: 600_000 }, async () => {
    const seeds = plan.processes.filter(({ role }) => role === 'store');
    const connection = connectListStore({ seeds, clusterId: identity.clusterId, nodeName: 'test', zone: zoneId('zone-a') });
    const write = {
      table: 'user-sets',
      row: 'ann:hidden',
      item: FILMS[0]!,
      operation: { kind: 'add', value: Uint8Array.of(1) },
    } as const;
    const add = () => firstValueFrom(connection.store.write(write, serviceContext('test', systemClock.monotonicMs() + 10_000)));
    try {
      await replaceAll(today, ['a', 'b']);
      await whenReady(connection, START_TIMEOUT_MS);
      await expect(add()).rejects.toMatchObject({ applied: 'no' });
      await strictRequest(() => at('c').put(`/v1/users/eve/favorites/${FILMS[0]}`).set('Consistency', 'all'));
      await editCatalogBesideFormerGateway(connection.store);
      for (const zone of ['a', 'c']) await writeBatchesBesideFormerNode(zone);
      await replaceAll(today, ['c']);
      await eventually(() => add().then(Boolean, () => false), START_TIMEOUT_MS, 'the table is active');
    } finally {
      connection.close();
    }
    await expect(replaceAll(former, ['a'])).rejects.toThrow('a1');
    expect(fs.readFileSync(path.join(scratch, 'a1', 'log'), 'utf8')).toMatch(/format 4|does not support|does not know/);
  });
});
