/**
 * The drill passes no broken application, and passes each healthy twin with the same command. The only goal is that there was load,
 * so no verdict here depends on a goal that a team could relax.
 */
import { execFile } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { map, of, tap, throwError } from 'rxjs';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { TriptychError } from '@app/contracts';
import type { DrillReport } from '../../../apps/drill/src/report/drill-report.js';
import { Inconclusive } from '../../support/failed-requests.js';
import { type Bug, type Run, startShop } from './breakable-shop.js';

// A drill mostly waits.
vi.setConfig({ maxConcurrency: 5 });

const directory = mkdtempSync(path.join(tmpdir(), 'triptych-broken-'));
let shop: Awaited<ReturnType<typeof startShop>>;
beforeAll(async () => void (shop = await startShop()), 120_000);
afterAll(async () => {
  await shop.close();
  rmSync(directory, { recursive: true });
});

function fileOf(name: string, content: object): string {
  writeFileSync(path.join(directory, name), JSON.stringify(content));
  return path.join(directory, name);
}

const GOALS = fileOf('goals.json', { goals: [{ drills: ['*'], figure: 'device.operations', atLeast: 1 }] });
const SAVE = { method: 'POST', path: '/v1/users/{user}/save-for-later', body: { film: '{film}' }, writes: ['saved'] };
const SAVED = '/v1/users/{user}/saved/{film}';
const ROUTES = fileOf('routes.json', {
  routes: {
    offers: { path: '/v1/users/{user}/offers/{film}' },
    greeting: { path: '/v1/users/{user}/greeting', expect: { json: { user: '{user}' } } },
    save: { ...SAVE, readBack: { path: SAVED, expect: { json: { itemId: '{film}' } }, withinMs: 0 } },
    unsave: {
      method: 'DELETE',
      path: '/v1/users/{user}/save-for-later/{film}',
      readBack: { path: SAVED, expect: { status: 404 } },
    },
    blind: SAVE,
    unnamed: { ...SAVE, writes: undefined },
    ping: { method: 'POST', path: '/v1/users/{user}/ping' },
  },
});
const COMMANDS = {
  favorites: [],
  'a map with a given value': ['--list', 'packs', '--value', '{"quantity":3}'],
  'an updatable map': ['--list', 'cart'],
  'a set with values': ['--list', 'wishes'],
  routes: [
    '--list-size',
    '30',
    '--list',
    'wishes',
    '--routes',
    ROUTES,
    '--mix',
    'list=2,add=2,offers=2,greeting=2,save=3,unsave=3',
  ],
};
const FAULT_S = 2;
const BLIND = ['--list', 'wishes', '--routes', ROUTES, '--mix', 'list=2,add=2,blind=3'];

async function drill(flags: readonly string[], run: Omit<Run, 'faultFile'> = {}) {
  const token = `run-${shop.runs.size}`;
  const at = (name: string): string => path.join(directory, `${token}-${name}`);
  const faultFile = at('fault');
  shop.runs.set(token, { ...run, faultFile });
  const commands = { run: ['touch', faultFile], undo: ['rm', '-f', faultFile] };
  const steps = [
    {
      atS: 1,
      forS: FAULT_S,
      fault: { kind: 'exec', zone: 'b', target: 'gateway', about: 'zone b fails', recoverS: 0, ...commands },
    },
  ];
  const script = fileOf(`${token}.json`, { name: 'shop', warmUpS: 0, durationS: 5, steps });
  const load = '--rate 50 --users 4 --list-size 3 --patience 10000 --max-error-rate off'.split(' ');
  const files = ['--report', at('report'), '--junit', at('junit.xml'), '--summary', at('summary.md')];
  const args = ['drill', '--target', shop.urls.join(), '--script', script, '--slo', GOALS, ...load, ...files, ...flags];
  const { code, output } = await new Promise<{ code: unknown; output: string }>((resolve) =>
    execFile(
      process.execPath,
      ['dist/apps/cli/main.js', ...args],
      { env: { ...process.env, TRIPTYCH_TOKEN: token } },
      (error, out, err) => resolve({ code: error?.code ?? 0, output: out + err }),
    ),
  );
  const read = (name: string): string => (existsSync(at(name)) ? readFileSync(at(name), 'utf8') : 'null');
  const user = `${/begin with (\S+)/.exec(output)?.[1]}0`;
  const report = JSON.parse(read('report/shop.json')) as DrillReport;
  // The drills share the shop's one thread. If that lags by more than the fault lasts, no write is acknowledged before the undo.
  if (code === 3 && (report?.figures['survivors.slowestMs'] ?? 0) > 1_000 * FAULT_S)
    throw new Inconclusive(`inconclusive: the shop was too slow for the drill to judge it. Run the file again.\n${output}`);
  return { code, output, read, user, report };
}

