/**
 * When a device disconnects, all work for its request must stop: in the gateway, at the coordinator, and at replicas. To catch that work,
 * the store nodes' replies to gateways are held back, so every read waits until its deadline. Replies between replicas are held back too.
 * A coordinator waits for those only some 120 ms before it considers the replicas silent, and then rejects requests without waiting. The
 * tests therefore heal the cluster and start over until they catch a request waiting. Also tests requests whose deadline passes, and the deadlines passed on between processes.
 */
import { once } from 'node:events';
import path from 'node:path';
import { connect, type Socket } from 'node:net';
import { adminToken, type GatewayState, type StoreNodeState } from '@app/admin-api';
import { PATTERNS } from '@app/contracts';
import type { ListStoreState } from '@app/store-client';
import type { CallInFlight } from '@app/wire';
import { afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { eventually, type LocalCluster } from '../../support/local-cluster.js';
import { untilServed } from '../../support/patient-requests.js';
import { sharedCluster } from '../../support/shared-cluster.js';

/** Marks the requests of this test in every process that works for them. */
const TRACE = '4bf92f3577b34da6a3ce929d0e0e4736';
/** The default of the setting `request-timeout`. */
const DEADLINE_MS = 2_000;
/** Enough to cancel a request and to ask all processes what they have in flight, on a busy machine. */
const SOON_MS = 1_500;
const READ_PATTERNS = [PATTERNS.list, PATTERNS.get, PATTERNS.count];

let cluster: LocalCluster;
const devices: Socket[] = [];
beforeAll(async () => {
  cluster = await sharedCluster();
});
beforeEach(async () => {
  for (const zone of ['a', 'b', 'c'])
    await eventually(async () => (await fetch(`${cluster.gateway(zone)}/health/ready`)).ok, 30_000, `gateway ${zone} is ready`);
  await fetch(`${cluster.gateway('a')}/v1/users/hal/favorites/alien-1979`, { method: 'PUT' });
});
afterEach(async () => {
  hangUp();
  await Promise.all(stores().map(({ name }) => admin(name, 'DELETE', 'faults')));
});

const READS: [string, string][] = [
  ['a page of a list', '/v1/users/hal/favorites'],
  ['a film', '/v1/films/alien-1979'],
  ['a page of films', '/v1/films'],
  ['a count', '/v1/films/alien-1979/favorites-count'],
  ['a bookmark', '/v1/users/hal/bookmarks/alien-1979'],
  ['ratings', '/v1/users/hal/ratings'],
];

describe('a device that disconnects', () => {
  it.each(READS)('leaves no work behind after reading %s', async (_, url) => {
    await hold(READ_PATTERNS, [PATTERNS.peer]);
    const before = await cancels();
    const askedMs = performance.now();
    const device = ask('GET', url);
    await eventually(async () => (await gatewayWork()).length > 0, SOON_MS, 'the request is under way');
    device.destroy();
    const leftMs = performance.now();
    await eventually(
      async () => (await working()).length === 0 && (await gatewayWork()).length === 0,
      SOON_MS,
      'no work is left',
    );
    expect(performance.now() - askedMs, 'before the deadline').toBeLessThan(DEADLINE_MS);
    expect(performance.now() - leftMs).toBeLessThan(SOON_MS);
    expect((await cancels()).gateway, 'cancelled by the gateway').toBeGreaterThan(before.gateway);
    await eventually(
      async () => (await cancels()).heardByStores > before.heardByStores,
      SOON_MS,
      'a store node received the CANCEL',
    );
  });

  it('cancels the requests of its coordinator to replicas', async () => {
    let before = await cancels();
    const asked = await seenAt(
      async () => {
        before = await cancels();
        await holdAndRead();
      },
      () => working('made'),
    );
    expect(asked[0]).toMatchObject({ pattern: PATTERNS.peer, traceId: TRACE });
    hangUp();
    await eventually(async () => (await working()).length === 0, SOON_MS, 'no work is left');
    // The gateway's CANCEL, and the coordinator's to the replica that it asked.
    await eventually(
      async () => (await cancels()).heardByStores >= before.heardByStores + 2,
      SOON_MS,
      'the replica received the CANCEL',
    );
    const after = await cancels();
    expect(after.coordinators, 'cancelled at the coordinator').toBeGreaterThan(before.coordinators);
    expect(after.made, 'cancelled by the coordinator').toBeGreaterThan(before.made);
  });

  it('ends its event stream at the store node that serves it', async () => {
    const device = ask('GET', '/v1/users/hal/favorites/events', 'Accept: text/event-stream\r\n');
    const watching = async () => (await working('served')).filter(({ pattern }) => pattern === PATTERNS.watch);
    await eventually(async () => (await watching()).length > 0, 5_000, 'a node watches');
    const before = await cancels();
    device.destroy();
    await eventually(async () => (await watching()).length === 0, SOON_MS, 'no node watches');
    expect((await cancels()).coordinators, 'cancelled where it was watched').toBeGreaterThan(before.coordinators);
  });

  it('during a write leaves no coordinator waiting, but the write still completes', async () => {
    let film = '';
    let tries = 0;
    await seenAt(
      async () => {
        await holdPeersOf('zone-b');
        ask('PUT', `/v1/users/hal/favorites/${(film = `brazil-${++tries}`)}`);
      },
      async () => {
        const isReplicated = (await cluster.films('b', 'hal', 'one')).includes(film);
        return isReplicated ? (await working('served')).filter(({ pattern }) => pattern === PATTERNS.commit) : [];
      },
    );
    hangUp();
    await eventually(
      async () => (await working('served')).length === 0 && (await gatewayWork()).length === 0,
      SOON_MS,
      'no process waits for the write',
    );
    await heal();
    await eventually(async () => (await cluster.films('a', 'hal')).includes(film), 30_000, 'the write has completed');
    expect(await cluster.films('c', 'hal')).toContain(film);
  });
});

it('a gateway that resumes after a freeze does not run a write that was abandoned meanwhile', async () => {
  const url = '/v1/users/hal/favorites/frozen-2013';
  const device = ask('GET', url);
  await once(device, 'data');
  const before = (await admin<GatewayState>('gateway-a', 'GET', 'state')).requests.abandoned;
  const sent = await cancels();
  await cluster.pause('gateway-a');
  try {
    device.write(`PUT ${url} HTTP/1.1\r\nHost: x\r\n\r\n`);
    device.destroy();
  } finally {
    await cluster.resume('gateway-a');
  }
  await eventually(
    async () => (await admin<GatewayState>('gateway-a', 'GET', 'state')).requests.abandoned > before,
    10_000,
    'the gateway has dropped the write',
  );
  expect((await cancels()).gateway, 'no call was made and cancelled').toBe(sent.gateway);
  const headers = { consistency: 'all', 'if-match': '*' };
  await heal();
  // A stalled replica causes a 503. After a 504, the removal may have been applied, so a repeat would prove nothing.
  const remove = () => fetch(cluster.gateway('a') + url, { method: 'DELETE', headers });
  expect((await untilServed(remove, ({ status }) => status === 503)).status, 'no replica has the film').toBe(412);
});

describe('a request whose deadline passes', () => {
  it('is answered then, and leaves no work behind', async () => {
    await hold(READ_PATTERNS, [PATTERNS.peer]);
    let answer = '';
    const askedMs = performance.now();
    ask('GET', '/v1/users/hal/favorites').on('data', (text: string) => (answer += text));
    await eventually(() => answer !== '', DEADLINE_MS + SOON_MS, 'the answer');
    expect(answer).toMatch(/^HTTP\/1.1 50[34]/);
    expect(performance.now() - askedMs).toBeGreaterThan(DEADLINE_MS / 2);
    await eventually(
      async () => (await working()).length === 0 && (await gatewayWork()).length === 0,
      SOON_MS,
      'no work is left',
    );
  });

  it('passes on the remaining time, which never grows', async () => {
    const most = async (calls: Promise<CallInFlight[]>): Promise<number> =>
      Math.max(...(await calls).map(({ timeLeftMs }) => timeLeftMs!));
    // Checked from the gateway inwards, so each later look can only find less time.
    const [leastMs] = await seenAt(holdAndRead, async () => {
      const [gateway, served, made] = [await most(gatewayWork()), await most(working('served')), await most(working('made'))];
      return made > 0 && made <= served && served <= gateway ? [made] : [];
    });
    expect(leastMs).toBeLessThanOrEqual(DEADLINE_MS);
  });

  it('set by the device is answered without the late parts, and leaves no work behind', async () => {
    await hold(READ_PATTERNS, [PATTERNS.peer]);
    let answer = '';
    await eventually(
      async () => {
        answer = '';
        ask('GET', '/v1/users/hal/home?rows=2&columns=5', 'Deadline-Ms: 150\r\n').on('data', (text: string) => (answer += text));
        await eventually(() => answer !== '', 150 + SOON_MS, 'the answer');
        return answer.startsWith('HTTP/1.1 200');
      },
      10_000,
      'a page',
    );
    expect(answer).toContain('"degraded":[{');
    await eventually(
      async () => (await working()).length === 0 && (await gatewayWork()).length === 0,
      SOON_MS,
      'no work is left',
    );
  });
});

/**
 * Holds back replies of the store nodes: patterns in `everywhere` at all nodes, those in `elsewhere` at nodes outside zone-a. So the
 * coordinators of gateway-a, which are in zone-a, can still send and cancel requests.
 */
async function hold(everywhere: readonly string[], elsewhere: readonly string[]): Promise<void> {
  const patternsAt = (zone: string | null): readonly string[] => (zone === 'zone-a' ? everywhere : [...everywhere, ...elsewhere]);
  await Promise.all(
    stores().flatMap(({ name, zone }) =>
      patternsAt(zone).map((patternPrefix) => admin(name, 'POST', 'faults', { peer: '*', patternPrefix, fault: 'hold' })),
    ),
  );
}

async function holdAndRead(): Promise<void> {
  await hold(READ_PATTERNS, [PATTERNS.peer]);
  ask('GET', '/v1/users/hal/favorites');
}

async function holdPeersOf(zone: string): Promise<void> {
  const rule = { peer: '*', patternPrefix: PATTERNS.peer, fault: 'hold' };
  await Promise.all(storesIn(zone).map(({ name }) => admin(name, 'POST', 'faults', rule)));
}

async function isDownForZoneA(zone: string): Promise<boolean> {
  const states = await Promise.all(storesIn('zone-a').map(({ name }) => admin<StoreNodeState>(name, 'GET', 'state')));
  return states.every(({ peers }) => storesIn(zone).every(({ name }) => peers[name]?.state === 'down'));
}

/** Ends the faults, and waits until the coordinator of the list reaches all replicas again. */
async function heal(): Promise<void> {
  await Promise.all(stores().map(({ name }) => admin(name, 'DELETE', 'faults')));
  const [url, headers] = [`${cluster.gateway('a')}/v1/users/hal/favorites`, { consistency: 'all' }];
  await eventually(async () => (await fetch(url, { headers })).ok, 30_000, 'all replicas respond');
}

/** Starts over and calls `request` until `look` catches calls in flight, and returns them. */
async function seenAt<T>(request: () => Promise<void>, look: () => Promise<T[]>): Promise<T[]> {
  let seen: T[] = [];
  await eventually(
    async () => {
      hangUp();
      await heal();
      // With zone-c down, a coordinator waits for zone-b until that is down too, which takes 1.5 s instead of 120 ms.
      await holdPeersOf('zone-c');
      await eventually(() => isDownForZoneA('zone-c'), 30_000, 'zone-c is down');
      await request();
      const untilMs = performance.now() + SOON_MS;
      while (seen.length === 0 && performance.now() < untilMs) seen = await look();
      return seen.length > 0;
    },
    40_000,
    'a request is caught in flight',
  );
  return seen;
}

function hangUp(): void {
  for (const device of devices.splice(0)) device.destroy();
}

/** Sends a request with the trace of this test through gateway-a. */
function ask(method: string, url: string, headers = ''): Socket {
  const { hostname, port } = new URL(cluster.gateway('a'));
  const device = connect(Number(port), hostname).setEncoding('utf8');
  device.on('error', () => {});
  device.write(
    `${method} ${url} HTTP/1.1\r\nHost: x\r\nTraceparent: 00-${TRACE}-00f067aa0ba902b7-01\r\n${headers}Content-Length: 0\r\n\r\n`,
  );
  devices.push(device);
  return device;
}

const stores = () => cluster.processes.filter(({ role }) => role === 'store');
const storesIn = (zone: string) => stores().filter((store) => store.zone === zone);
const isOurs = ({ traceId }: CallInFlight): boolean => traceId === TRACE;

/** Only the built-in engine reports its calls. */
type BuiltInGatewayState = GatewayState & { readonly store: ListStoreState };

/** Calls of this test in flight at the store nodes: those that they serve, and those that they have made. */
async function working(which?: 'served' | 'made'): Promise<CallInFlight[]> {
  const states = await Promise.all(stores().map(({ name }) => admin<StoreNodeState>(name, 'GET', 'state')));
  return states
    .flatMap(({ wire }) => [...(which === 'made' ? [] : wire.served.oldest), ...(which === 'served' ? [] : wire.made.oldest)])
    .filter(isOurs);
}

async function gatewayWork(): Promise<CallInFlight[]> {
  return (await admin<BuiltInGatewayState>('gateway-a', 'GET', 'state')).store.calls.oldest.filter(isOurs);
}

/** Cancelled calls so far: by gateway-a, served and made by the store nodes; and the CANCEL messages that these received. */
async function cancels(): Promise<{ gateway: number; coordinators: number; made: number; heardByStores: number }> {
  const { store } = await admin<BuiltInGatewayState>('gateway-a', 'GET', 'state');
  const states = await Promise.all(stores().map(({ name }) => admin<StoreNodeState>(name, 'GET', 'state')));
  const sum = (of: (state: StoreNodeState) => number): number => states.reduce((total, state) => total + of(state), 0);
  return {
    gateway: store.calls.counts.cancelled,
    coordinators: sum(({ wire }) => wire.served.counts.cancelled),
    made: sum(({ wire }) => wire.made.counts.cancelled),
    heardByStores: sum(({ wire }) => wire.served.counts.cancelsHeard),
  };
}

async function admin<T>(name: string, method: string, route: string, body?: unknown): Promise<T> {
  const process = cluster.processes.find((candidate) => candidate.name === name);
  if (process === undefined) throw new Error(`there is no ${name}`);
  const response = await fetch(`http://127.0.0.1:${process.adminPort}/admin/${route}`, {
    method,
    headers: {
      authorization: `Bearer ${adminToken(path.join(cluster.dataDirectory, 'admin.token'))}`,
      ...(body !== undefined && { 'content-type': 'application/json' }),
    },
    ...(body !== undefined && { body: JSON.stringify(body) }),
  });
  expect([name, method, route, response.status]).toEqual([name, method, route, 200]);
  return (await response.json()) as T;
}
