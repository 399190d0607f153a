/** `triptych start --regions 2` as a user meets it: the commands, the TV and the console, in a real browser. */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterAll, describe, expect, it } from 'vitest';
import { lacks } from '../../support/capability.js';
import { launchBrowser, NO_BROWSER } from '../../support/chromium.js';
import { eventually } from '../../support/local-cluster.js';
import { patientFetch } from '../../support/patient-requests.js';

const PROGRAM = path.resolve('dist/apps/cli/main.js');
const WITHIN_MS = 60_000;
const TEST_MS = 300_000;

const directory = mkdtempSync(path.join(tmpdir(), 'triptych-regions-'));
let cluster: ChildProcess | undefined;
let output = '';

async function stop(): Promise<void> {
  if (cluster?.kill('SIGTERM')) await once(cluster, 'exit');
}

async function start(...flags: string[]): Promise<void> {
  await stop();
  output = '';
  const child = (cluster = spawn(process.execPath, [PROGRAM, 'start', '--port', '0', '--data', directory, ...flags]));
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk: Buffer) => (output += String(chunk)));
  await eventually(() => /^ready$/m.test(output) || child.exitCode !== null, TEST_MS, 'the cluster is ready');
  expect(output).toMatch(/^ready$/m);
}

/** Returns a URL that the start printed for a region. */
const printed = (label: string, region: 1 | 2): string =>
  [...output.matchAll(new RegExp(`^${label} +(\\S+)$`, 'gm'))][region - 1]![1]!;
const triptych = async (...args: string[]): Promise<string> =>
  (await promisify(execFile)(process.execPath, [PROGRAM, ...args, '--data', directory])).stdout;
const list = (region: 1 | 2): string => `${printed('Round robin', region)}/v1/users/ann/favorites`;
const add = async (region: 1 | 2, film: string) =>
  expect((await patientFetch(`${list(region)}/${film}`, { method: 'PUT' })).ok).toBe(true);
const filmsIn = async (region: 1 | 2): Promise<string[]> =>
  ((await (await patientFetch(list(region))).json()) as { items: { filmId: string }[] }).items.map(({ filmId }) => filmId);
const shows = (region: 1 | 2, film: string): Promise<void> =>
  eventually(async () => (await (await fetch(list(region))).text()).includes(film), WITHIN_MS, `region-${region} shows ${film}`);

afterAll(async () => {
  await stop();
  rmSync(directory, { recursive: true, force: true });
}, WITHIN_MS);

describe('two local regions', { timeout: TEST_MS }, () => {
  it('replicate in both directions, and a killed region catches up', async () => {
    await start('--regions', '2', '--nodes-per-zone', '1', '--faults');
    await add(2, 'fargo-1996');
    await shows(1, 'fargo-1996');
    await triptych('process', 'kill', 'region-2');
    await add(1, 'brazil-1985');
    expect(await triptych('status')).toContain(`for the region region-2, use --data ${directory}`);
    await triptych('process', 'start', 'region-2');
    await shows(2, 'brazil-1985');
  });

  it.skipIf(lacks('chromium', NO_BROWSER))(
    'appear on the TV and in the console, and the TV survives the loss of its own',
    async () => {
      const browser = await launchBrowser();
      try {
        const errors: string[] = [];
        const open = async (url: string) => {
          const page = await browser.newPage({ viewport: { width: 1280, height: 720 } });
          page.setDefaultTimeout(WITHIN_MS);
          page.on('pageerror', ({ message }) => errors.push(message));
          await page.goto(url);
          return page;
        };
        const [tv, web] = [await open(printed('TV', 1)), await open(printed('Console', 2))];
        const badge = (region: string, text: string) => web.locator(`[data-region=${region}]`, { hasText: text }).waitFor();
        await tv.getByText(/everything from region-2 up to \d+ s ago is here/).waitFor();
        await web.getByText('has all writes of region-1 before').waitFor();

        await web.getByRole('button', { name: 'Cut region-1' }).click();
        // Each of two regions reports that it cannot reach the other.
        await tv.locator('.light.region.cut').nth(1).waitFor();
        await web.locator('.region.own dd', { hasText: 'down' }).waitFor();
        await web.getByRole('button', { name: 'Heal region-1' }).click();
        await tv.locator('.light.region.cut').first().waitFor({ state: 'detached' });
        await web.locator('.region.own dd', { hasText: 'up' }).waitFor();
        const pictures = process.env['TRIPTYCH_PICTURES'];
        if (pictures) await web.screenshot({ path: path.join(pictures, 'console-regions.png') });

        await tv.getByRole('button', { name: 'Take region-1 down' }).click();
        await badge('region-1', 'dead');
        await tv.getByText('my list from region-2').waitFor();
        // The status line is no evidence: it omits a write whose response was lost, and which a later read found.
        await tv.locator('[data-film=fargo-1996]').first().click();
        await tv.getByRole('button', { name: 'Remove from my list' }).click();
        await eventually(async () => (await filmsIn(2)).join() === 'brazil-1985', WITHIN_MS, 'region-2 has the removal');
        await tv.locator('.light.region.dead').waitFor();
        await tv.getByRole('button', { name: 'Bring region-1 back' }).click();
        await badge('region-1', '● up');
        expect(errors).toEqual([]);
      } finally {
        await browser.close();
      }
    },
  );

  it('remain linked after a restart on other ports, with TLS', async () => {
    await start('--tls');
    expect(output).toContain('Linked the regions');
    await add(1, 'amadeus-1984');
    await add(2, 'heat-1995');
    await Promise.all([shows(2, 'amadeus-1984'), shows(1, 'heat-1995')]);
  });
});
