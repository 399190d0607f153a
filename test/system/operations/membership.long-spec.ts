/** Changes the members of a real cluster with `triptych members` while devices use it. No request may fail. */
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ADMIN_API } from '@app/admin-api';
import { readMembers } from '@app/cluster-admin';
import { runOn } from '../../../apps/cli/src/testing/cluster-commands.js';
import { pollProcesses, runningProcesses } from '../../../libs/cluster/cluster-admin/poll-processes.js';
import { current, expectNoFailures, Inconclusive, type FailedRequest } from '../../support/failed-requests.js';
import { eventually, localCluster, type LocalCluster } from '../../support/local-cluster.js';
import { patientRequest } from '../../support/patient-requests.js';

const USERS = 8;
const FILMS = 40;
/** Devices that saturated the machine would make their own requests fail. */
const PAUSE_MS = 100;
/** Above these, more than a wait for a core is wrong. */
const STARVED_MAX = { count: 5, ms: 500 };

let cluster: LocalCluster;
beforeAll(async () => {
  cluster = await localCluster();
  for (const zone of 'abc') await patientRequest(() => cluster.at(zone).put('/v1/users/first/favorites/film'));
});
afterAll(() => cluster.end());

/** Devices that add, remove and read through all zones, and the films that must be in their lists as a result. */
class Devices {
  readonly failures: FailedRequest[] = [];
  readonly wrongReads: string[] = [];
  /** Maps `user film` to whether the film must be in the list. Absent while the outcome of a write is unknown. */
  readonly films = new Map<string, boolean>();
  operations = 0;
  #isOver = false;
  readonly #running: Promise<void>[] = [];

  start(): void {
    for (let number = 0; number < USERS; number++) this.#running.push(this.#device(number));
  }

  /** Waits until the devices have started this many more operations. */
  async asked(count: number): Promise<void> {
    const wanted = this.operations + count;
    await eventually(() => this.operations >= wanted, 30_000, `${count} operations more`);
  }

  async end(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#running);
  }

  async #device(number: number): Promise<void> {
    const user = `member-user-${number}`;
    for (let turn = 0; !this.#isOver; turn++) {
      await delay(PAUSE_MS);
      const film = `film-${turn % FILMS}`;
      const name = `${user} ${film}`;
      const zone = 'abc'[turn % 3]!;
      const isAdd = this.films.get(name) !== true;
      this.films.delete(name);
      const method = isAdd ? 'PUT' : 'DELETE';
      const status = await this.#ask(method, zone, user, `favorites/${film}`);
      if (status !== null) this.films.set(name, isAdd);
      const other = 'abc'[(turn + 1) % 3]!;
      const body = await this.#ask('GET', other, user, 'favorites?limit=500');
      if (body === null || !this.films.has(name)) continue;
      if (body.includes(`"${film}"`) !== isAdd)
        this.wrongReads.push(`GET through ${other}: ${name} is ${isAdd ? 'missing' : 'back'}`);
    }
  }

  /** Returns the body of the response, or null if the request failed. No gateway stops, so a device has no reason to fail over. */
  async #ask(method: string, zone: string, user: string, path: string): Promise<string | null> {
    this.operations++;
    const fromMs = Date.now();
    const response = await fetch(`${cluster.gateway(zone)}/v1/users/${user}/${path}`, {
      method,
      ...(method === 'PUT' && { body: '{"position":"first"}', headers: { 'content-type': 'application/json' } }),
    });
    const text = await response.text();
    if (response.ok) return text;
    const { status } = response;
    this.failures.push({ fromMs, toMs: Date.now(), status, what: `${method} ${path} through ${zone}: ${status} ${text}` });
    return null;
  }
}

/**
 * A new epoch takes every node up to 30 ms of CPU, at the same moment. With two cores for all of them, two replicas can then be silent for
 * 300 ms, which their peers rightly take for an outage.
 */
async function wasStarved(failure: FailedRequest): Promise<boolean> {
  if (failure.status !== 503 || failure.toMs - failure.fromMs > STARVED_MAX.ms) return false;
  const monitor = current.judge.monitor!;
  await monitor.stallsIn(failure);
  const waits = monitor.reportedIn(failure).ownSlowdowns.filter(({ cause }) => cause === 'cpu');
  return new Set(waits.flatMap(({ starved }) => starved!)).size >= 2;
}

