/**
 * The TV of `npm start` in a real browser: films are added with a remote control's keys while a zone dies, and another window shows
 * them. The tests in the folder `tv` run first, on the same cluster.
 */
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { isEs2018 } from '../../repository/chromium-68.js';
import { lacks } from '../../support/capability.js';
import { launchBrowser, NO_BROWSER } from '../../support/chromium.js';
import { eventually } from '../../support/local-cluster.js';
import { patientFetch } from '../../support/patient-requests.js';
import { keyboardTests } from './tv/keyboard.js';
import { messageTests } from './tv/messages.js';
import { positionTests } from './tv/positions.js';
import { expectReadable, SHOWN_WITHIN_MS, Viewer } from './tv/viewer.js';

const PROGRAM = path.resolve('dist/apps/cli/main.js');
const START_TIMEOUT_MS = 240_000;
const PAGE_MAX_BYTES = 212_000;
const PICTURE_MAX_BYTES = 150_000;
/** What Chromium 68 did not have. */
const NEWER = `for (const [owner, names] of [
  [Array.prototype, ['at', 'flat', 'flatMap', 'findLast', 'toSorted', 'toSpliced', 'with']], [String.prototype, ['at', 'matchAll', 'replaceAll']],
  [Object, ['fromEntries', 'hasOwn', 'groupBy']], [Promise, ['any', 'allSettled', 'withResolvers', 'try']], [AbortSignal, ['timeout', 'any', 'abort']],
  [self, ['structuredClone', 'queueMicrotask']],
]) for (const name of names) delete owner[name];`;

