/**
 * One operation, many attempts (docs/internals/row-model.md), with real processes. A coordinator fails after writing an operation to its own disk,
 * before the other replicas receive it. The device retries the same operation elsewhere and makes further changes. When the coordinator
 * returns with the old write, it must undo none of them.
 *
 * The test prepares the operation at a1 as a gateway would, and then holds back what a1 sends to other replicas, so that the COMMIT is
 * durable only at a1. (Cutting off a1 with its gateway would not work: a1 would notice the silence, and refuse to prepare.) The COMMIT
 * uses level ONE, because at QUORUM a1 would withhold its own copy until another zone has the write.
 */
import path from 'node:path';
import { adminToken, clusterSecrets, type Current, type StoreNodeState } from '@app/admin-api';
import { PATTERNS, type CallContext, type GetReply, type NodeId, type Operation, type PrepareReply } from '@app/contracts';
import { sealRetryToken } from '@app/list-store';
import { decodeClientReply, encodeClientRequest, processIdentity } from '@app/store';
import { systemClock, systemRandom } from '@app/time';
import { tcpNetwork, WireClient } from '@app/wire';
import { lastValueFrom, map } from 'rxjs';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { eventually, type LocalCluster } from '../../support/local-cluster.js';
import { patientFetch } from '../../support/patient-requests.js';
import { sharedCluster } from '../../support/shared-cluster.js';

const COORDINATOR = 'a1';
const FILM = 'alien-1979';
const HOLD_SENDS = { peer: '*', patternPrefix: PATTERNS.peer, fault: 'hold' };
const ADD: Operation = { kind: 'add', value: Buffer.from('\u0001{"zone":"zone-a","device":null}') };
const LEVELS = ['quorum', 'all', 'one'];
/** If a pause lasts so long that connections close, the held messages are lost. Then the test tries again with another user. */
const TRIES = 6;

let cluster: LocalCluster;
let users: AsyncGenerator<User>;
let probe: User;
const clients = new Map<string, WireClient>();
beforeAll(async () => {
  cluster = await sharedCluster();
  users = usersOf(COORDINATOR);
  probe = await nextUser();
});
beforeEach(async () => {
  // Wait until circuits and connections have recovered from the last test: a1 coordinates for its zone, and reaches all replicas.
  const isWell = async () => {
    const { status, servedBy } = await ask('a', 'PUT', probe.name, null, 'all');
    return status === 200 && servedBy.endsWith(`node=${COORDINATOR}`);
  };
  await eventually(isWell, 30_000, 'a1 coordinates again');
});
afterEach(async () => {
  for (const { name, state } of stores()) {
    if (state === 'paused') await cluster.resume(name);
    if (state === 'exited') await cluster.start(name);
    await admin(name, 'DELETE', 'faults');
  }
});
afterAll(() => {
  for (const client of clients.values()) client.close();
});

describe('a coordinator killed after its own durable write, before the others receive it,', () => {
  it('does not bring back a film that was removed after the add was retried elsewhere', async () => {
    const [user, other] = [await nextUser(), await nextUser()];
    const [token] = await heldBack(ADD, user, other);
    await cluster.kill(COORDINATOR);
    for (const zone of ['b', 'c']) expect(await cluster.films(zone, user.name)).toEqual([]);

    // One device retries through another zone with its token. The other one adds the film again without it.
    expect((await ask('b', 'PUT', user.name, token)).status).toBe(200);
    expect((await ask('b', 'PUT', other.name)).status).toBe(200);
    for (const zone of ['b', 'c']) expect(await cluster.films(zone, user.name)).toEqual([FILM]);
    for (const { name } of [user, other]) expect((await ask('c', 'DELETE', name)).status).toBe(204);
    for (const zone of ['b', 'c']) expect(await cluster.films(zone, user.name)).toEqual([]);

    await cluster.start(COORDINATOR);
    await liftAll();
    // It comes back with its durable writes, and reads, hints and anti-entropy spread them.
    await everywhere(user, []);
    expect(await held(COORDINATOR, user.name)).toBe(false);

    // Without the token it was a second operation. The first was never removed, so the film appears, once.
    await eventually(
      async () => (await cluster.films('a', other.name)).includes(FILM),
      60_000,
      'the add that was not retried appears',
    );
    await everywhere(other, [FILM]);
    expect((await ask('a', 'DELETE', other.name)).status).toBe(204);
    await everywhere(other, []);
  });
});

