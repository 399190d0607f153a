/**
 * The former release and today's programs in one cluster: zones are upgraded one after another while devices use all of them, and go
 * back the same way. Each round also hands tokens and cursors of one release to the other. Earlier releases have a recorded
 * cluster instead, which today's programs start.
 */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { StoreNodeState } from '@app/admin-api';
import { type CallContext, KEEP_DATE, type Operation, serviceContext, zoneId } from '@app/contracts';
import { checkHistory } from '@app/history';
import { objectIn, setOf, updateOf } from '@app/list-store/testing';
import { connectListStore, whenReady } from '@app/store-client';
import { SeededRandom, systemClock } from '@app/time';
import { firstValueFrom, lastValueFrom } from 'rxjs';
import supertest from 'supertest';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { adminCall } from '../../libs/cluster/cluster-admin/admin-call.js';
import { environmentOf, type ClusterIdentity } from '../../libs/local-cluster/src/plan/child-environment.js';
import type { ClusterPlan } from '../../libs/local-cluster/src/plan/cluster-plan.js';
import type { PlannedProcess } from '@app/cluster-admin';
import { type Entries, entriesIn } from '../../libs/local-cluster/src/supervisor/entries.js';
import { planOnPorts } from '../../libs/local-cluster/src/plan/plan-on-ports.js';
import { SupervisedProcess } from '../../libs/local-cluster/src/supervisor/supervised-process.js';
import { lacks } from '../support/capability.js';
import { expectNoFailures } from '../support/failed-requests.js';
import { buildRelease, FORMER_RELEASE, whyNoRelease } from '../support/former-release.js';
import { COMMIT } from '../support/commit-under-test.js';
import { eventually } from '../support/local-cluster.js';
import { patientRequest } from '../support/patient-requests.js';
import { RecordedDevices, type DeviceKind } from '../support/load/recorded-devices.js';
import { strictRequest } from '../support/strict-requests.js';
import { copyOfRecord, recorded } from './records.js';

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

const today = path.resolve('dist/apps');
const running = new Map<string, SupervisedProcess>();
let scratch: string;
let identity: ClusterIdentity;
let plan: ClusterPlan;

/** Starts a cluster in the directory, which may contain the data and the secret of an earlier run. */
async function startCluster(directory: string, programs: string): Promise<void> {
  scratch = directory;
  identity = {
    clusterId: 'releases',
    secretFile: path.join(scratch, 'secret'),
    adminTokenFile: path.join(scratch, 'admin.token'),
  };
  for (const file of [identity.secretFile, identity.adminTokenFile])
    if (!fs.existsSync(file)) fs.writeFileSync(file, randomBytes(32).toString('hex'), { mode: 0o600 });
  const layout = { zones: ZONES.length, nodesPerZone: 1 };
  plan = await planOnPorts(layout, { port: 0, dataDirectory: scratch, hasConsole: false }, { survive: 'zone' });
  await Promise.all(ZONES.map((zone) => start(zone, programs)));
}

async function removeCluster(): Promise<void> {
  await Promise.all([...running.values()].map((one) => one.kill()));
  fs.rmSync(scratch, { recursive: true, force: true });
}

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
  await strictRequest(() => at('b').put(`${list}/${FILMS[0]}`).set({ 'Retry-Token': retryToken, 'Session-Token': sessionToken }));
  const session = { 'Session-Token': sessionToken, Consistency: 'session' };
  const rest = await strictRequest(() => at('c').get(list).query({ cursor: nextCursor }).set(session));
  expect(rest.headers['consistency-achieved']).toContain('token-ahead=no');
  const whole = await strictRequest(() => at('a').get(list));
  expect(whole.body.items.map(({ filmId }: { filmId: string }) => filmId).toSorted()).toEqual(FILMS.slice(1));
  expect([...items, ...rest.body.items]).toEqual(whole.body.items);
}

/** Pages backwards, with the cursor of one zone's gateway on another's. */
async function readSorted(list: string, firstZone: string, nextZone: string): Promise<void> {
  const { items } = (await strictRequest(() => at(nextZone).get(list))).body;
  const first = (await strictRequest(() => at(firstZone).get(`${list}?order=desc&limit=2`))).body;
  const rest = (await strictRequest(() => at(nextZone).get(`${list}?order=desc&cursor=${first.nextCursor}`))).body;
  expect([[...first.items, ...rest.items], rest.total]).toEqual([items.toReversed(), items.length]);
}

async function replaceAll(programs: string, zones = ZONES): Promise<void> {
  for (const zone of zones) {
    for (const { name } of processesOf(zone)) expect(await running.get(name)!.stop(15_000), name).toBe('stopped');
    await start(zone, programs);
  }
}

/** Reads a stream up to its first event, and returns that event's lines. */
async function firstEvent(list: string, headers: Record<string, string> = {}): Promise<string> {
  const response = await fetch(`${gateway('a')}${list}/events`, { headers: { accept: 'text/event-stream', ...headers } });
  let text = '';
  for await (const chunk of response.body!.pipeThrough(new TextDecoderStream())) {
    text += chunk;
    const event = text
      .split('\n\n')
      .slice(0, -1)
      .find((lines) => /^event:/m.test(lines));
    if (event !== undefined) return event;
  }
  throw new Error(`the stream ended without an event: ${text}`);
}

