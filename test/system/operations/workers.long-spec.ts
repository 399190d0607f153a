/** Production hosts with several workers, from the installed package. A device adds films during every change, and none is lost. */
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fetch } from 'undici';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { lacks } from '../../support/capability.js';
import { current, errorWithStatus, expectNoFailures, type FailedRequest } from '../../support/failed-requests.js';
import { Dialer } from '../../support/hosts/dialer.js';
import { HostNetwork, whyNoNamespaces } from '../../support/hosts/host-network.js';
import type { Host, RunningCommand } from '../../support/hosts/host.js';
import { installPackage, type InstalledPackage } from '../../support/installed-package.js';
import { patientCall } from '../../support/patient-requests.js';

const POLL = { timeout: 240_000, interval: 500 };
const USERS = Array.from({ length: 60 }, (_, number) => `user-${number}`);
const DATA = ['--data', 'data'];

let directory: string;
let installed: InstalledPackage;
let network: HostNetwork;
let a: Host, b: Host, c: Host, d: Host;
let dialer: Dialer;
const servers = new Map<Host, RunningCommand[]>();
const added = new Map(USERS.map((user) => [user, new Set<string>()]));
let filmCount = 0;

async function triptych(on: Host, ...words: string[]): Promise<string> {
  const { code, stdout, output } = await on.start('triptych', ...words, ...DATA).ended;
  expect(code, output).toBe(0);
  return stdout.trim();
}

const serve = (host: Host, ...processes: string[][]): void =>
  void servers.set(
    host,
    (processes.length === 0 ? [[]] : processes).map((flags) => host.start('triptych', 'serve', ...DATA, ...flags)),
  );

async function stop(host: Host): Promise<void> {
  for (const { code, output } of await Promise.all(servers.get(host)!.map((server) => server.stop())))
    expect(code, output).toBe(0);
}

/** Each request uses a new connection, so that the requests reach all workers. */
async function send(url: string, method = 'GET', headers = {}): Promise<{ status: number; body: string; servedBy: string }> {
  const options = { method, headers, dispatcher: dialer.dispatcher, signal: AbortSignal.timeout(10_000) };
  const response = await fetch(url, { ...options, headers: { ...headers, connection: 'close' } });
  return { status: response.status, body: await response.text(), servedBy: response.headers.get('served-by') ?? '' };
}

/** Adds a new film. Returns the failure, or null. */
async function addFilm(through: Host): Promise<FailedRequest | null> {
  const [user, film] = [USERS[filmCount % USERS.length]!, `film-${filmCount++}`];
  const fromMs = Date.now();
  const { status, body } = await send(`http://${through.name}:3000/v1/users/${user}/favorites/${film}`, 'PUT').catch(
    (error: Error) => ({ status: null, body: ((error.cause ?? error) as Error).message }),
  );
  if (status !== 200) return { fromMs, toMs: Date.now(), status, what: `${status ?? 'no response:'} ${body}` };
  added.get(user)!.add(film);
  return null;
}

/** Adds one film at a time through the host for as long as `change` runs. Returns the adds that failed. */
async function whileAdding(through: Host, change: () => Promise<unknown>): Promise<FailedRequest[]> {
  let isChanging = true;
  const changed = change().finally(() => (isChanging = false));
  changed.catch(() => {});
  const outcomes: (FailedRequest | null)[] = [];
  await vi.waitFor(
    async () => {
      outcomes.push(await addFilm(through));
      expect(isChanging).toBe(false);
    },
    { timeout: 600_000, interval: 200 },
  );
  await changed;
  expect(outcomes).toContain(null);
  const failures = outcomes.filter((failure) => failure !== null);
  console.log(`${failures.length} of ${outcomes.length} adds failed`, ...new Set(failures.map(({ what }) => what.slice(0, 200))));
  return failures;
}

async function expectAllFilms(through: Host): Promise<void> {
  for (const [user, films] of added) {
    const url = `http://${through.name}:3000/v1/users/${user}/favorites?limit=500`;
    // A busy machine can exceed any deadline, but the first successful response must be complete.
    const { items } = await patientCall(async () => {
      const { status, body } = await send(url, 'GET', { consistency: 'all' });
      if (status !== 200) throw errorWithStatus(status, `${status} ${body}`);
      return JSON.parse(body) as { items: { filmId: string }[] };
    }, POLL.timeout);
    expect(items.map(({ filmId }) => filmId)).toEqual(expect.arrayContaining([...films]));
  }
}

