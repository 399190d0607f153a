/** A device that subscribes to a list receives each change once and soon, through any gateway and despite failures. */
import path from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { adminToken, type Current, type StoreNodeState } from '@app/admin-api';
import { stopVerdict, surveyCluster } from '@app/cluster-admin';
import { ZoneFaults } from '../../../libs/local-cluster/console-server/zone-faults.js';
import { EventListener } from '../../../apps/gateway/src/testing/event-listener.js';
import { eventually, type LocalCluster } from '../../support/local-cluster.js';
import { untilServed } from '../../support/patient-requests.js';
import { sharedCluster } from '../../support/shared-cluster.js';

const ZONES = ['a', 'b', 'c'] as const;
/** From the reply to the PUT until the event arrives; the event usually arrives first. */
const MEDIAN_MS = 100;
/** From sending the PUT. This allows for a busy machine, and so does the maximum. */
const MEDIAN_FROM_SENDING_MS = 250;
const MAX_DELAY_MS = 1_500;
/** A subscription leaves a silent replica after 1.5 s, and then needs another one. */
const FAILOVER_MS = 3_000;
const BEAT_MS = 15_000;

let cluster: LocalCluster;
let patient: EventListener;
let patientSinceMs: number;
const listeners: EventListener[] = [];

beforeAll(async () => {
  cluster = await sharedCluster();
  patient = new EventListener(`${cluster.gateway('b')}/v1/users/patient/favorites/events`);
  patientSinceMs = performance.now();
});
// A fault must not begin before every gateway and store node has recovered from the previous one.
beforeEach(async () => {
  await sharedCluster();
});
afterEach(() => {
  for (const listener of listeners.splice(0)) listener.disconnect();
});
afterAll(() => patient?.disconnect());

function listen(user: string, zone: string, lastId?: string): EventListener {
  const listener = new EventListener(`${cluster.gateway(zone)}/v1/users/${user}/favorites/events`, { lastId });
  listeners.push(listener);
  return listener;
}

const ready = (zone: string) =>
  eventually(
    async () => (await fetch(`${cluster.gateway(zone)}/health/ready`)).status === 200,
    20_000,
    `the gateway of zone-${zone} is ready`,
  );
const began = (all: readonly EventListener[], withinMs = 5_000) =>
  eventually(() => all.every(({ events }) => events.length > 0), withinMs, 'the list');

async function write(
  method: 'PUT' | 'DELETE' | 'PATCH',
  zone: string,
  user: string,
  film: string,
  body?: unknown,
): Promise<void> {
  const response = await fetch(`${cluster.gateway(zone)}/v1/users/${user}/favorites/${film}`, {
    method,
    ...(body !== undefined && { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) }),
  });
  await response.text();
  expect([method, zone, film, response.ok]).toEqual([method, zone, film, true]);
}

const stores = () => cluster.processes.filter(({ role }) => role === 'store');

async function stateAt(adminPort: number): Promise<Current<StoreNodeState>['store']> {
  const token = adminToken(path.join(cluster.dataDirectory, 'admin.token'));
  const response = await fetch(`http://127.0.0.1:${adminPort}/admin/state`, { headers: { authorization: `Bearer ${token}` } });
  return ((await response.json()) as Current<StoreNodeState>).store;
}

/** Starts a store node, and waits until it votes again, which its peers must allow, and until all of them have noticed that it is back. */
async function startAgain(node: string): Promise<void> {
  await cluster.start(node);
  const { adminPort } = stores().find(({ name }) => name === node)!;
  await eventually(async () => (await stateAt(adminPort!)).witness.standing !== 'unknown', 10_000, `${node} votes`);
  const areAllServing = async (): Promise<boolean> =>
    stopVerdict(await surveyCluster(cluster.connection), []).findings.every(({ process }) => process.startsWith('gateway'));
  await eventually(areAllServing, 10_000, `all reach ${node}`);
}

/** The number of subscriptions that each store node serves. */
async function watchesByStore(): Promise<Map<string, number>> {
  const running = stores().filter(({ state }) => state === 'running');
  return new Map(
    await Promise.all(running.map(async ({ name, adminPort }) => [name, (await stateAt(adminPort!)).watches.watches] as const)),
  );
}

/** Subscribes to a list, and finds out which store node serves the subscription. */
async function feederOf(user: string, zone: string): Promise<{ listener: EventListener; feeder: string }> {
  // Other subscriptions may end or move meanwhile, as after the previous test's fault, so repeat until exactly one count changes.
  for (let attempt = 1; ; attempt++) {
    const before = await watchesByStore();
    const listener = listen(user, zone);
    await began([listener]);
    const changed = [...(await watchesByStore())].filter(([name, count]) => count !== before.get(name));
    const [feeder, count] = changed[0] ?? [];
    if (changed.length === 1 && count === before.get(feeder!)! + 1) return { listener, feeder: feeder! };
    expect(attempt, 'attempts to find the replica that serves a subscription').toBeLessThan(20);
    listener.disconnect();
  }
}