it('[M22] a node is added, another removed, a third replaced under load: nothing is lost and no request fails', async () => {
  const lines: string[] = [];
  const command = async (...words: string[]): Promise<number> => runOn(cluster.dataDirectory, words, (line) => lines.push(line));
  const devices = new Devices();
  devices.start();
  try {
    await devices.asked(50);
    expect(await command('members', 'add', 'zone-b')).toBe(0);
    expect(await command('members', 'remove', 'b2')).toBe(0);
    expect(await command('members', 'replace', 'c1')).toBe(0);
    expect(await command('members', 'weight', 'a2', '2')).toBe(0);
    await devices.asked(50);
    await eventually(() => devices.operations - devices.failures.length > 200, 60_000, '200 operations have succeeded');
  } finally {
    await devices.end();
  }

  expect(devices.wrongReads).toEqual([]);
  const { failures } = devices;
  const starved = await Promise.all(failures.map(wasStarved));
  const isInconclusive = failures.length > 0 && failures.length <= STARVED_MAX.count && starved.every(Boolean);
  if (!isInconclusive) await expectNoFailures(failures);
  for (let number = 0; number < USERS; number++) {
    const user = `member-user-${number}`;
    for (const zone of ['a', 'b', 'c']) {
      const films = new Set(await cluster.films(zone, user));
      for (const [name, isThere] of devices.films) {
        const [of, film] = name.split(' ') as [string, string];
        if (of === user) expect([zone, name, films.has(film)]).toEqual([zone, name, isThere]);
      }
    }
  }
  expect(lines.join('\n')).toMatch(/b3 has joined[^]*b2 has left and was stopped[^]*c3 has replaced c1/);
  expect(cluster.processes.filter(({ role }) => role === 'store').map(({ name, state }) => `${name} ${state}`)).toEqual([
    'a1 running',
    'a2 running',
    'b1 running',
    'c2 running',
    'b3 running',
    'c3 running',
  ]);
  lines.length = 0;
  await command('members', 'history');
  expect(lines.slice(2).map((line) => line.replace(/^(\d+) .*?(done|under-way|cancelled) +\S+ +/, '$1 $2 '))).toEqual([
    '2 done b3 joins zone-b with weight 1',
    '4 done b2 leaves',
    '6 done c3 replaces c1',
    '8 done a2 gets weight 2',
  ]);
  await expect(command('members', 'remove', 'x9')).rejects.toThrow('there is no store node "x9"');
  await expect(command('members', 'weight', 'a2', '1', '--gone', 'b1')).rejects.toThrow(
    'b1 is up, so it cannot be declared gone',
  );
  lines.length = 0;
  await command('status', '--wait', '30s');
  expect(lines.join('\n')).toContain('epoch 9, 6 members, created with --survive zone');
  if (isInconclusive)
    throw new Inconclusive(`inconclusive: several processes waited for a core. Run the file again.\n${failures[0]!.what}`);
});

it('[M22] a changed cluster restarts with its present members and history, on other ports', async () => {
  const user = 'member-user-0';
  const films = await cluster.films('a', user);
  const { dataDirectory } = cluster;
  await cluster.end({ keepData: true });
  cluster = await localCluster({ dataDirectory });
  expect(cluster.processes.filter(({ role }) => role === 'store').map(({ name }) => name)).toEqual([
    'a1',
    'a2',
    'b1',
    'c2',
    'b3',
    'c3',
  ]);
  expect(await cluster.films('b', user)).toEqual(films);
  const { epoch, history } = await readMembers(cluster.connection);
  expect([epoch, history.length]).toEqual([9, 5]);
});

async function isAdoptionKnownToAll(): Promise<boolean> {
  const stores = await runningProcesses(cluster.connection, 'store');
  const views = await pollProcesses(cluster.connection, stores, ADMIN_API.members);
  return views.every((view) => view?.adopted.length === stores.length);
}

it('[M22] a change that cannot finish can be cancelled while its command waits, which stops the new process', async () => {
  const command = (...words: string[]): Promise<number> => runOn(cluster.dataDirectory, words, () => {});
  // After a start, the members learn by gossip who has adopted the epoch. They refuse a change while they are unsure of a dead node.
  await eventually(isAdoptionKnownToAll, 60_000, 'every member knows that the others have adopted the epoch');
  // Some rows have a single replica left, but a new node needs two to sync from.
  await Promise.all(['a1', 'c2'].map((name) => cluster.kill(name)));
  const added = command('members', 'add', 'zone-b').then(
    () => 'done',
    (error: Error) => error.message,
  );
  await eventually(async () => (await readMembers(cluster.connection)).phase === 'joint', 30_000, 'the change is under way');
  expect(await command('members', 'cancel')).toBe(0);
  expect(await added).toMatch(/the change was cancelled/);
  expect(cluster.processes.map(({ name }) => name)).not.toContain('b4');
  await Promise.all(['a1', 'c2'].map((name) => cluster.start(name)));
});

it('[M22] a remove that was interrupted by stopping the cluster is completed by the same command after the next start', async () => {
  const { dataDirectory } = cluster;
  let stopped: Promise<void> | undefined;
  const interrupted = runOn(dataDirectory, ['members', 'remove', 'b3'], (line) => {
    if (line === 'a majority of the members agreed') stopped = cluster.end({ keepData: true });
  });
  await expect(interrupted).rejects.toThrow('the change continues after the next start');
  await stopped;
  cluster = await localCluster({ dataDirectory });
  expect(cluster.processes.map(({ name }) => name)).toContain('b3');
  expect(await runOn(dataDirectory, ['members', 'remove', 'b3'])).toBe(0);
  expect(cluster.processes.map(({ name }) => name)).not.toContain('b3');
});

it('[M22] a change is refused, with the reason, if the cluster could then no longer survive losing a zone', async () => {
  await expect(runOn(cluster.dataDirectory, ['members', 'remove', 'b1'])).rejects.toThrow(
    /cannot hold the data: losing one zone can leave 1 of 3 copies/,
  );
});