describe.skipIf(lacks('chromium', NO_BROWSER))('the TV', () => {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-tv-'));
  let cluster: ChildProcess;
  let output = '';
  let url = '';
  let gateways: string[] = [];
  const site = { url, gateways, newTv };
  let browser: Browser;
  let tv: Page;
  let otherTv: Page;
  const pageErrors: string[] = [];

  async function newTv(options: { readonly width: number; readonly height: number }): Promise<Page> {
    const page = await browser.newPage({ viewport: options });
    page.setDefaultTimeout(SHOWN_WITHIN_MS);
    page.on('pageerror', (error) => void pageErrors.push(error.stack ?? error.message));
    await page.addInitScript(NEWER);
    return page;
  }

  beforeAll(async () => {
    const flags = ['--port', '0', '--nodes-per-zone', '1', '--data', path.join(directory, 'data'), '--faults'];
    cluster = spawn(process.execPath, [PROGRAM, 'start', ...flags], { stdio: ['ignore', 'pipe', 'pipe'] });
    for (const stream of [cluster.stdout!, cluster.stderr!]) stream.on('data', (chunk: Buffer) => (output += String(chunk)));
    await eventually(() => /^ready$/m.test(output) || cluster.exitCode !== null, START_TIMEOUT_MS, 'the cluster is ready');
    url = /^TV +(\S+)$/m.exec(output)?.[1] ?? '';
    gateways = /^Gateways +(.+)$/m.exec(output)![1]!.split(/ +/);
    Object.assign(site, { url, gateways });
    browser = await launchBrowser();
  }, START_TIMEOUT_MS + 60_000);
  afterAll(async () => {
    await browser?.close();
    if (cluster?.exitCode === null) {
      cluster.kill('SIGTERM');
      await once(cluster, 'exit');
    }
    rmSync(directory, { recursive: true, force: true });
  }, 60_000);

  const row = (page: Page, name: string) => page.getByRole('row', { name, exact: true });
  const cards = (page: Page, name: string) => row(page, name).getByRole('gridcell');
  const titles = (page: Page, name: string) =>
    cards(page, name).evaluateAll((all: any[]) => all.map((card) => card.dataset.film as string));
  const focused = (page: Page) =>
    page.evaluate(() => {
      const { textContent, dataset } = (globalThis as any).document.activeElement;
      return [textContent, dataset.film ?? dataset.button] as string[];
    });
  async function press(...keys: string[]): Promise<void> {
    for (const key of keys) await tv.keyboard.press(key);
  }

  it('draws its first picture with one request, in the JavaScript of Chromium 68, even if no gateway answers', async () => {
    const page = await newTv({ width: 1280, height: 720 });
    const requests: string[] = [];
    page.on('request', (request) => {
      if (!request.url().startsWith('data:')) requests.push(request.url());
    });
    for (const gateway of gateways) await page.route(`${gateway}/**`, (route) => route.abort());
    // As somebody opens it who does not have the token.
    const address = url.replace(/#.*/, '');
    const response = await page.goto(address);
    await row(page, 'My list').waitFor();
    expect(requests.filter((one) => !gateways.some((gateway) => one.startsWith(gateway)))).toEqual([address]);
    const html = await response!.text();
    expect(html.length).toBeLessThan(PAGE_MAX_BYTES);
    expect(isEs2018(/<script>([^]*)<\/script>/.exec(html)![1]!)).toBe(true);
    await page.close();
  });

  describe('positions', () => {
    positionTests(site);
  });
  describe('messages', () => {
    messageTests(site);
  });
  describe('the keyboard', () => {
    keyboardTests(site);
  });

  it('adds a film by keys, and another window shows it', async () => {
    [tv, otherTv] = await Promise.all([newTv({ width: 1280, height: 720 }), newTv({ width: 390, height: 844 })]);
    await Promise.all([tv.goto(url), otherTv.goto(url.replace(/#.*/, ''))]);
    expect(tv.url()).not.toContain('token');
    await cards(tv, 'Top rated').nth(6).waitFor();
    await press('ArrowRight', 'ArrowRight', 'Enter', 'Enter');
    // At once: the answer takes longer.
    expect(await titles(tv, 'My list')).toEqual(['inception-2010']);
    await tv.getByRole('status').filter({ hasText: 'Inception is in my list' }).waitFor();
    await tv.getByText(/^Inception added through zone-[abc] in \d+ ms · my list from zone-[abc]$/).waitFor();
    await cards(otherTv, 'My list').waitFor();
    expect(await titles(otherTv, 'My list')).toEqual(['inception-2010']);
  });

  it('goes on when the zone that it uses is taken down', async () => {
    const zone = /through (zone-[abc])/.exec(await tv.getByRole('region', { name: 'Zones' }).innerText())![1]!;
    await press('ArrowUp', ...Array<string>('abc'.indexOf(zone.at(-1)!) + 1).fill('ArrowRight'), 'Enter');
    await tv.getByRole('button', { name: `Bring ${zone} back` }).waitFor();
    await press('ArrowDown');

    await press('ArrowDown', 'ArrowRight', 'ArrowRight', 'Enter', 'Enter');
    expect(await titles(tv, 'My list')).toEqual(['the-dark-knight-2008', 'inception-2010']);
    expect(await focused(tv)).toEqual([expect.stringContaining('Remove from my list'), 'list']);
    await cards(otherTv, 'My list').nth(1).waitFor();
    await tv.locator('.unsure').first().waitFor({ state: 'detached' });
    expect(await titles(otherTv, 'My list')).toEqual(['the-dark-knight-2008', 'inception-2010']);
    const [gateway] = gateways.filter((_, index) => index !== 'abc'.indexOf(zone.at(-1)!));
    const list = (await (await patientFetch(`${gateway}/v1/users/ann/favorites`)).json()) as { items: { filmId: string }[] };
    expect(list.items.map(({ filmId }) => filmId)).toEqual(['the-dark-knight-2008', 'inception-2010']);
    expect(pageErrors).toEqual([]);
    // Another device fills the list for the picture.
    const more = ['the-matrix-1999', 'fargo-1996', 'grease-1978', 'toy-story-3-2010', 'the-godfather-1972'];
    for (const film of more) await patientFetch(`${gateway}/v1/users/ann/favorites/${film}`, { method: 'PUT' });
    await cards(tv, 'My list').nth(6).waitFor();
    await picture();
  });

  it('finds a film although its title is mistyped', async () => {
    await tv.keyboard.type('casablnca');
    await row(tv, 'Results for “casablnca”')
      .getByRole('gridcell', { name: /^Casablanca, / })
      .waitFor();
    await press('ArrowDown', 'Enter', 'Enter', 'Escape', 'ArrowDown');
    expect((await titles(tv, 'My list'))[0]).toBe('casablanca-1941');
    expect(pageErrors).toEqual([]);
  });

  const catalog = (...args: string[]) =>
    promisify(execFile)(process.execPath, [PROGRAM, 'catalog', ...args, '--data', path.join(directory, 'data')]);

  it('says so when the catalog becomes empty', async () => {
    await otherTv.goto(url.replace(/(#.*)?$/, '?user=bob'));
    await cards(otherTv, 'Top rated').first().waitFor();
    await catalog('remove', '--all', '--yes');
    await otherTv.getByRole('heading', { name: 'No films yet' }).waitFor();
    expect(await otherTv.getByRole('rowheader').allTextContents()).toEqual(['My list']);
  });

  it('follows a new catalog in its rows and its search, and shows the posters that load', async () => {
    const referrers: (string | undefined)[] = [];
    const posters = createServer(({ url: file, headers }, response) => {
      referrers.push(headers.referer);
      if (file !== '/poster.svg') return void response.writeHead(404).end();
      response.writeHead(200, { 'content-type': 'image/svg+xml' });
      response.end(
        '<svg xmlns="http://www.w3.org/2000/svg" width="200" height="300"><circle cx="100" cy="150" r="90" fill="gold"/></svg>',
      );
    }).listen(0, '127.0.0.1');
    await once(posters, 'listening');
    const at = `http://127.0.0.1:${(posters.address() as AddressInfo).port}`;
    const films = [
      { id: 'casablanca-1941', title: 'Casablanca restored', genre: 'Noir', posterUrl: `${at}/poster.svg` },
      {
        id: 'broken',
        title: 'Harbour <img src=x>',
        genre: 'Noir',
        year: 2001,
        posterUrl: `${at}/missing.png?"onerror="alert(1)`,
      },
      { id: 'plain', title: 'Harbour lights', genre: 'Noir', year: 1960 },
    ];
    writeFileSync(path.join(directory, 'films.json'), JSON.stringify(films));
    await tv.getByRole('searchbox').fill('harbour');
    await row(tv, 'No films match “harbour”').waitFor();
    await catalog('import', path.join(directory, 'films.json'));

    await row(tv, 'Results for “harbour”')
      .getByRole('gridcell', { name: /^Harbour <img src=x>, / })
      .waitFor();
    await row(tv, 'My list')
      .getByRole('gridcell', { name: /^Casablanca restored, / })
      .locator('img.loaded')
      .waitFor();
    await cards(tv, 'Noir').nth(2).waitFor();
    await eventually(() => referrers.length >= 2, SHOWN_WITHIN_MS, 'both posters are requested');
    const opacities = await tv
      .locator('[data-film=broken] img')
      .evaluateAll((all: any[]) => all.map((image) => (globalThis as any).getComputedStyle(image).opacity as string));
    expect([new Set(opacities), new Set(referrers), pageErrors]).toEqual([new Set(['0']), new Set([undefined]), []]);
    posters.close();
  });

  it('does not show an empty list while two zones are down', async () => {
    await tv
      .getByRole('button', { name: /Take zone-. down/ })
      .first()
      .click();
    await tv
      .getByRole('button', { name: /Bring zone-. back/ })
      .nth(1)
      .waitFor();
    const viewer = await Viewer.open(site, 'unseen');
    await expectReadable(viewer, 'could not be loaded yet');
    await viewer.page.waitForResponse((response) => response.url().includes('/favorites') && response.status() >= 500);
    expect([await viewer.page.getByText('Films you add appear here').count(), pageErrors]).toEqual([0, []]);
  });

  /** To renew the picture of the README, set TRIPTYCH_PICTURES to docs/images. */
  async function picture(): Promise<void> {
    const folder = process.env['TRIPTYCH_PICTURES'] ?? directory;
    const bytes = await tv.screenshot({ path: path.join(folder, 'tv.jpg'), type: 'jpeg', quality: 84 });
    expect(bytes.length).toBeLessThan(PICTURE_MAX_BYTES);
  }
});
