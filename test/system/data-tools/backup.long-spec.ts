/** Backs up a local cluster while devices write, undoes a bad deployment, and restores the cluster after the loss of all data. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, expect, it } from 'vitest';
import type { ScheduleReport } from '@app/admin-api';
import { adminCall } from '../../../libs/cluster/cluster-admin/admin-call.js';
import { triptych } from '../../../apps/cli/src/testing/triptych.js';
import { eventually, localCluster, type LocalCluster } from '../../support/local-cluster.js';
import { patientRequest } from '../../support/patient-requests.js';
import { strictRequest } from '../../support/strict-requests.js';

/** Writers that saturated the machine would starve the backup, and make their own requests fail. */
const PAUSE_MS = 20;

const scratch = mkdtempSync(path.join(tmpdir(), 'triptych-backup-'));
const backup = path.join(scratch, 'backup');
let cluster: LocalCluster | null = null;
afterAll(async () => {
  await cluster?.end();
  rmSync(scratch, { recursive: true, force: true });
});

/** Adds one film after another for a user, and notes when each was sent and acknowledged. No add may fail. */
class Writer {
  readonly films: { readonly film: string; readonly sentMs: number; acknowledgedMs: number }[] = [];
  token = '';
  #isOver = false;
  readonly #running: Promise<void>;

  constructor(private readonly user: string) {
    this.#running = this.#write();
    // The other methods report a failure.
    this.#running.catch(() => {});
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await this.#running;
  }

  /** Waits until it has written for so long from now on. */
  async writtenFor(durationMs: number): Promise<void> {
    const untilMs = performance.now() + durationMs;
    await this.#until(() => (this.films.at(-1)?.acknowledgedMs ?? 0) >= untilMs, 'a later film is acknowledged');
  }

  /** Waits until more than ten films that were sent after `sinceMs` are acknowledged. */
  async writtenSince(sinceMs: number): Promise<void> {
    await this.#until(() => (this.films.at(-11)?.sentMs ?? 0) > sinceMs, 'more than ten films are acknowledged');
  }

  #until(holds: () => boolean, what: string): Promise<void> {
    return Promise.race([this.#running, eventually(holds, 60_000, what)]);
  }

  async #write(): Promise<void> {
    for (let i = 0; !this.#isOver; i++) {
      const film = `film-${String(i).padStart(4, '0')}`;
      const sentMs = performance.now();
      const { headers } = await strictRequest(() => cluster!.at('abc'[i % 3]!).put(`/v1/users/${this.user}/favorites/${film}`));
      this.token = headers['session-token'] as string;
      this.films.push({ film, sentMs, acknowledgedMs: performance.now() });
      await delay(PAUSE_MS);
    }
  }
}

/** Runs a command that must succeed, and returns its standard output. */
async function run(...args: string[]): Promise<string[]> {
  const result = await triptych(args, { TRIPTYCH_DATA: cluster!.dataDirectory });
  expect(result.code, JSON.stringify(result)).toBe(0);
  return result.lines;
}

const backUp = (): Promise<string[]> => run('backup', '--to', backup);

const savedErasures = (): string => path.join(scratch, 'erasures.json');

async function expectErased(): Promise<void> {
  const { body } = await patientRequest(() => cluster!.at('a').get('/v1/users/cy/export'));
  expect(body).toMatchObject({ erasedAt: expect.any(String), favorites: [] });
}

/** A bad deployment removes the first films of a list, while the user adds another one. */
async function undoRemovals(user: string): Promise<void> {
  const before = await cluster!.films('a', user);
  const fromMs = Date.now();
  // Times are exact to a second.
  await eventually(() => Date.now() > fromMs + 1_000, 5_000, 'a second');
  for (const film of before.slice(0, 10)) await cluster!.at('b').delete(`/v1/users/${user}/favorites/${film}`).expect(204);
  const toTime = new Date().toISOString();
  await cluster!.at('c').put(`/v1/users/${user}/favorites/added-since`).expect(200);
  await backUp();
  const command = ['restore', '--from', backup, '--undo-removals', new Date(fromMs).toISOString(), toTime];
  expect((await run(...command, '--dry-run')).at(-1)).toBe('10 items would be put back, in 1 list');
  expect((await run(...command)).at(-1)).toBe('10 items put back, in 1 list');
  expect(await cluster!.films('a', user)).toEqual([...before, 'added-since']);
}

async function restoredDirectory(): Promise<LocalCluster> {
  const dataDirectory = path.join(scratch, 'restored');
  await run('restore', '--from', backup, '--data', dataDirectory, '--nodes-per-zone', '1', '--erasures', savedErasures());
  return localCluster({ dataDirectory, nodesPerZone: 1 });
}

/** The cluster takes encrypted backups by itself, and another node takes over when the first one is lost. */
async function followSchedule(films: number): Promise<void> {
  const [to, key] = [path.join(scratch, 'scheduled'), path.join(scratch, 'scheduled.key')];
  const completedOn = (node: string): Promise<void> =>
    eventually(
      async () => {
        const { lines } = await triptych(['backup', 'schedule', '--json', '--data', cluster!.dataDirectory]);
        expect(lines.join()).not.toContain(readFileSync(key, 'utf8').trim());
        const { lastRun } = JSON.parse(lines.join('\n')) as ScheduleReport;
        return lastRun?.node === node && lastRun.failure === null;
      },
      300_000,
      `${node} completes a backup`,
    );
  await run('backup', 'schedule', '--to', to, '--every', '5s', '--keep', 'forever', '--key-file', key);
  await completedOn('a1');
  await run('process', 'kill', 'a1');
  await completedOn('b1');
  expect(await run('backup', 'schedule', '--off')).toEqual(['The cluster has no backup schedule.']);
  expect(await run('export', 'favorites', '--from', to, '--key-file', key)).toHaveLength(films);
}