/** Returns the name, the state and the number of workers in each row of `triptych status`. */
async function statusRows(on: Host): Promise<string[]> {
  const { stdout } = await on.start('triptych', 'status', ...DATA).ended;
  const rows = stdout.split('\n').map((line) => line.trim().split(/\s+/));
  return rows.flatMap((cells) => (/^(store|gateway)$/.test(cells[1] ?? '') ? `${cells[0]} ${cells[5]} ${cells.at(-1)}` : []));
}

async function expectWorkers(on: Host, counts: Record<string, number>): Promise<void> {
  await triptych(on, 'status', '--wait', '4m');
  const rows = Object.entries(counts).flatMap(([name, count]) => [`${name} ready ${count}`, `gateway-${name} ready ${count}`]);
  await expect.poll(() => statusRows(on), POLL).toEqual(rows);
}

const gatewaysBehind = async (host: Host): Promise<string[]> => {
  const responses = await Promise.all(Array.from({ length: 24 }, () => send(`http://${host.name}:3000/health/ready`)));
  return [...new Set(responses.map(({ servedBy }) => /gateway=([^;]+)/.exec(servedBy)![1]!))].sort();
};

describe.skipIf(lacks('namespaces', whyNoNamespaces()))('hosts with several workers', { timeout: 900_000 }, () => {
  beforeAll(async () => {
    directory = mkdtempSync(path.join(tmpdir(), 'triptych-workers-'));
    installed = await installPackage();
    // The hosts cannot reach a registry, so the pinned Node is downloaded first.
    await installed.run('npx', 'triptych', 'node', '--version');
    network = await HostNetwork.create(directory);
    const { TRIPTYCH_WORKERS: _, PATH, ...rest } = installed.environment;
    const environment = {
      ...rest,
      PATH: `${installed.project}/node_modules/.bin:${PATH}`,
      TRIPTYCH_WARM_UP: 'off',
      TRIPTYCH_DRAIN_MS: '0',
    };
    const add = (name: string) => network.add(`${name}.example`, environment);
    [a, b, c, d] = [await add('a'), await add('b'), await add('c'), await add('d')];
    dialer = new Dialer(await add('home'));
  });

  afterAll(async () => {
    await network?.destroy();
    installed?.remove();
    rmSync(directory, { recursive: true, force: true });
  });

  it('start with the numbers that init and join were given, and appear as one host each', async () => {
    for (const [zone, host, workers] of [
      ['a', a, 3],
      ['b', b, 1],
      ['c', c, 1],
    ] as const) {
      const command = host === a ? ['init', '--no-auth'] : ['join', await triptych(a, 'invite')];
      await triptych(host, ...command, '--zone', zone, '--advertise', host.name, '--workers', String(workers));
      serve(host);
    }
    await expectWorkers(b, { a1: 3, b1: 1, c1: 1 });
    expect(await triptych(b, 'members')).toMatch(/^node.*\na1 +a +a\.example:3001 +1 +member\nb1 .*\nc1 .*$/);
    await expect.poll(() => gatewaysBehind(a), POLL).toEqual(['gateway-a1', 'gateway-a1-w2', 'gateway-a1-w3']);
    for (const _ of USERS) await expect.poll(() => addFilm(a), POLL).toBeNull();
    await expectAllFilms(b);
  });

  it('have one scrape target for each role', async () => {
    for (const [port, name] of [
      [3004, 'a1'],
      [3005, 'gateway-a1'],
    ]) {
      const identities = async () =>
        [
          ...(await send(`http://a.example:${port}/metrics`)).body.matchAll(
            /^triptych_process_info\{worker="(\d)".*node="([^"]+)"/gm,
          ),
        ].map(([, worker, node]) => `${worker} ${node}`);
      await expect.poll(identities, POLL).toEqual([`1 ${name}`, `2 ${name}-w2`, `3 ${name}-w3`]);
      await expect.poll(async () => (await send(`http://a.example:${port}/health/ready`)).status, POLL).toBe(200);
    }
  });

  it('restart a worker that crashes, while the others keep serving', async () => {
    const failures = await whileAdding(a, async () => {
      await a.shell(`kill -KILL $(ss -ltnpH 'sport = 3007' | sed -E 's/.*pid=([0-9]+).*/\\1/')`);
      await expect.poll(() => servers.get(a)![0]!.output(), POLL).toMatch(/"worker":2,.*"SIGKILL".*a worker has exited/);
      await expectWorkers(b, { a1: 3, b1: 1, c1: 1 });
    });
    // One add can be in flight on the worker that is killed. Its device would fail over.
    const inFlight = failures.find(({ status }) => status === null);
    if (inFlight !== undefined) current.judge.counts.failovers++;
    await expectNoFailures(failures.filter((failure) => failure !== inFlight));
    await expect.poll(() => gatewaysBehind(a), POLL).toContain('gateway-a1-w2');
  });

  it('ignore SIGHUP, and restart a worker that is frozen', async () => {
    await a.shell(`for pid in $(grep -ls '^Name:.node' /proc/[0-9]*/status | cut -d/ -f3); do kill -HUP $pid; done`);
    await a.shell(`kill -STOP $(ss -ltnpH 'sport = 3013' | sed -E 's/.*pid=([0-9]+).*/\\1/')`);
    const restarts = async () => (await send('http://a.example:3004/metrics')).body.match(/^triptych_worker_restarts_total.*/gm);
    const expected = [0, 1, 1].map((count, at) => `triptych_worker_restarts_total{worker="${at + 1}"} ${count}`);
    await expect.poll(restarts, POLL).toEqual(expected);
    await expectWorkers(b, { a1: 3, b1: 1, c1: 1 });
  });

  it('answer ok-to-stop and the members commands for a whole host', async () => {
    const { summary, processes } = JSON.parse(await triptych(b, 'ok-to-stop', 'a1', '--wait', '2m', '--json'));
    expect([summary, processes]).toEqual(['ok to stop a1', ['a1', 'a1-w2', 'a1-w3']]);
    const { code, output } = await b.start('triptych', 'members', 'remove', 'a1-w2', ...DATA).ended;
    expect([code, output]).toEqual([1, expect.stringContaining('a1-w2 is a worker of a1')]);
  });

  it('get more workers with a restart, also with the roles in two processes and a gateway application', async () => {
    await whileAdding(b, async () => {
      await stop(c);
      const application = path.join(installed.project, 'node_modules/@triptych-queue/triptych/dist/apps/gateway/main.js');
      serve(c, ['--workers', '2', '--role', 'store'], ['--workers', '2', '--gateway', application]);
      await expectWorkers(b, { a1: 3, b1: 1, c1: 2 });
    });
    expect(readFileSync(path.join(c.directory, 'data/triptych.env'), 'utf8')).toContain('TRIPTYCH_WORKERS=2');
    await expect.poll(() => gatewaysBehind(c), POLL).toEqual(['gateway-c1', 'gateway-c1-w2']);
    await expectAllFilms(c);
  });

  it('replace a lost host, even though it had half of all members', async () => {
    await a.destroy();
    await whileAdding(c, async () => {
      const replacing = b.start('triptych', 'members', 'replace', 'a1', ...DATA);
      const [, token] = await vi.waitUntil(() => /triptych join (\S+)/.exec(replacing.output()), POLL);
      await triptych(d, 'join', token!, '--zone', 'a', '--advertise', d.name, '--workers', '2');
      serve(d);
      const { code, output } = await replacing.ended;
      expect(code, output).toBe(0);
      await expectWorkers(b, { a2: 2, b1: 1, c1: 2 });
    });
    expect(await triptych(b, 'members', 'history')).toContain('a2 replaces a1, with 2 workers');
    await expectAllFilms(d);
  });

  it('give up workers with a restart, and delete their files', async () => {
    await whileAdding(d, async () => {
      await stop(c);
      serve(c, ['--workers', '1']);
      await expectWorkers(b, { a2: 2, b1: 1, c1: 1 });
    });
    const left = (folder: string) => readdirSync(path.join(c.directory, 'data', folder, 'workers'));
    await expect.poll(() => ['store', 'cluster/store', 'cluster/gateway'].flatMap(left), POLL).toEqual([]);
    expect(readFileSync(path.join(c.directory, 'data/triptych.env'), 'utf8')).not.toContain('TRIPTYCH_WORKERS');
    await expectAllFilms(c);
  });

  it('are backed up, and restored into a new cluster that is still starting its workers', async () => {
    const backup = path.join(directory, 'backup');
    await triptych(b, 'backup', '--to', backup);
    for (const host of [d, b, c]) await stop(host);
    for (const [zone, host] of Object.entries({ a: d, b, c })) {
      rmSync(path.join(host.directory, 'data'), { recursive: true });
      const command = host === d ? ['init', '--no-auth', '--await-restore'] : ['join', await triptych(d, 'invite')];
      await triptych(host, ...command, '--zone', zone, '--advertise', host.name, '--workers', host === c ? '2' : '1');
      serve(host);
    }
    await expect
      .poll(() => statusRows(d), POLL)
      .toEqual(expect.arrayContaining([expect.stringMatching(/^a1 ready/), expect.stringMatching(/^c1 ready/)]));
    await triptych(d, 'restore', '--from', backup);
    await expectAllFilms(c);
    expect(existsSync(path.join(c.directory, 'data/store/workers/c1-w2'))).toBe(true);
  });
});