describe('a coordinator paused after its own durable write, before the others receive it,', () => {
  it('does not bring back a film that was removed in the meantime, although its messages finally arrive', async () => {
    await untilDelivered(async (user) => {
      const [token] = await heldBack(ADD, user);
      await cluster.pause(COORDINATOR);
      expect((await ask('b', 'PUT', user.name, token)).status).toBe(200);
      expect((await ask('c', 'DELETE', user.name)).status).toBe(204);
      await cluster.resume(COORDINATOR);
      return [];
    });
  });

  it('does not remove a film that was added again after the DELETE was retried elsewhere', async () => {
    await untilDelivered(async (user) => {
      expect((await ask('c', 'PUT', user.name, null, 'all')).status).toBe(200);
      const [token] = await heldBack({ kind: 'remove' }, user);
      await cluster.pause(COORDINATOR);
      expect((await ask('b', 'DELETE', user.name, token)).status).toBe(204);
      expect(await cluster.films('c', user.name)).toEqual([]);
      expect((await ask('c', 'PUT', user.name)).status).toBe(200);
      await cluster.resume(COORDINATOR);
      return [FILM];
    });
  });
});

/** A user whose row is on a1, and the other two replicas. */
interface User {
  readonly name: string;
  readonly others: readonly string[];
}

async function* usersOf(node: string): AsyncGenerator<User> {
  for (let i = 0; ; i++) {
    const name = `late-${i}`;
    const read = { table: 'favorites', row: name, items: [FILM], level: 'ALL' };
    const readReplicas = () =>
      call<GetReply>(node, PATTERNS.get, read).then(
        ({ achieved }) => achieved.replicas as readonly NodeId[] as readonly string[],
        (error: { code?: string }) => {
          if (error.code === 'STORE_NOT_REPLICA') return null;
          throw error;
        },
      );
    // After a fault, the node may not have reconnected to all replicas of this row yet.
    const replicas = await vi.waitFor(readReplicas, 30_000);
    if (replicas !== null) yield { name, others: replicas.filter((replica) => replica !== node) };
  }
}

const nextUser = async (): Promise<User> => (await users.next()).value as User;

/**
 * Repeats `act` until the late messages of a1 have arrived. After every attempt the user's last change must stand, in every zone and at
 * every level.
 * @param act must leave a1 running with its messages held back. Returns the films that the user should have.
 */
async function untilDelivered(act: (user: User) => Promise<string[]>): Promise<void> {
  for (let turn = 1; ; turn++) {
    const user = await nextUser();
    expect(user.others).toHaveLength(2);
    const films = await act(user);
    const before = await Promise.all(user.others.map(appliesHeard));
    await liftAll();
    const arrived = async () => (await Promise.all(user.others.map(appliesHeard))).every((count, i) => count > before[i]!);
    const isDelivered = await eventually(arrived, 3_000, 'the late sends arrive').then(
      () => true,
      () => false,
    );
    await everywhere(user, films);
    expect(await held(COORDINATOR, user.name)).toBe(films.length > 0);
    if (isDelivered) return;
    expect(turn, 'in no try did the late sends arrive').toBeLessThan(TRIES);
  }
}

/** Expects these films in every zone at every level. It reads at QUORUM first, so that this read has to repair any difference. */
async function everywhere({ name }: User, films: string[]): Promise<void> {
  for (const level of LEVELS) {
    for (const zone of ['a', 'b', 'c']) {
      // A gateway that was cut off may not have reconnected yet.
      await eventually(
        () => ask(zone, 'GET', name, null, level).then(({ status }) => status === 200),
        20_000,
        `zone-${zone} serves at ${level}`,
      );
      expect([level, zone, await cluster.films(zone, name, level)]).toEqual([level, zone, films]);
    }
  }
}

