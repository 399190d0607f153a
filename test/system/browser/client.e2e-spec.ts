/**
 * The device client against a real cluster: a page in Chromium and a device in Node follow the same list and add films, while the zone that
 * the page uses is killed, cut off and paused.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createClient, type Client } from '@app/client';
import { type Conflict, createOfflineClient } from '@app/client/offline';
import { chromium, type Browser, type Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ZoneFaults } from '../../../libs/local-cluster/console-server/zone-faults.js';
import { lacks } from '../../support/capability.js';
import { eventually, type LocalCluster } from '../../support/local-cluster.js';
import { sharedCluster } from '../../support/shared-cluster.js';

const EXECUTABLE = process.env['TRIPTYCH_CHROMIUM'] ?? '/usr/bin/chromium';
const NO_BROWSER = existsSync(EXECUTABLE)
  ? null
  : `there is no ${EXECUTABLE}: install chromium, or set TRIPTYCH_CHROMIUM to its path`;
const BUNDLE = path.resolve('dist/client/client.js');
/** The default deadline of a call. */
const CALL_MS = 10_000;
const KNOWN = 'triptych.known.offline-node';
const FIFTY = Array.from({ length: 50 }, (_, at) => `film-${at}`);

let cluster: LocalCluster;
let gateways: string[];
beforeAll(async () => {
  cluster = await sharedCluster();
  gateways = ['a', 'b', 'c'].map((zone) => cluster.gateway(zone));
});

it('the first example of docs/use/client.md adds a film and shows the list', async () => {
  const folder = mkdtempSync(path.join(tmpdir(), 'triptych-example-'));
  const example = /```js\n([^]*?)```/.exec(readFileSync('docs/use/client.md', 'utf8'))![1]!;
  expect(example.trim().split('\n').length).toBeLessThanOrEqual(10);
  copyFileSync(BUNDLE, path.join(folder, 'client.js'));
  writeFileSync(path.join(folder, 'package.json'), '{"type":"module"}');
  writeFileSync(
    path.join(folder, 'example.js'),
    example
      .replace(/'@.*\/client'/, "'./client.js'")
      .replace(/http:\/\/127\.0\.0\.1:300(\d)/g, (_, zone) => gateways[Number(zone) - 1]!),
  );
  const program = spawn(process.execPath, ['example.js'], { cwd: folder, stdio: ['ignore', 'pipe', 'inherit'] });
  try {
    let output = '';
    program.stdout.on('data', (chunk: Buffer) => (output += String(chunk)));
    await eventually(() => output.includes("[ 'inception-2010' ]"), 15_000, 'the film is shown');
  } finally {
    program.kill();
    rmSync(folder, { recursive: true });
  }
});

it('an offline queue tells an unchanged list from one that only looks unchanged, on any gateway', async () => {
  const stored = new Map<string, string>();
  const conflicts: Conflict[] = [];
  let streamCount = 0;
  const start = (gateway: string, isOnline: boolean) =>
    createOfflineClient({
      gateways: [gateway],
      user: 'offline-node',
      fetch(url, init) {
        if (url.endsWith('/events')) streamCount++;
        return isOnline ? fetch(url, init) : Promise.reject(new Error('offline'));
      },
      queueStorage: { getItem: (key) => stored.get(key), setItem: (key, value) => stored.set(key, value), removeItem() {} },
      onConflict: (conflict) => conflicts.push(conflict),
    });
  const phone = createClient({ gateways, user: 'offline-node' });
  await phone.favorites.add('first', { consistency: 'all' });
  const addOffline = async (film: string, meanwhile: () => Promise<unknown>): Promise<string[]> => {
    let shown: readonly unknown[] = [];
    const { length } = await phone.favorites.all({ consistency: 'all' });
    const before = start(gateways[0]!, true);
    before.favorites.follow(({ items }) => (shown = items));
    await eventually(
      () => before.status.following === 'live' && shown.length === length && stored.has(KNOWN),
      CALL_MS,
      'the list is stored',
    );
    before.close();
    const offline = start(gateways[0]!, false);
    await offline.favorites.add(film);
    await offline.queue.flush().catch(() => {});
    offline.close();
    await meanwhile();
    streamCount = 0;
    const after = start(gateways[1]!, true);
    await eventually(
      () =>
        after.queue.flush().then(
          () => true,
          () => false,
        ),
      CALL_MS,
      'the queue is sent',
    );
    after.close();
    stored.delete(KNOWN);
    return (await phone.favorites.all()).map(({ filmId }) => filmId);
  };
  expect([await addOffline('kept', async () => {}), conflicts]).toEqual([['first', 'kept'], []]);
  // A quorum read names the same version as the stream that the device follows, so the queue needs no download of its own.
  expect(streamCount).toBe(1);
  const addAndRemove = () => phone.favorites.add('gone').then(() => phone.favorites.remove('gone'));
  expect([await addOffline('gone', addAndRemove), conflicts]).toMatchObject([
    ['first', 'kept'],
    [{ reason: 'unknown', isApplied: false }],
  ]);
});

