/** Follows examples/because-you-liked/README.md with the packed tarball. Each test continues where the previous one ended. */
import type { ChildProcess } from 'node:child_process';
import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { stripVTControlCharacters } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { readClusterFile } from '@app/cluster-admin';
import { freePortBlock } from '@app/local-cluster';
import type { DrillReport } from '../../../apps/drill/src/report/drill-report.js';
import type { Rows } from '../../../examples/because-you-liked/src/because-you-liked/because-you-liked.service.js';
import { eventually, isAlive } from '../../../libs/local-cluster/src/testing/condition.js';
import { installPackage, type InstalledPackage } from '../../support/installed-package.js';
import { errorWithStatus } from '../../support/failed-requests.js';
import { strictCall, strictly } from '../../support/strict-requests.js';

const START_MS = 90_000;
const RELOAD_MS = 90_000;
const SERVICE = 'src/because-you-liked/because-you-liked.service.ts';

let installed: InstalledPackage;
let project: string;
let dev: ChildProcess | undefined;
let printed = '';
let standInPid: number;

const npm = (...words: string[]): Promise<string> => installed.inside('my-gateway').run('npm', ...words);
const triptych = (...words: string[]): Promise<string> =>
  installed.run('npx', 'triptych', ...words, '--data', `${project}/.triptych`);
const processes = () => readClusterFile(path.join(project, '.triptych'))!.processes;

function send(through: string, route: string, method = 'GET'): Promise<Response> {
  const { port } = processes().find(({ name }) => name === through)!;
  return fetch(`http://127.0.0.1:${port}/v1/users/ann/${route}`, { method });
}

async function rowsThrough(through: string): Promise<Rows> {
  const response = await strictly(() => send(through, 'because-you-liked'));
  const text = await response.text();
  expect(response.status, text).toBe(200);
  return JSON.parse(text) as Rows;
}

/** Runs `action`, and returns the first match in what the terminal shows from then on. */
async function shows(pattern: RegExp, action: () => unknown, withinMs = RELOAD_MS): Promise<RegExpExecArray> {
  printed = '';
  await action();
  return eventually(String(pattern), () => pattern.exec(stripVTControlCharacters(printed)), withinMs).catch((error: Error) => {
    throw new Error(`${error.message}\n${printed}`);
  });
}

/**
 * Sends 20 requests per second for 1 s, during `action`, and for 2 s more. All must get 200, which also shows that they were on
 * time, because the route responds with 504 at its deadline. They avoid gateway-b, because a request in flight on a killed
 * gateway loses its connection.
 */
async function underLoad(action: () => unknown = () => {}): Promise<Rows[]> {
  const responses: Promise<Rows>[] = [];
  const timer = setInterval(() => {
    const gateway = responses.length % 2 === 0 ? 'gateway-a' : 'gateway-c';
    const response = rowsThrough(gateway);
    // A failure is reported at the end. Until then, it must not count as an unhandled rejection, which fails the whole run.
    response.catch(() => {});
    responses.push(response);
  }, 50);
  await delay(1_000)
    .then(action)
    .then(() => delay(2_000))
    .finally(() => clearInterval(timer));
  return Promise.all(responses);
}

beforeAll(async () => {
  installed = await installPackage();
  project = path.join(installed.project, 'my-gateway');
  await installed.run('npx', 'triptych', 'new', 'app', 'my-gateway');
  await npm('install', '--no-audit', '--no-fund', '--prefer-offline');
});

afterAll(() => {
  if (dev?.exitCode === null && dev.signalCode === null) process.kill(-dev.pid!, 'SIGKILL');
  installed?.remove();
});

it('the new project passes its tests, and runs with its stand-in', async () => {
  expect(await npm('test')).toMatch(/Tests +3 passed/);
  const environment = { RECOMMENDATIONS_URL: `http://127.0.0.1:${await freePortBlock('127.0.0.1', 1)}` };
  const start = (): void => {
    dev = installed.inside('my-gateway').start(environment, 'npm', 'run', 'dev', '--', '--port', '0', '--faults');
    dev.stdout!.on('data', (chunk: Buffer) => (printed += String(chunk)));
  };
  standInPid = Number((await shows(/Its pid is (\d+)[^]*^ready$/m, start, START_MS))[1]);
  await expect
    .poll(async () => (await send('round-robin', 'similar/heat-1995')).json(), { timeout: RELOAD_MS })
    .toMatchObject({ films: expect.arrayContaining(['alien-1979']), degraded: false });
});

it('a save restarts only the gateways, and keeps the data', async () => {
  const stores = (): unknown => processes().filter(({ role }) => role === 'store');
  const before = stores();
  expect((await send('gateway-a', 'favorites/inception-2010', 'PUT')).ok).toBe(true);
  await shows(/^Restarted/m, () => cpSync('examples/because-you-liked/src', path.join(project, 'src'), { recursive: true }));
  await expect
    .poll(() => rowsThrough('gateway-b'), { timeout: RELOAD_MS })
    .toMatchObject({ rows: [{ because: 'inception-2010' }] });
  expect(stores()).toEqual(before);
  expect(await npm('test')).toMatch(/Tests +4 passed/);
});