/** Performs the operation for these users so that it is durable only at a1. Ignores the replies. @returns the retry tokens */
async function heldBack(operation: Operation, ...of: User[]): Promise<(string | null)[]> {
  const secrets = clusterSecrets(path.join(cluster.dataDirectory, 'cluster.secret'));
  const writes = await Promise.all(
    of.map(async ({ name }) => {
      const row = { table: 'favorites', row: name };
      const { delta, item: result } = await call<PrepareReply>(COORDINATOR, PATTERNS.prepare, {
        ...row,
        item: FILM,
        operation,
        level: 'QUORUM',
      });
      if (delta === null) throw new Error('there is something to write');
      return { ...row, item: FILM, operation, delta, result };
    }),
  );
  await admin(COORDINATOR, 'POST', 'faults', HOLD_SENDS);
  const before = await sends();
  for (const { table, row, delta } of writes)
    void call(COORDINATOR, PATTERNS.commit, { table, row, delta, level: 'ONE' }).catch(() => {});
  // A node only shows what is on its disk.
  const isDurable = async () =>
    (await Promise.all(of.map(({ name }) => held(COORDINATOR, name)))).every((isThere) => isThere === (operation.kind === 'add'));
  await eventually(isDurable, 10_000, 'all is durable at a1');
  expect(await sends()).toBeGreaterThanOrEqual(before + 2 * of.length);
  return writes.map((pending) => sealRetryToken(pending, 'anonymous', secrets));
}

const liftAll = () => Promise.all(stores().map(({ name }) => admin(name, 'DELETE', 'faults')));

const stores = () => cluster.processes.filter(({ role }) => role === 'store');

function processOf(name: string): LocalCluster['processes'][number] {
  const found = cluster.processes.find((candidate) => candidate.name === name);
  if (found === undefined) throw new Error(`there is no ${name}`);
  return found;
}

async function admin(name: string, method: string, route: string, body?: unknown): Promise<any> {
  const token = adminToken(path.join(cluster.dataDirectory, 'admin.token'));
  const response = await fetch(`http://127.0.0.1:${processOf(name).adminPort}/admin/${route}`, {
    method,
    headers: { authorization: `Bearer ${token}`, ...(body !== undefined && { 'content-type': 'application/json' }) },
    ...(body !== undefined && { body: JSON.stringify(body) }),
  });
  expect([name, method, route, response.status]).toEqual([name, method, route, 200]);
  return response.json();
}

/** How many operations a1 has sent to other replicas, including those held back. */
const stateOf = (name: string): Promise<Current<StoreNodeState>> => admin(name, 'GET', 'state');
const sends = async (): Promise<number> => (await stateOf(COORDINATOR)).store.asked.apply;

/** How many operations from a1 a node has received. */
const appliesHeard = async (name: string): Promise<number> => (await stateOf(name)).wire.heard[COORDINATOR]?.apply ?? 0;

/** Whether a node itself has the film. Asks it directly, not through a gateway. */
async function held(name: string, user: string): Promise<boolean> {
  const reply = await call<GetReply>(name, PATTERNS.get, { table: 'favorites', row: user, items: [FILM], level: 'ONE' });
  expect(reply.achieved.replicas).toEqual([name]);
  return reply.items[0] !== null;
}

interface Answer {
  readonly status: number;
  readonly body: any;
  readonly token: string | null;
  readonly servedBy: string;
}

/** A device's request for its list or one film. @param zone of the gateway: a, b or c */
async function ask(zone: string, method: string, user: string, token: string | null = null, level = 'quorum'): Promise<Answer> {
  const list = `${cluster.gateway(zone)}/v1/users/${user}/favorites`;
  const headers = { consistency: level, ...(token !== null && { 'retry-token': token }) };
  const response = await patientFetch(method === 'GET' ? list : `${list}/${FILM}`, { method, headers });
  const text = await response.text();
  return {
    status: response.status,
    body: text === '' ? null : JSON.parse(text),
    token: response.headers.get('retry-token'),
    servedBy: response.headers.get('served-by') ?? '',
  };
}

/** Calls a store node over the wire, as a gateway does. */
async function call<Reply>(name: string, pattern: string, payload: unknown): Promise<Reply> {
  let client = clients.get(name);
  if (client === undefined) {
    const { host, port } = processOf(name);
    const identity = processIdentity({ clusterId: cluster.clusterId, name: 'late-attempt-test', role: 'test' });
    client = new WireClient({
      address: { host, port },
      peer: name,
      identity,
      network: tcpNetwork(),
      clock: systemClock,
      random: systemRandom,
    });
    clients.set(name, client);
  }
  const connected = client;
  connected.connect();
  await eventually(() => connected.isConnected, 10_000, `${name} is reached`);
  const context: CallContext = {
    deadlineMs: systemClock.monotonicMs() + 5_000,
    traceId: 'late-attempt',
    priority: 'write',
    principal: { kind: 'service', name: 'test' },
  };
  const reply$ = connected.call(pattern, encodeClientRequest(pattern, payload), context);
  return lastValueFrom(reply$.pipe(map((reply) => decodeClientReply(pattern, reply) as Reply)));
}