it('a read for an offline queue has the positions that a stream shows', async () => {
  const list = `${gateways[0]}/v1/users/offline-positions/favorites`;
  for (const film of ['a', 'b']) await fetch(`${list}/${film}`, { method: 'PUT', headers: { consistency: 'all' } });
  let text = '';
  for await (const chunk of (await fetch(`${list}/events`)).body!)
    if ((text += Buffer.from(chunk).toString()).includes(']}')) break;
  const [a, b] = [...text.matchAll(/"position":"(.+?)"/g)].map(([, position]) => position);
  expect(await (await fetch(`${list}?ids=b,none,a&erasure=latest`)).json()).toMatchObject({ positions: [b, a] });
});

it('every route of a list and an account works through the client', async () => {
  const statuses: number[] = [];
  const counting: typeof fetch = async (url, init) => {
    const response = await fetch(url, init);
    statuses.push(response.status);
    return response;
  };
  const client = createClient({ gateways, user: 'every-route', fetch: counting });
  const { favorites } = client;
  const results = await favorites.batch({ add: ['heat-1995', 'events', 'alien-1979'], remove: ['none'] });
  expect(results.map(({ result }) => result)).toEqual(['added', 'added', 'added', 'absent']);
  expect([await favorites.has('events'), await favorites.has('none')]).toEqual([true, false]);
  const page = () => favorites.list({ order: 'desc', sort: 'position', limit: 1 });
  expect([await page(), await page()]).toMatchObject([1, 2].map(() => ({ total: 3, items: [{ filmId: 'alien-1979' }] })));
  expect(statuses).toContain(304);
  expect(await client.request('PUT', '/v1/users/every-route/ratings/heat-1995', { body: { stars: 4 } })).toMatchObject({
    stars: 4,
  });
  expect(await client.ratings.getMany(['none', 'heat-1995'])).toMatchObject([{ stars: 4 }]);
  expect(await favorites.clear()).toBe(3);
  expect(await client.exportUser()).toMatchObject({ favorites: [], ratings: [{ stars: 4 }] });
  const { erasedAt } = await client.eraseUser();
  expect(await client.exportUser()).toMatchObject({ ratings: [], erasedAt });
});