function quantiles(delays: number[]): { median: number; most: number; text: string } {
  delays.sort((a, b) => a - b);
  const [median, p99, most] = [delays[delays.length >> 1]!, delays[Math.floor(delays.length * 0.99)]!, delays.at(-1)!];
  return { median, most, text: `median ${median.toFixed(1)} ms, p99 ${p99.toFixed(1)}, most ${most.toFixed(1)}` };
}

const added = (listener: EventListener): string[] => listener.received.filter((event) => event.startsWith('added '));

describe('the events of a list', () => {
  it('reach subscribers in every zone, with a median of at most 100 ms', async () => {
    const subscribers = ZONES.map((zone) => listen('alma', zone));
    await began(subscribers);
    const [fromSending, fromAnswer]: [number[], number[]] = [[], []];
    for (const zone of ZONES) {
      for (let at = 0; at < 30; at++) {
        const film = `film-${zone}-${at}`;
        const sentMs = performance.now();
        await write('PUT', zone, 'alma', film);
        const answeredMs = performance.now();
        await eventually(() => subscribers.every(({ list }) => list.has(film)), 5_000, `${film} everywhere`);
        for (const { events } of subscribers) {
          const { atMs } = events.find(({ data }) => data.filmId === film)!;
          fromSending.push(atMs - sentMs);
          fromAnswer.push(Math.max(0, atMs - answeredMs));
        }
      }
    }
    const [sent, answered] = [quantiles(fromSending), quantiles(fromAnswer)];
    console.log(`${fromSending.length} events: from PUT ${sent.text}; from its answer ${answered.text}`);
    for (const listener of subscribers)
      expect(added(listener)).toEqual(ZONES.flatMap((zone) => Array.from({ length: 30 }, (_, at) => `added film-${zone}-${at}`)));
    expect(answered.median).toBeLessThanOrEqual(MEDIAN_MS);
    expect(sent.median).toBeLessThanOrEqual(MEDIAN_FROM_SENDING_MS);
    expect(sent.most).toBeLessThanOrEqual(MAX_DELAY_MS);
  });

  it('include moves and removals, so a subscriber has the list in its order', async () => {
    const subscribers = ZONES.map((zone) => listen('boris', zone));
    await began(subscribers);
    // A replica that lags behind combines changes, so each change waits for the events of the previous one.
    const change = async (...request: Parameters<typeof write>): Promise<void> => {
      const before = subscribers[0]!.events.length;
      await write(...request);
      await eventually(() => subscribers.every(({ events }) => events.length > before), 5_000, `the event of ${request[3]}`);
    };
    for (const film of ['x', 'y', 'z']) await change('PUT', 'a', 'boris', film);
    await change('PATCH', 'b', 'boris', 'z', { position: { before: 'y' } });
    await change('DELETE', 'c', 'boris', 'x');
    for (const listener of subscribers) {
      expect(listener.received).toEqual(['list', 'added x', 'added y', 'added z', 'moved z', 'removed x']);
      expect(listener.films).toEqual(await cluster.films('a', 'boris'));
    }
  });

  it('continue at another gateway with the missed changes, or with the whole list if there are too many', async () => {
    const first = listen('cleo', 'a');
    await began([first]);
    await write('PUT', 'b', 'cleo', 'one');
    await eventually(() => first.events.length === 2, 5_000, 'the first film');
    first.disconnect();
    await write('PUT', 'c', 'cleo', 'two');
    await write('DELETE', 'a', 'cleo', 'one');
    const second = listen('cleo', 'c', first.lastId);
    await eventually(() => second.events.length >= 2, 5_000, 'what was missed');
    expect(second.received.toSorted()).toEqual(['added two', 'removed one']);
    second.disconnect();
    for (let at = 0; at < 80; at++) await write('PUT', ZONES[at % 3]!, 'cleo', `many-${at}`);
    // The stream sends the whole list once the missed changes outnumber the films in the list.
    for (let at = 0; at < 20; at++) await write('DELETE', ZONES[at % 3]!, 'cleo', `many-${at}`);
    // The stream starts from one replica, which must have all the changes. This read repairs a replica that lags behind.
    const films = await cluster.films('a', 'cleo', 'all');
    const third = listen('cleo', 'b', second.lastId);
    await began([third]);
    expect(third.events[0]!.event).toBe('list');
    expect(third.films).toEqual(films);
  });

  it.each(['killed', 'paused', 'stopped'] as const)(
    'are neither lost nor repeated when the replica that sends them is %s',
    async (how) => {
      const user = `dan-${how}`;
      const { listener, feeder } = await feederOf(user, 'a');
      const other = listen(user, 'b');
      await began([other]);
      let at = 0;
      const put = () => write('PUT', ['b', 'c'][at % 2]!, user, `film-${at++}`);
      for (let turn = 0; turn < 10; turn++) await put();
      if (how === 'killed') await cluster.kill(feeder);
      else if (how === 'paused') await cluster.pause(feeder);
      else await cluster.stop(feeder);
      const failedMs = performance.now();
      for (let turn = 0; turn < 20; turn++) await put();
      await eventually(() => listener.list.size === at, 10_000, 'all films after the failure');
      const awayMs = performance.now() - failedMs; // includes the time for these writes
      for (let turn = 0; turn < 5; turn++) await put();
      await eventually(() => listener.list.size === at && other.list.size === at, 10_000, 'all films');
      console.log(`${feeder} ${how}: the subscriber had caught up after ${(awayMs / 1000).toFixed(2)} s`);
      for (const each of [listener, other]) {
        expect(each.received.filter((event) => event !== 'list').toSorted()).toEqual(
          Array.from({ length: at }, (_, film) => `added film-${film}`).toSorted(),
        );
        expect(each.ending).toBeNull();
      }
      if (how !== 'stopped') expect(awayMs).toBeLessThan(FAILOVER_MS + 20 * 200);
      if (how === 'paused') await cluster.resume(feeder);
      else await startAgain(feeder);
    },
  );

  it('continue through another zone when a whole zone dies with its gateway', async () => {
    const user = 'eve';
    const first = listen(user, 'a');
    await began([first]);
    for (let at = 0; at < 10; at++) await write('PUT', ZONES[at % 3]!, user, `film-${at}`);
    await eventually(() => first.list.size === 10, 5_000, 'ten films');
    await cluster.kill('zone-a');
    await eventually(() => first.ending !== null, 5_000, 'the end of the stream');
    for (let at = 10; at < 20; at++) await write('PUT', ['b', 'c'][at % 2]!, user, `film-${at}`);
    const second = listen(user, 'b', first.lastId);
    for (let at = 20; at < 30; at++) await write('PUT', ['b', 'c'][at % 2]!, user, `film-${at}`);
    await eventually(() => second.list.size === 20, 10_000, 'the films that were missed');
    const all = [...added(first), ...added(second)];
    expect(all.toSorted()).toEqual(Array.from({ length: 30 }, (_, at) => `added film-${at}`).toSorted());
    await cluster.start('zone-a');
    await ready('a');
    const robin = new EventListener(`${cluster.roundRobin}/v1/users/${user}/favorites/events`, { lastId: second.lastId });
    listeners.push(robin);
    const third = listen(user, 'a', second.lastId);
    expect((await untilServed(() => cluster.at('a').put(`/v1/users/${user}/favorites/film-30`))).status).toBe(200);
    await eventually(() => third.list.has('film-30'), 15_000, 'the zone that is back');
    expect(third.received).toEqual(['added film-30']);
    await eventually(() => robin.list.has('film-30'), 5_000, 'the film by way of the round robin');
  });

  it('end in a zone that is cut off, and continue through another', async () => {
    const user = 'fay';
    const first = listen(user, 'c');
    await began([first]);
    const wire = new ZoneFaults(cluster.connection, cluster);
    await wire.inject('zone-c', 'cut');
    const cutMs = performance.now();
    await eventually(() => first.ending !== null, 15_000, 'the end of the stream');
    console.log(`the stream in a zone that was cut off ended after ${((performance.now() - cutMs) / 1000).toFixed(2)} s`);
    const late = listen(user, 'c', first.lastId);
    await eventually(() => late.ending !== null, 1_000, 'the refusal');
    const refusal = 'unavailable STORE_QUORUM_UNAVAILABLE';
    expect([first.received, late.received]).toEqual([['list', refusal], [refusal]]);
    await write('PUT', 'a', user, 'film');
    const second = listen(user, 'b', late.lastId);
    await eventually(() => second.list.has('film'), 5_000, 'the film');
    expect(second.received).toEqual(['added film']);
    await wire.heal('zone-c');
    await ready('c');
  });

  it('include a heartbeat every 15 seconds, and leave nothing at the store nodes once the devices have gone', async () => {
    const crowd = Array.from({ length: 120 }, (_, at) => listen(`crowd-${at % 10}`, ZONES[at % 3]!));
    await began(crowd, 20_000);
    const watches = async (): Promise<number> => [...(await watchesByStore()).values()].reduce((sum, count) => sum + count, 0);
    await expect.poll(watches, { timeout: 10_000 }).toBeGreaterThanOrEqual(120);
    for (const listener of crowd) listener.disconnect();
    await eventually(() => performance.now() - patientSinceMs > BEAT_MS + 500, 20_000, 'a beat');
    expect(patient.comments).toBeGreaterThanOrEqual(1);
    expect(patient.ending).toBeNull();
    patient.disconnect();
    await eventually(async () => (await watches()) === 0, 10_000, 'no watch at any node');
  });
});