const withItems = (change: (items: any[]) => any[]) => map((page: any) => ({ ...page, items: change(page.items) }));
const isWrite = (route: string, list: string): boolean => route.startsWith(`PUT ${list}/`);
const acknowledged = ({ params, body }: Parameters<Bug>[0]['request']) => of({ itemId: params['itemId'], value: body.value });

function staleCache(): Bug {
  const first = new Map<string, unknown>();
  return ({ route, request, handle }) => {
    const cached = (item: any): object => {
      const key = `${request.params['userId']}/${item.itemId}`;
      return { ...item, value: first.get(key) ?? first.set(key, item.value).get(key) };
    };
    return route === 'GET packs' && handle().pipe(withItems((items) => items.map(cached)));
  };
}

function cacheWithoutUser(): Bug {
  const last = new Map<string, unknown>();
  return ({ route, request, handle }) => {
    if (isWrite(route, 'wishes')) last.set(request.params['itemId']!, request.body.value);
    return (
      route === 'GET wishes' &&
      handle().pipe(withItems((items) => items.map((item) => ({ ...item, value: last.get(item.itemId) }))))
    );
  };
}

/** Each write can be read at first. Those from before the end of the fault are gone afterwards. */
function lostInRecovery(code: 'ITEM_NOT_FOUND' | 'ACCESS_DENIED' = 'ITEM_NOT_FOUND'): Bug {
  const savedSince = new Set<string>();
  let hasFailed = false;
  return ({ route, request: { params, body }, isFaultActive }) => {
    hasFailed ||= isFaultActive;
    if (!hasFailed || isFaultActive) return false;
    if (route === 'POST save-for-later') savedSince.add(`${params['userId']}/${body.film}`);
    const isLost = route.startsWith('GET saved/') && !savedSince.has(`${params['userId']}/${params['itemId']}`);
    return isLost && throwError(() => new TriptychError(code, 'this item is not in the list'));
  };
}

const BROKEN: readonly [what: string, command: keyof typeof COMMANDS, figure: string, bug: Bug][] = [
  [
    'stores 1 instead of the given 3',
    'a map with a given value',
    'promises.wrongValues',
    ({ route, request }) => {
      if (isWrite(route, 'packs')) request.body.value.quantity = 1;
    },
  ],
  ['serves replaced values from a cache', 'a map with a given value', 'promises.wrongValues', staleCache()],
  ["serves another user's values", 'a set with values', 'promises.wrongValues', cacheWithoutUser()],
  [
    'corrupts values only during the fault',
    'an updatable map',
    'promises.wrongValues',
    ({ route, request, isFaultActive }) => {
      if (isFaultActive && isWrite(route, 'cart')) request.body.value.sku += '?';
    },
  ],
  [
    'stores another number than an update asks for',
    'an updatable map',
    'promises.fromNowhere',
    ({ route, request }) => {
      if (route.startsWith('PATCH cart/') && request.body.fields?.quantity) request.body.fields.quantity = 99;
    },
  ],
  [
    'records a wrong device with a favorite',
    'favorites',
    'promises.wrongValues',
    ({ route, request }) => {
      if (isWrite(route, 'favorites')) request.body.device = 'tv';
    },
  ],
  [
    'acknowledges removals that do nothing',
    'a set with values',
    'promises.removedReturned',
    ({ route }) => route.startsWith('DELETE wishes/') && of(undefined),
  ],
  [
    'cuts off its pages',
    'favorites',
    'promises.addsLost',
    ({ route, handle }) => route === 'GET favorites' && handle().pipe(withItems((items) => items.slice(0, 3))),
  ],
  [
    'responds to a read with 200 and an error during the fault',
    'a set with values',
    'promises.wrongResponses',
    ({ route, isFaultActive, handle }) =>
      isFaultActive && route === 'GET wishes' && handle().pipe(map(() => ({ error: 'try again' }))),
  ],
  [
    'has a route that returns an empty 200 during the fault',
    'routes',
    'promises.wrongResponses',
    ({ route, isFaultActive, handle }) => isFaultActive && route.startsWith('GET offers/') && handle().pipe(map(() => undefined)),
  ],
  [
    'has a route that greets another user',
    'routes',
    'promises.wrongResponses',
    ({ route, isFaultActive }) => isFaultActive && route === 'GET greeting' && of({ user: 'ann' }),
  ],
  [
    'has a write route that stores nothing',
    'routes',
    'promises.writesWithoutEffect',
    ({ route }) => route === 'POST save-for-later' && of({}),
  ],
  ['has a write route whose data the fault loses', 'routes', 'promises.writesWithoutEffect', lostInRecovery()],
  ['has a write route whose data cannot be read after the fault', 'routes', 'afterwards.unread', lostInRecovery('ACCESS_DENIED')],
];