it(
  'a backup fails no add, and after the loss of all data, lists are as they were at the last backup or at any second before, in a cluster with fewer nodes',
  // A backup runs at the lowest priority, so it can take minutes on a busy machine.
  { timeout: 900_000 },
  async () => {
    cluster = await localCluster();
    for (const zone of 'abc') await patientRequest(() => cluster!.at(zone).put('/v1/users/cy/favorites/erased-later'));
    const writers = ['ann', 'bob'].map((user) => new Writer(user));
    const [ann] = writers as [Writer];
    await ann.writtenFor(500);
    for (const writer of writers) await writer.writtenSince(0);
    await backUp();
    await ann.writtenFor(2_500);
    const then = { wallMs: Date.now(), monotonicMs: performance.now() };
    await ann.writtenFor(2_500);
    for (const writer of writers) await writer.writtenSince(then.monotonicMs + 1_000);
    for (const writer of writers) await writer.stop();
    await cluster.at('a').delete('/v1/users/bob/favorites/film-0000').expect(204);
    await undoRemovals('bob');
    await backUp();
    const lists = await Promise.all(['ann', 'bob'].map((user) => cluster!.films('a', user)));
    // No backup has this erasure, so the restores below depend on the saved record.
    await cluster.at('b').post('/v1/users/cy/erase').expect(200);
    await run('users', 'erasures', '--save', savedErasures());
    await cluster.end();

    cluster = await restoredDirectory();
    await expectErased();
    expect(await Promise.all(['ann', 'bob'].map((user) => cluster!.films('b', user)))).toEqual(lists);
    // Devices continue with the tokens that they have.
    const { status, headers } = await cluster
      .at('c')
      .get('/v1/users/ann/favorites?limit=1')
      .set('Session-Token', ann.token)
      .set('Consistency', 'session');
    expect([status, headers['session-token']]).toEqual([200, expect.any(String)]);
    await cluster.at('c').put('/v1/users/ann/favorites/new').set('Session-Token', ann.token).expect(200);
    expect(await cluster.films('a', 'ann')).toEqual([...lists[0]!, 'new']);
    for (const store of cluster.processes.filter(({ role }) => role === 'store')) {
      const state = () =>
        adminCall<object>(`${cluster!.dataDirectory}/admin.token`, store, { method: 'GET', path: 'state', timeoutMs: 5_000 });
      // The gateways are ready before the last node has compared its rows.
      await expect.poll(state, { timeout: 60_000 }).toMatchObject({ store: { damagedRows: 0, slotSync: { waitingSlots: 0 } } });
    }
    await followSchedule(lists[0]!.length + 1 + lists[1]!.length);
    await cluster.end();

    cluster = await localCluster();
    await run('restore', '--from', backup, '--at', new Date(then.wallMs).toISOString(), '--erasures', savedErasures(), '--yes');
    await expectErased();
    await cluster.at('b').get('/v1/users/ann/favorites?limit=1').set('Session-Token', ann.token).expect(200);
    for (const [index, user] of ['ann', 'bob'].entries()) {
      const found = await cluster.films('a', user);
      const { films } = writers[index]!;
      const before = films.filter(({ acknowledgedMs }) => acknowledgedMs < then.monotonicMs - 1_000);
      const after = films.filter(({ sentMs }) => sentMs > then.monotonicMs + 1_000);
      expect([before.length, after.length].every((count) => count > 10)).toBe(true);
      expect(found).toEqual(expect.arrayContaining(before.map(({ film }) => film)));
      expect(found.filter((film) => after.some((one) => one.film === film))).toEqual([]);
    }

    // The adds and removals that this cluster lacks since then are repeated, and what is removed from it now stays away.
    await cluster.at('a').delete('/v1/users/ann/favorites/film-0001').expect(204);
    await run('restore', '--from', backup, '--table', 'favorites');
    expect(await cluster.films('b', 'ann')).toEqual(lists[0]!.filter((film) => film !== 'film-0001'));
    expect(await cluster.films('c', 'bob')).toEqual(lists[1]);
    await expectErased();

    // Backups continue while a membership change waits for a node that hangs.
    const store = cluster.processes.find(({ name }) => name === 'a1')!;
    const phase = async (): Promise<string> =>
      (
        await adminCall<{ phase: string }>(`${cluster!.dataDirectory}/admin.token`, store, {
          method: 'GET',
          path: 'members',
          timeoutMs: 5_000,
        })
      ).phase;
    await run('process', 'pause', 'c2');
    const draining = run('members', 'drain', 'c1');
    await eventually(async () => (await phase()) === 'joint', 30_000, 'the change has begun');
    const during = path.join(scratch, 'during');
    await run('backup', '--to', during);
    expect(await phase()).toBe('joint');
    await run('process', 'resume', 'c2');
    await draining;
    const exported = await run('export', 'favorites', '--from', during);
    expect(exported).toHaveLength(lists[0]!.length - 1 + lists[1]!.length);
  },
);
