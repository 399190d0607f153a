/** Opens the console of a real cluster in a real browser, with the URL that `npm start` prints. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { ConsoleState } from '@app/contracts';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { lacks } from '../../support/capability.js';
import { launchBrowser, NO_BROWSER } from '../../support/chromium.js';
import { eventually } from '../../support/local-cluster.js';

const program = path.resolve('dist/apps/cli/main.js');
const START_TIMEOUT_MS = 240_000;
/** Enough for a page on a busy machine. */
const SHOWN_WITHIN_MS = 30_000;

describe.skipIf(lacks('chromium', NO_BROWSER))('the console', () => {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-console-'));
  let cluster: ChildProcess;
  let output = '';
  let url = '';
  let browser: Browser;
  let page: Page;
  let viewer: ChildProcess | undefined;
  let load: NodeJS.Timeout | undefined;
  /** Errors in the browser's console, and failed requests. */
  const browserErrors: string[] = [];

  beforeAll(async () => {
    cluster = spawn(process.execPath, [program, 'start', '--port', '0', '--data', path.join(directory, 'data'), '--faults'], {
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    for (const stream of [cluster.stdout!, cluster.stderr!]) stream.on('data', (chunk: Buffer) => (output += String(chunk)));
    await eventually(() => /^ready$/m.test(output) || cluster.exitCode !== null, START_TIMEOUT_MS, 'the cluster is ready');
    url = /^Console +(\S+)$/m.exec(output)?.[1] ?? '';
    browser = await launchBrowser();
    page = await browser.newPage({ viewport: { width: 1280, height: 900 }, colorScheme: 'light' });
    page.setDefaultTimeout(SHOWN_WITHIN_MS);
    page.on('console', (message) => {
      if (message.type() === 'error') browserErrors.push(message.text());
    });
    page.on('pageerror', (error) => void browserErrors.push(error.message));
    // It is fine if the page itself closes a stream.
    page.on('requestfailed', (request) => {
      const reason = request.failure()?.errorText;
      if (reason !== 'net::ERR_ABORTED') browserErrors.push(`${request.url()}: ${reason}`);
    });
  }, START_TIMEOUT_MS + 60_000);
  afterAll(async () => {
    clearInterval(load);
    viewer?.kill('SIGKILL');
    await browser?.close();
    if (cluster?.exitCode === null) {
      cluster.kill('SIGTERM');
      await once(cluster, 'exit');
    }
    rmSync(directory, { recursive: true, force: true });
  }, 60_000);

  const badge = (zone: string) => page.locator(`[data-zone=${zone}]`);
  const shows = (zone: string, word: string) => badge(zone).filter({ hasText: word }).waitFor();
  const verdict = (level: string, text: string) => page.locator(`.headline.${level} .summary`, { hasText: text }).waitFor();
  const failure = (text: string) => page.locator('.said.failed', { hasText: text });
  const buttonBoxes = async () => Promise.all((await page.locator('.overview button').all()).map((one) => one.boundingBox()));
  const replicas = () => page.getByRole('table', { name: /^Favorites of/ });

  it('opens with the printed URL, and removes the token from the address bar', async () => {
    expect(url).toMatch(/^http:\/\/127\.0\.0\.1:\d+\/#token=[\w-]{43}$/);
    await page.goto(url);
    await page.getByText('live', { exact: true }).waitFor();
    expect(page.url()).toBe(new URL('/', url).href);
    // A reload works without the token in the URL.
    await page.reload();
    await page.getByText('live', { exact: true }).waitFor();
    // Without a token nothing of the cluster is shown.
    const stranger = await browser.newPage();
    await stranger.goto(new URL('/', url).href);
    await stranger.getByText('Open the URL that the cluster printed').waitFor();
    expect(await stranger.getByRole('heading').allTextContents()).toEqual(['Triptych']);
    await stranger.goto(`${url}é`);
    await stranger.getByText('The token is wrong').waitFor();
    // Opening the printed URL in the same tab shows it.
    await stranger.goto(url);
    await stranger.getByText('live', { exact: true }).waitFor();
    expect(stranger.url()).not.toContain('token');
    await stranger.close();
  });

  it('shows three zones and six nodes, with names for screen readers', async () => {
    await page.getByRole('img', { name: 'Ring of 6 nodes in 3 zones: zone-a up, zone-b up, zone-c up' }).waitFor();
    await verdict('healthy', 'survives the loss of any zone');
    expect(await page.getByRole('heading', { level: 3 }).allTextContents()).toEqual(['zone-a', 'zone-b', 'zone-c']);
    const nodes = page.getByRole('region', { name: 'Store nodes' }).getByRole('rowheader');
    expect(await nodes.allTextContents()).toEqual(['a1 zone-a', 'a2 zone-a', 'b1 zone-b', 'b2 zone-b', 'c1 zone-c', 'c2 zone-c']);
    const tree = await page.getByRole('main').ariaSnapshot();
    for (const name of [
      'heading "Triptych" [level=1]',
      'status',
      'button "Kill zone-a"',
      'button "Pause zone-b"',
      'button "Slow zone-c"',
      'button "Cut zone-a"',
      'button "Heal zone-b"',
      'textbox "User"',
      'combobox "Film for ann"',
      'combobox "Through"',
      'button "Add for ann"',
    ]) {
      expect(tree).toContain(name);
    }
  });

  it('shows live figures of each zone', async () => {
    const gateways = /^Gateways +(.+)$/m.exec(output)![1]!.split(/ +/);
    let turn = 0;
    // Enough requests that every zone has some in every second.
    load = setInterval(() => {
      const [gateway, method] = [gateways[turn % gateways.length]!, turn % 7 === 0 ? 'PUT' : 'GET'];
      const film = method === 'PUT' ? '/heat-1995' : '';
      fetch(`${gateway}/v1/users/device-${turn++ % 40}/favorites${film}`, { method, signal: AbortSignal.timeout(5_000) }).catch(
        () => {},
      );
    }, 60);
    for (const zone of ['zone-a', 'zone-b', 'zone-c']) {
      const figures = page.getByRole('region', { name: zone }).getByRole('definition');
      await figures
        .nth(0)
        .filter({ hasText: /^[1-9]/ })
        .waitFor();
      await figures
        .nth(3)
        .filter({ hasText: /^[\d.]+ m?s$/ })
        .waitFor();
      expect(await figures.count()).toBe(4);
    }
  });

  it('adds a film through one zone and shows it in all three replicas', async () => {
    await page.getByRole('textbox', { name: 'User' }).fill('console-tester');
    await page.getByRole('button', { name: 'Watch' }).click();
    await page.getByText('Favorites of console-tester.').waitFor();
    await page.getByRole('combobox', { name: 'Film' }).fill('fargo-1996');
    await page.getByRole('combobox', { name: 'Through' }).selectOption('zone-a');
    await page.getByRole('button', { name: 'Add' }).click();
    const line = replicas().getByRole('row', { name: /^fargo-1996/ });
    await line.waitFor();
    await page.getByText('All 3 replicas agree.').waitFor();
    const cells = await line.getByRole('cell').allTextContents();
    expect(cells).toHaveLength(3);
    expect(new Set(cells.map((cell) => /^[0-9a-f]{4}:1 /.exec(cell)?.[0])).size).toBe(1);
    await page
      .getByRole('status')
      .filter({ hasText: /^Adding fargo-1996 for console-tester through zone-a took .*: quorum, [23]\/3 replicas in zone-/ })
      .waitFor();
    await page.getByRole('listitem').filter({ hasText: 'add fargo-1996 for console-tester through zone-a: 200' }).waitFor();
  });

  it('changes only the list that it shows, and says why it rejects a user id', async () => {
    const user = page.getByRole('textbox', { name: 'User' });
    await user.fill('bob');
    await page.getByRole('button', { name: 'Remove for console-tester' }).click();
    await failure('Nothing was changed: the page shows the list of console-tester').waitFor();
    for (const [id, cause] of [
      ['José', 'contains "é"'],
      ['x'.repeat(129), 'has 129 characters'],
    ] as const) {
      await user.fill(id);
      await user.press('Enter');
      await failure(cause).waitFor();
    }
    expect(
      await replicas()
        .getByRole('row', { name: /^fargo-1996/ })
        .count(),
    ).toBe(1);
    await user.fill('console-tester');
    await page.getByRole('button', { name: 'Dismiss' }).click();
  });

  it('marks replicas that differ only beyond the first 200 films', async () => {
    // The stream is canned, because real replicas would be repaired before the page could show the difference.
    const stream = await fetch(new URL('/console/events?user=console-tester', url), {
      headers: { authorization: `Bearer ${url.split('=')[1]}` },
    });
    let text = '';
    for await (const chunk of stream.body!.pipeThrough(new TextDecoderStream())) if (/^data: .*\n/m.test((text += chunk))) break;
    const state = JSON.parse(/^data: (.*)/m.exec(text)![1]!) as ConsoleState;
    for (const [at, { row }] of state.list!.replicas.entries())
      Object.assign(row!, { itemCount: at === 0 ? 240 : 241, digest: at === 0 ? 'other' : 'same' });
    const other = await browser.newPage();
    await other.route('**/console/events*', (route) =>
      route.fulfill({ body: `event: state\ndata: ${JSON.stringify(state)}\n\n` }),
    );
    await other.goto(url);
    await other.getByText('The replicas differ beyond the films that are shown.').waitFor();
    expect(await other.locator('tbody tr.different > *').allTextContents()).toEqual([
      'films that are not shown',
      '239 more',
      '240 more',
      '240 more',
    ]);
    await other.close();
  });

  it('can kill and heal a zone by keyboard, and shows it as dead while the others serve', async () => {
    await page.getByRole('heading', { name: 'Triptych' }).click();
    const focused = () =>
      page.evaluate(() => (globalThis as any).document.activeElement?.getAttribute('aria-label') as string | null);
    for (let presses = 0; (await focused()) !== 'Kill zone-b'; presses++) {
      expect(presses).toBeLessThan(40);
      await page.keyboard.press('Tab');
    }
    await page.keyboard.press('Enter');
    await shows('zone-b', 'dead');
    await page.getByRole('img', { name: 'Ring of 6 nodes in 3 zones: zone-a up, zone-b dead, zone-c up' }).waitFor();
    // The focus has not moved.
    expect(await focused()).toBe('Kill zone-b');

    await page.getByRole('combobox', { name: 'Film' }).fill('brazil-1985');
    await page.getByRole('combobox', { name: 'Through' }).selectOption('zone-c');
    await page.getByRole('button', { name: 'Add' }).click();
    await replicas()
      .getByRole('row', { name: /^brazil-1985/ })
      .filter({ hasText: 'no response' })
      .waitFor();
    await page.emulateMedia({ colorScheme: 'dark' });
    await picture('dark');
    await page.emulateMedia({ colorScheme: 'light' });

    await page.getByRole('button', { name: 'Heal zone-b' }).press('Enter');
    await badge('zone-b').filter({ hasText: 'up' }).filter({ hasNotText: 'partly' }).waitFor({ timeout: 120_000 });
    // Hints deliver what it missed.
    await replicas()
      .getByRole('row', { name: /^brazil-1985/ })
      .filter({ hasNotText: 'no response' })
      .waitFor({ timeout: 120_000 });
    await page.getByText('All 3 replicas agree.').waitFor({ timeout: 120_000 });
  });

  it('can cut off a zone and heal it, and no button moves', async () => {
    await page.locator('.headline').scrollIntoViewIfNeeded();
    const before = await buttonBoxes();
    await page.getByRole('button', { name: 'Cut zone-c' }).click();
    await shows('zone-c', 'cut off');
    expect(await page.getByRole('img', { name: /^Ring/ }).getAttribute('aria-label')).toContain('zone-c cut off');
    await verdict('negative', 'does not survive the loss of zone-a or zone-b');
    expect(await buttonBoxes()).toEqual(before);
    // Nor do the widest figures move one.
    const widen = (figures: { style: { minWidth: string } }[], width: string) =>
      figures.forEach(({ style }) => (style.minWidth = width));
    await page.locator('.figures dd').evaluateAll(widen, '5em');
    expect(await buttonBoxes()).toEqual(before);
    await page.locator('.figures dd').evaluateAll(widen, '');
    await page.getByRole('button', { name: 'Heal zone-c' }).click();
    await verdict('healthy', 'survives the loss of any zone');
  });

  it('fits on a phone that is 375 pixels wide', async () => {
    if (process.env['TRIPTYCH_PICTURES']) await page.locator('.said.done').waitFor({ state: 'detached' });
    await picture('light');
    await page.setViewportSize({ width: 375, height: 812 });
    const widths = await page.evaluate(() => {
      const { documentElement, body } = (globalThis as any).document;
      return [documentElement.scrollWidth, body.scrollWidth] as number[];
    });
    expect(Math.max(...widths)).toBeLessThanOrEqual(375);
    for (const button of await page.getByRole('button').all()) {
      const box = await button.boundingBox();
      expect(box!.x + box!.width).toBeLessThanOrEqual(375);
      expect(box!.height).toBeGreaterThanOrEqual(40);
    }
    await picture('phone');
  });

  it('with two paused zones, is not green, and shows a failed add on the screen of a phone', async () => {
    for (const zone of ['zone-a', 'zone-b']) await page.getByRole('button', { name: `Pause ${zone}` }).click();
    await verdict('negative', 'some lists may be unavailable now');
    await shows('zone-c', 'no quorum');
    await page.locator('#verdict .bad', { hasText: 'Too few replicas are ready for a quorum' }).waitFor();
    await page.getByRole('button', { name: 'Add' }).click();
    const box = (await failure('Adding brazil-1985 for console-tester through zone-c failed: 50').boundingBox())!;
    expect([box.x >= 0, box.y >= 0, box.x + box.width <= 375, box.y + box.height <= 812]).toEqual([true, true, true, true]);
    await picture('phone-failure');
    await page.getByRole('button', { name: 'Dismiss' }).click();
    for (const zone of ['zone-a', 'zone-b']) await page.getByRole('button', { name: `Heal ${zone}` }).click();
    await verdict('healthy', 'survives the loss of any zone');
  });

  it('`triptych console` has no controls, and shows service circuits and all replicas at 390 pixels', async () => {
    viewer = spawn(process.execPath, [program, 'console', '--data', path.join(directory, 'data')], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    const [line] = (await once(viewer.stdout!, 'data')) as [Buffer];
    const [, origin, token] = /^Console +(http:\/\/127\.0\.0\.1:\d+)\/#token=([\w-]{43})\n$/.exec(String(line))!;
    const phone = await browser.newPage({ viewport: { width: 390, height: 844 } });
    phone.setDefaultTimeout(SHOWN_WITHIN_MS);
    phone.on('pageerror', (error) => void browserErrors.push(error.message));
    await phone.goto(`${origin}/#token=${token}`);
    await phone.getByText('This console is read-only.').waitFor();
    expect(await phone.getByRole('button').allTextContents()).toEqual(['Watch']);
    const kill = await fetch(`${origin}/console/zones/zone-a/kill`, {
      method: 'POST',
      headers: { authorization: `Bearer ${token}` },
    });
    expect([kill.status, (await fetch(`${origin}/console/events`)).status]).toEqual([404, 401]);

    await phone.getByRole('textbox', { name: 'User' }).fill('console-tester');
    await phone.getByRole('button', { name: 'Watch' }).click();
    for (const name of [/^fargo-1996/, /^bookmarks/]) {
      const cells = phone.getByRole('row', { name }).getByRole('cell');
      await cells.nth(2).waitFor();
      for (const cell of await cells.all()) {
        const { x, width } = (await cell.boundingBox())!;
        expect([x > 0, width > 80, x + width < 390]).toEqual([true, true, true]);
      }
    }

    await phone.getByRole('textbox', { name: 'User' }).fill('x'.repeat(128));
    await phone.getByRole('button', { name: 'Watch' }).click();
    await phone.getByText('Favorites of xxx').waitFor();
    expect(await phone.evaluate(() => (globalThis as any).document.documentElement.scrollWidth as number)).toBe(390);

    viewer.kill('SIGSTOP');
    await phone.locator('.lost .headline.unknown', { hasText: "The console's server does not respond." }).waitFor();
    viewer.kill('SIGCONT');
    await phone.getByText('live', { exact: true }).waitFor();

    viewer.kill('SIGINT');
    expect(await once(viewer, 'exit')).toEqual([0, null]);
    await phone.close();
  });

  it('causes no errors in the browser, and says so when it loses the cluster', async () => {
    expect(browserErrors).toEqual([]);
    // The page must not keep showing the last state.
    cluster.kill('SIGTERM');
    await once(cluster, 'exit');
    await page.getByText('connection lost, reconnecting …').waitFor();
  });

  /** Takes a screenshot. To renew those of the docs, set TRIPTYCH_PICTURES to docs/images. */
  async function picture(name: string): Promise<void> {
    const folder = process.env['TRIPTYCH_PICTURES'] ?? directory;
    const bytes = await page.screenshot({ path: path.join(folder, `console-${name}.png`) });
    expect(bytes.length).toBeLessThan(200_000);
  }
});