describe.concurrent('a drill', { timeout: 180_000 }, () => {
  it.each(Object.entries(COMMANDS))('passes the healthy shop: %s', async (name, flags) => {
    const { code, output, report } = await drill(flags);
    expect([code, report?.outcome, report?.figures['device.failed']], output).toEqual([0, 'passed', 0]);
    expect(report.figures['checked.values']).toBeGreaterThan(0);
    expect(output).not.toContain('All items had the same value');
    if (name === 'routes') expect(report.summary!.noticed.join()).toMatch(/\d+ writes of routes had the expected effect/);
  });

  it.each(BROKEN)('fails a shop that %s', async (_, command, figure, bug) => {
    const { code, output, report } = await drill(COMMANDS[command], { bug });
    expect([code, report?.answers.promises], output).toEqual([1, 'broken']);
    expect(report.figures[figure], output).toBeGreaterThan(0);
  });

  it('is inconclusive if another route keeps it from reading the lost writes again', async () => {
    const flags = ['--list', 'wishes', '--routes', ROUTES, '--mix', 'list=1,add=1,save=2,ping=6'];
    const { code, output } = await drill(flags, { bug: lostInRecovery() });
    expect([code, output]).toEqual([3, expect.stringMatching(/no write of the route save from before the undo/)]);
  });

  it('counts 48 dropped writes as 48, each with its user, time and trace id', async () => {
    const dropped: { user: string; traceId: string; atMs: number }[] = [];
    // The load never removes these items, so the final read misses every one.
    const bug: Bug = ({ route, request }) => {
      if (!route.startsWith('PUT wishes/kept-') || dropped.length === 48) return false;
      const note = () => dropped.push({ user: request.params['userId']!, traceId: request.id, atMs: Date.now() });
      return acknowledged(request).pipe(tap(note));
    };
    const { output, report, read } = await drill(['--list', 'wishes', '--mix', 'list=1,add=9', '--rate', '100'], { bug });
    expect(report.figures['promises.addsLost'], output).toBe(48);
    const lost = report.violations.filter(({ rule }) => rule === 'add-lost');
    expect(lost.map(({ user, traceId }) => `${user} ${traceId}`).sort()).toEqual(
      dropped.map(({ user, traceId }) => `${user} ${traceId}`).sort(),
    );
    for (const { traceId, atMs } of dropped) {
      expect(Math.abs(Date.parse(lost.find((one) => one.traceId === traceId)!.at!) - atMs)).toBeLessThan(10_000);
      expect(read('report/shop.html')).toContain(traceId);
    }
    for (const text of [
      output.replaceAll('\n', ' '),
      ...['report/shop.html', 'report/shop.json', 'summary.md', 'junit.xml'].map(read),
    ])
      expect(text).toMatch(
        /The drill shop sent 100 requests per second[^]*Devices that fail over saw no error[^]*48 acknowledged adds were lost/,
      );
  });

  describe("with an application's credential", () => {
    const denied = /\/(export|home|favorites|bookmarks|ratings|films)\b/;

    it('clears what a route wrote, and does not vouch for writes that it did not follow', async () => {
      const { code, output, report, user } = await drill(BLIND, { denied });
      expect([code, report?.leftBehind], output).toEqual([0, []]);
      expect(await (await fetch(`${shop.urls[0]}/v1/users/${user}/saved`)).json()).toMatchObject({ items: [] });
      expect(report.figures['route.blind.operations']).toBeGreaterThan(20);
      expect(output).toMatch(
        /^guarantees: kept: no acknowledged add to wishes was lost.*; the writes of blind were not checked$/m,
      );
      expect(report.summary!.notChecked.join()).toMatch(
        /did not follow the writes of the route blind.*Only the status of the route blind/,
      );
    });

    it('does not start if it cannot find the lists that a route writes', async () => {
      const { code, output } = await drill([...BLIND.slice(0, -1), 'list=2,add=2,unnamed=3'], { denied });
      expect([code, output]).toEqual([2, expect.stringContaining('could not remove what the route unnamed writes')]);
      expect(output).not.toContain('the ids of the test users');
    });

    it('fails if test data is left behind, and says how to remove it', async () => {
      const { code, output, report, read } = await drill(BLIND, { denied: /\/export|\/saved\/./ });
      expect([code, report?.outcome, report?.answers.promises], output).toEqual([1, 'failed', 'kept']);
      expect(report.summary!.noticed.at(-1)).toMatch(
        /^Test data was left behind: \d+ test users may still have data: 403.*--clean drill-/,
      );
      expect(read('junit.xml')).toMatch(/<failure[^]*Cleanup failed/);
    });

    it('fits the default mix to the list', async () => {
      const { code, output, report } = await drill(['--list', 'cart', '--max-error-rate', '1%'], { denied });
      expect([code, report?.load.mix], output).toEqual([0, expect.objectContaining({ home: 0 })]);
    });
  });
});