/** A page as a TV has it: a list that follows, a field and a button. */
const pageFor = (urls: readonly string[]): string => `<!doctype html><meta charset=utf-8><title>TV</title>
<input><button>Add</button><p id=outcome></p><p id=zone></p><p id=list></p>
<script>
  // What Chromium 68 did not have.
  for (const [owner, names] of [
    [Array.prototype, ['at', 'flat', 'flatMap', 'findLast', 'toSorted', 'toSpliced', 'with']], [String.prototype, ['at', 'matchAll', 'replaceAll']],
    [Object, ['fromEntries', 'hasOwn', 'groupBy']], [Promise, ['any', 'allSettled', 'withResolvers', 'try']], [AbortSignal, ['timeout', 'any', 'abort']],
    [AbortSignal.prototype, ['reason', 'throwIfAborted']], [self, ['structuredClone', 'queueMicrotask', 'globalThis']],
  ]) for (const name of names) delete owner[name];
  // A browser without a screen hides no page, so a key does.
  addEventListener('keydown', ({ key }) => {
    if (key !== 'F8') return;
    Object.defineProperty(document, 'hidden', { configurable: true, value: !document.hidden });
    document.dispatchEvent(new Event('visibilitychange'));
  });
</script>
<script type=module>
  import { createClient } from '/client.js';
  const show = (id, text) => (document.getElementById(id).textContent = text);
  const client = createClient({ gateways: ${JSON.stringify(urls)}, user: 'ann', device: 'TV' });
  client.favorites.follow(({ items }) => show('list', items.map(({ filmId }) => filmId).join(' ')));
  client.onStatus(({ zone, following }) => show('zone', following === 'live' ? zone : ''));
  document.querySelector('button').onclick = () => {
    const film = document.querySelector('input').value;
    client.favorites.add(film).then(() => show('outcome', 'added ' + film), (error) => show('outcome', String(error)));
  };
</script>`;

const offlinePageFor = (urls: readonly string[]): string => `<!doctype html><meta charset=utf-8><title>TV</title>
<p id=list></p><p id=conflicts></p>
<script type=module>
  import { createOfflineClient } from '/offline.js';
  const onConflict = ({ change, isApplied }) => isApplied || (document.getElementById('conflicts').textContent += change.filmId);
  self.client = createOfflineClient({ gateways: ${JSON.stringify(urls)}, user: 'offline-page', device: 'TV', onConflict });
  client.favorites.follow(({ items }) => (document.getElementById('list').textContent = items.map(({ filmId }) => filmId).join(' ')));
</script>`;