it.each(recorded('cluster'))("today's programs start %s, and accept its tokens, cursor and event id", async (record) => {
  const { list, eventId, ...unfinished } = JSON.parse(fs.readFileSync(`${record}/tokens.json`, 'utf8')) as Unfinished & {
    readonly list: string;
    readonly eventId: string;
  };
  onTestFinished(removeCluster);
  await startCluster(copyOfRecord(record), today);
  await finish(list, unfinished);
  await strictRequest(() => at('a').put(`${list}/fargo-1996`).set('Consistency', 'all'));
  // An invalid id would get the whole list.
  expect(await firstEvent(list, { 'last-event-id': eventId })).toMatch(/^event: ?added$[^]*fargo-1996/m);
});

describe.skipIf(lacks('release', whyNoRelease(FORMER_RELEASE)))("the former release and today's programs", () => {
  const seed = COMMIT.seed;
  let former: string;

  beforeAll(async () => {
    const directory = fs.mkdtempSync(path.join(tmpdir(), 'triptych-releases-'));
    former = await buildRelease(FORMER_RELEASE, path.join(directory, 'sources'));
    await startCluster(directory, former);
  });
  afterAll(removeCluster);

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
    await readSorted(list, 'a', 'b');
    await readSorted(list, 'b', 'a');
    await replaceAll(to(), ZONES.slice(1));
    await devices.answered(30);
    await devices.stop();
    await expectNoFailures(devices.givenUp);
    await devices.readAll('afterwards', 'QUORUM');
    expect(checkHistory(devices.operations), `seed ${seed}`).toEqual([]);
    await finish(list, unfinished);
  });

  it("reject an update that keeps its date, without effect, while the store nodes are the former release's", async () => {
    const seeds = plan.processes.filter(({ role }) => role === 'store');
    const connection = connectListStore({ seeds, clusterId: identity.clusterId, nodeName: 'test', zone: zoneId('zone-a') });
    onTestFinished(() => connection.close());
    await whenReady(connection, START_TIMEOUT_MS);
    const row = { table: 'user-maps', row: 'ann:inbox', level: 'QUORUM' } as const;
    const context = () => serviceContext('test', systemClock.monotonicMs() + 10_000);
    const write = (operation: Operation, refreshAtMs: number) =>
      firstValueFrom(connection.store.write({ ...row, item: 'a', operation, refreshAtMs }, context()));
    // The first of each activates its feature.
    for (const operation of [setOf({ count: 0 }), updateOf({ count: 1 })])
      await eventually(() => write(operation, 1_000).then(Boolean, () => false), START_TIMEOUT_MS, 'the item is written');
    await expect(write(updateOf({ count: 2 }), KEEP_DATE)).rejects.toThrow('later release than 0.4.0');
    const [item] = (await firstValueFrom(connection.store.get({ ...row, items: ['a'] }, context()))).items;
    expect(objectIn(item!)).toEqual({ count: 1 });
  });

  it(
    'finish the upgrade and index a list only once every node has it, and the former release then rejects the data',
    { timeout: 600_000 },
    async () => {
      const finishUpgrade = (): Promise<unknown> =>
        adminCall(identity.adminTokenFile, running.get('a1')!.record, {
          method: 'POST',
          path: 'upgrade/finish',
          timeoutMs: 30_000,
        });
      const create = async (zone: string, film: string): Promise<number> =>
        (await at(zone).put(`/v1/users/eve/ratings/${film}`).set('If-None-Match', '*').send({ stars: 4 })).status;
      const seeds = ZONES.map((zone) => processesOf(zone).find(({ role }) => role === 'store')!);
      const connection = connectListStore({ seeds, clusterId: identity.clusterId, nodeName: 'shop', zone: zoneId('zone-a') });
      onTestFinished(() => connection.close());
      const index = connection.store.ownerIndex!;
      const wishes = { table: 'user-sets', list: 'wishes', item: 'dune', limit: 10 };
      const context = (): CallContext => serviceContext('shop', systemClock.monotonicMs() + 10_000, 'read');
      const declare = (): Promise<unknown> => lastValueFrom(index.declare(wishes, context()));
      const query = (): Promise<unknown> => lastValueFrom(index.candidates(wishes, context()));
      await eventually(async () => connection.ready(), START_TIMEOUT_MS, 'the client knows the ring');
      const expectNoIndex = async (): Promise<void> => {
        for (const call of [declare, query])
          await expect(call()).rejects.toMatchObject({ code: 'INDEX_NOT_READY', message: expect.stringContaining('upgraded') });
      };
      await expectNoIndex();
      await replaceAll(today, ['a']);
      await expectNoIndex();
      expect([await create('a', 'heat-1995'), await create('b', 'heat-1995'), await create('a', 'heat-1995')]).toEqual([
        200, 412, 412,
      ]);
      await expect(finishUpgrade()).rejects.toThrow('waiting for b1, c1');
      await replaceAll(today, ['b', 'c']);
      await finishUpgrade();
      await eventually(async () => (await create('b', 'dune-1984')) === 200, START_TIMEOUT_MS, 'the new epoch serves');
      const statuses = await Promise.all(ZONES.map((zone) => create(zone, 'alien-1979')));
      expect(statuses.toSorted((a, b) => a - b)).toEqual([200, 412, 412]);
      await declare();
      await expect.poll(query, { timeout: START_TIMEOUT_MS }).toEqual({ rows: [] });
      await expect(replaceAll(former, ['a'])).rejects.toThrow('a1');
    },
  );
});