it('errors appear with their file and line, and the next good save recovers', async () => {
  const good = readFileSync(path.join(project, SERVICE), 'utf8');
  const save = (text: string): void => writeFileSync(path.join(project, SERVICE), text);
  const positionOf = (text: string): string => `${SERVICE}:${good.slice(0, good.indexOf(text)).split('\n').length}:`;
  const [constructorEnd, mapper] = ['  ) {}', 'const liked ='];

  await shows(new RegExp(`${positionOf(mapper)}.* error TS`), () => save(good.replace(mapper, 'const liked: number =')));
  await shows(new RegExp(`no key[^]*${positionOf(constructorEnd)}[^]*The next save`), () =>
    save(good.replace(constructorEnd, "  ) { throw new Error('no key'); }")),
  );
  await shows(/^Restarted/m, () => save(good.replace(mapper, `console.log('for', user); JSON.parse('null').film; ${mapper}`)));
  await shows(new RegExp(`gateway-b  for ann[^]*TypeError[^]*${positionOf(mapper)}`), async () =>
    expect((await send('gateway-b', 'because-you-liked')).status).toBe(500),
  );
  await shows(/^Restarted/m, () => save(good));
});

it('is not degraded when all is well, and a film on the list disappears in another zone', async () => {
  /** Returns the titles in a response, which only a stall may degrade. */
  const titles = (): Promise<unknown> =>
    strictCall(async () => {
      const { rows, degraded } = await rowsThrough('gateway-c');
      if (degraded) throw errorWithStatus(null, 'the response is degraded');
      return rows[0]?.films.map(({ title }) => title);
    });
  // The first requests after a restart run cold code, and may time out.
  await expect.poll(async () => (await underLoad()).some(({ degraded }) => degraded), { timeout: RELOAD_MS }).toBe(false);
  expect(await titles()).toEqual(['The Matrix', 'Memento', 'Alien', 'The Prestige', 'Minority Report']);
  expect((await send('gateway-a', 'not-interested/alien-1979', 'PUT')).status).toBe(200);
  expect(await titles()).toEqual(['The Matrix', 'Memento', 'The Prestige', 'Minority Report']);
});

it("a drill of the project's routes shows the fallback of its service", async () => {
  const routes = {
    similar: { path: '/v1/users/{user}/similar/{film}' },
    hide: { method: 'PUT', path: '/v1/users/{user}/not-interested/{film}' },
  };
  const steps = [{ atS: 2, forS: 3, fault: { kind: 'service', service: 'recommendations', delayMs: 1_000 } }];
  installed.write('routes.json', JSON.stringify({ routes }));
  installed.write('slow.json', JSON.stringify({ name: 'slow', warmUpS: 1, durationS: 5, steps }));
  const load = ['--rate', '40', '--users', '5', '--list-size', '2', '--mix', 'list=2,add=2,similar=5,hide=1'];
  // A busy machine can miss a goal, so the exit code is ignored.
  const output = await triptych('drill', '--script', 'slow.json', '--routes', 'routes.json', ...load).catch(String);
  const file = path.join(installed.project, '.triptych-drill/slow.json');
  expect(existsSync(file), output).toBe(true);
  const { figures, violations, faultsOfTheDrill, environment } = JSON.parse(readFileSync(file, 'utf8')) as DrillReport;
  expect(violations).toEqual([]);
  expect(faultsOfTheDrill.filter((gap) => /did not affect any call|no route:/.test(gap))).toEqual([]);
  for (const name of ['route.similar.degraded', 'route.hide.operations', 'volumes.fallbacks'])
    expect(figures[name], name).toBeGreaterThan(0);
  expect(environment.command).toContain('--routes routes.json');
  await expect.poll(() => rowsThrough('gateway-a'), { timeout: RELOAD_MS }).toMatchObject({ degraded: false });
});

it('responds on time and degraded while the service is slow or dead, and a zone is killed', async () => {
  process.kill(standInPid, 'SIGSTOP');
  const whileSlow = await underLoad(() => triptych('process', 'kill', 'zone-b'));
  process.kill(standInPid, 'SIGKILL');
  const whileDead = await underLoad();
  expect([...whileSlow, ...whileDead].filter(({ degraded }) => !degraded)).toEqual([]);
  const fallback = { rows: [{ films: [{ title: 'The Godfather' }, { title: 'Toy Story' }] }] };
  await strictCall(async () => {
    const page = await rowsThrough('gateway-a');
    try {
      expect(page).toMatchObject(fallback);
    } catch (error) {
      // The fallback's own calls can miss their deadline.
      throw errorWithStatus(null, String(error));
    }
  });
});

it('Ctrl-C stops everything', async () => {
  await shows(/^stopped$/m, () => process.kill(-dev!.pid!, 'SIGINT'));
  expect(processes().filter(({ pid }) => pid !== null)).toEqual([]);
  await eventually('npm exits', () => !isAlive(dev!.pid!));
});