describe.skipIf(lacks('chromium', NO_BROWSER))('a page in a browser', () => {
  let server: Server;
  let browser: Browser;
  let page: Page;
  let node: Client;
  let seenByNode: string[] = [];
  const pageErrors: string[] = [];
  const text = async (id: string) => (await page.locator(`#${id}`).textContent()) ?? '';

  beforeAll(async () => {
    const files: Record<string, readonly [type: string, body: string]> = {
      '/': ['text/html', pageFor(gateways)],
      '/client.js': ['text/javascript', readFileSync(BUNDLE, 'utf8')],
      '/blank': ['text/html', '<!doctype html><title>TV</title>'],
      '/offline': ['text/html', offlinePageFor(gateways)],
      '/offline.js': ['text/javascript', readFileSync('dist/client/offline.js', 'utf8')],
    };
    server = createServer(({ url = '' }, response) => {
      const [type, body] = files[url] ?? ['text/plain', ''];
      response.writeHead(url in files ? 200 : 404, { 'content-type': type }).end(body);
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    browser = await chromium.launch({ executablePath: EXECUTABLE, args: ['--no-sandbox', '--disable-dev-shm-usage'] });
    page = await browser.newPage();
    page.on('pageerror', (error) => void pageErrors.push(error.message));
    await page.goto(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`);
    node = createClient({ gateways, user: 'ann', device: 'Node' });
    node.favorites.follow(({ items }) => void (seenByNode = items.map(({ filmId }) => filmId)));
  });
  afterAll(async () => {
    node.close();
    await browser.close();
    server.close();
  });

  const isReady = async (gateway: string): Promise<boolean> => (await fetch(`${gateway}/health/ready`)).ok;
  const addOnPage = async (film: string): Promise<number> => {
    const startMs = performance.now();
    await page.locator('input').fill(film);
    await page.getByRole('button').click();
    await eventually(async () => (await text('outcome')).includes(film), CALL_MS + 1_000, `${film} is added`);
    expect(await text('outcome')).toBe(`added ${film}`);
    return performance.now() - startMs;
  };
  const everybodySees = (film: string): Promise<void> =>
    eventually(
      async () => seenByNode.includes(film) && (await text('list')).split(' ').includes(film),
      CALL_MS,
      `everybody sees ${film}`,
    );

  /**
   * Makes fifty adds and fifty ratings at once, with the given gateway tried first.
   * @returns the list, the number of requests that served the adds, and the largest number of ratings in flight
   */
  const fiftyAtOnce = async (user: string, first: string) => {
    const blank = await browser.newPage();
    await blank.goto(`${page.url()}blank`);
    const result = await blank.evaluate<{ films: string[]; adds: number; ratings: number }>(`(async () => {
      const { createClient } = await import('/client.js');
      const [adds, inFlight, films] = [new Set(), [], ${JSON.stringify(FIFTY)}];
      let client, ratings = 0;
      const counting = (url, init) => {
        if (url.includes('/ratings/') && url.startsWith('${first}')) inFlight.push(init.signal);
        ratings = Math.max(ratings, inFlight.filter(({ aborted }) => !aborted).length);
        return fetch(url, init).finally(() => inFlight.includes(init.signal) && inFlight.splice(inFlight.indexOf(init.signal), 1));
      };
      do client = createClient({ gateways: ${JSON.stringify(gateways)}, user: '${user}', fetch: counting, deadlineMs: 30000 });
      while (client.status.gateway !== '${first}');
      client.onStatus((_, activity) => activity && /^P.*favorites/.test(activity.request) && adds.add(activity.call));
      await Promise.all(films.map((film) => Promise.all([client.favorites.add(film), client.ratings.set(film, 3)])));
      return { films: (await client.favorites.all()).map(({ filmId }) => filmId), adds: adds.size, ratings };
    })()`);
    await blank.close();
    return result;
  };

  it("keeps the order of fifty adds, and leaves no request in the browser's queue", async () => {
    expect(await fiftyAtOnce('fifty', gateways[0]!)).toEqual({ films: FIFTY, adds: 2, ratings: 4 });
  });

  it('shows changes made offline in two windows and after a reload, and sends them except for a conflict', async () => {
    const phone = createClient({ gateways, user: 'offline-page' });
    await phone.favorites.batch({ add: ['a', 'b', 'c'] });
    const context = await browser.newContext();
    context.on('weberror', (error) => void pageErrors.push(error.error().message));
    const [tv, second] = [await context.newPage(), await context.newPage()];
    const shows = (window: Page, films: string) =>
      eventually(async () => (await window.locator('#list').textContent()) === films, 3 * CALL_MS, `the page shows ${films}`);
    await tv.goto(`${page.url()}offline`);
    await shows(tv, 'a b c');
    await tv.waitForFunction("localStorage.getItem('triptych.known.offline-page')");

    // The page itself stays available, as an installed application does.
    await context.route('**/v1/**', (route) => route.abort('internetdisconnected'));
    await Promise.all([tv.reload(), second.goto(tv.url())]);
    await shows(tv, 'a b c');
    await tv.evaluate("Promise.all([client.favorites.add('x'), client.favorites.remove('a'), client.favorites.remove('b')])");
    await shows(second, 'c x');
    await second.evaluate("client.favorites.move('x', 'first')");
    await shows(tv, 'x c');
    await tv.reload();
    await shows(tv, 'x c');

    await phone.favorites.remove('b');
    await phone.favorites.add('b');
    await context.unrouteAll();
    await Promise.all([shows(tv, 'x c b'), shows(second, 'x c b')]);
    await tv.evaluate('client.queue.flush()');
    expect((await phone.favorites.all()).map(({ filmId }) => filmId)).toEqual(['x', 'c', 'b']);
    expect([await tv.locator('#conflicts').textContent(), pageErrors]).toEqual(['b', []]);
    await context.close();
  });

  it('keeps every change that two windows make offline at the same time', async () => {
    const context = await browser.newContext();
    await context.route('**/v1/**', (route) => route.abort('internetdisconnected'));
    const windows = [await context.newPage(), await context.newPage()];
    for (const window of windows) await window.goto(`${page.url()}offline`);
    await Promise.all(
      windows.map((window, at) =>
        window.evaluate(`(async () => { for (let n = 0; n < 100; n++) await client.favorites.add('film-${at}-' + n); })()`),
      ),
    );
    for (const window of windows)
      await expect.poll(() => window.evaluate('client.queue.status.changes.length'), { timeout: 3 * CALL_MS }).toBe(200);
    await context.close();
  });

  it.each([
    ['killed', (zone: string) => cluster.kill(zone), (zone: string) => cluster.start(zone)],
    ['cut off', (zone: string) => wire().inject(zone, 'cut'), (zone: string) => wire().heal(zone)],
    ['paused', (zone: string) => cluster.pause(zone), (zone: string) => cluster.resume(zone)],
  ])('adds films and follows the list while its zone is %s', async (what, harm, undo) => {
    // A gateway is ready before the store nodes of the other zones reach its zone again.
    await sharedCluster();
    await eventually(
      async () => (await Promise.all(gateways.map(isReady))).every(Boolean),
      30_000,
      'the zone of the last test is back',
    );
    await eventually(async () => (await text('zone')) !== '', CALL_MS, 'the page follows the list');
    const zone = await text('zone');
    await harm(zone);
    try {
      const film = `tv-${what.replace(' ', '-')}`;
      const tookMs = await addOnPage(film);
      await node.favorites.add(`node-${film}`);
      await everybodySees(film);
      await everybodySees(`node-${film}`);
      if (what === 'killed') expect((await fiftyAtOnce('fifty-killed', cluster.gateway(zone.at(-1)!))).films).toEqual(FIFTY);
      console.log(`${zone} ${what}: the page added a film in ${tookMs.toFixed(0)} ms`);
    } finally {
      await undo(zone);
    }
    expect(pageErrors).toEqual([]);
  });

  it('takes no connection while it is hidden, and shows what it has missed when it is shown', async () => {
    await eventually(async () => (await text('zone')) !== '', CALL_MS, 'the page follows the list');
    const streams: string[] = [];
    page.on('request', (request) => {
      if (/\/events$/.test(request.url())) streams.push(request.headers()['last-event-id'] ?? 'none');
    });
    let ended = 0;
    page.on('requestfailed', (request) => {
      if (/\/events$/.test(request.url())) ended++;
    });
    await page.keyboard.press('F8');
    await eventually(() => ended > 0, CALL_MS, 'the stream has ended');
    expect(await text('zone')).toBe('');
    await node.favorites.add('while-hidden');
    await eventually(() => seenByNode.includes('while-hidden'), CALL_MS, 'the film is in the list');
    expect([streams, (await text('list')).includes('while-hidden')]).toEqual([[], false]);
    await page.keyboard.press('F8');
    await everybodySees('while-hidden');
    expect(streams[0]).toMatch(/^[\w-]{20,}$/);
  });

  let faults: ZoneFaults | undefined;
  const wire = () => (faults ??= new ZoneFaults(cluster.connection, cluster));

  it('has its session back after a reload', async () => {
    const requests: (string | undefined)[] = [];
    page.on('request', (request) => {
      if (request.method() === 'GET' && request.url().endsWith('/events')) requests.push(request.headers()['session-token']);
    });
    await page.reload();
    await eventually(() => requests.length > 0, CALL_MS, 'the page follows the list');
    expect(requests[0]).toMatch(/^[\w-]{20,}$/);
  });
});
