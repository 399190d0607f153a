/** `triptych console` on an operator's machine, while three production hosts suffer faults that it has not injected. */
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import { fetch } from 'undici';
import { expect, it, onTestFinished } from 'vitest';
import { lacks } from '../../support/capability.js';
import { launchBrowser, NO_BROWSER } from '../../support/chromium.js';
import { Dialer } from '../../support/hosts/dialer.js';
import { whyNoNamespaces } from '../../support/hosts/host-network.js';
import { threeHosts } from '../../support/hosts/three-hosts.js';

const PATIENCE = { timeout: 90_000, interval: 250 };
const CONSOLE_PORT = 4_000;

it.skipIf(lacks('namespaces', whyNoNamespaces()) || lacks('chromium', NO_BROWSER))(
  'shows the verdict of status under a partition, full disks and a full stop',
  async () => {
    const { network, a, b, c, laptop, start, triptych, create } = await threeHosts('disk/data');
    const servers = [];
    for (const host of [a, b, c]) {
      await host.shell('mkdir disk; mount -t tmpfs -o size=200m disk disk');
      await create(host, 1);
      servers.push(start(host, 'serve'));
    }
    await triptych(a, 'status', '--wait', '2m');
    await triptych(laptop, 'context', 'add', 'films', await triptych(a, 'invite', '--operator', 'ann'));
    const viewer = start(laptop, 'console', '--port', String(CONSOLE_PORT));
    await expect.poll(() => viewer.output(), PATIENCE).toMatch(/#token=\S+\n/);

    // The browser runs outside the laptop's network, so it needs a tunnel.
    const dialer = new Dialer(laptop);
    const tunnel = createServer((outer) => {
      outer.on('error', () => {});
      dialer.connect('127.0.0.1', CONSOLE_PORT).then(
        (inner) => pipeline(outer, inner, outer, () => {}),
        () => outer.destroy(),
      );
    });
    await once(tunnel.listen(0, '127.0.0.1'), 'listening');
    const browser = await launchBrowser();
    onTestFinished(() => browser.close().finally(() => tunnel.close()));
    const page = await browser.newPage({ viewport: { width: 1280, height: 900 } });
    await page.goto(`http://127.0.0.1:${(tunnel.address() as AddressInfo).port}/${/#token=\S+/.exec(viewer.output())![0]}`);

    const shown = async () => ({
      headline: `${await page.locator('.headline').getAttribute('class')}: ${await page.locator('.summary').textContent()}`,
      zones: (await page.locator('[data-zone]').allTextContents()).map((text) => text.slice(2)),
      list: await page.locator('#verdict strong').getAttribute('class'),
    });
    const shows = (expected: Partial<Awaited<ReturnType<typeof shown>>>) => expect.poll(shown, PATIENCE).toMatchObject(expected);
    const add = async (): Promise<string> => {
      const url = 'http://c.example:3000/v1/users/ann/favorites/heat-1995';
      const response = await fetch(url, { method: 'PUT', dispatcher: dialer.dispatcher });
      return ((await response.json()) as { code?: string }).code ?? String(response.status);
    };
    const expectStatus = async (text: string): Promise<void> => {
      const { code, output } = await start(laptop, 'status').ended;
      expect([code, output]).toEqual([1, expect.stringContaining(text)]);
    };
    const healthy = { headline: 'headline healthy: ● survives the loss of any zone', zones: ['up', 'up', 'up'], list: 'alike' };
    await shows(healthy);
    await expect.poll(add, PATIENCE).toBe('200');

    await network.cut([a], [b, c]);
    await network.cut([b], [c]);
    await shows({ headline: 'headline negative: ✕ some lists may be unavailable now', list: 'bad' });
    // The console reaches the cluster through one host, whichever that is.
    await expect.poll(async () => (await shown()).zones.sort(), PATIENCE).toEqual(['no quorum', 'unreachable', 'unreachable']);
    expect(await add()).toMatch(/^STORE_|^CIRCUIT_/);
    await expectStatus('verdict: some lists may be unavailable now');
    await network.heal();
    await shows(healthy);

    // This leaves less than the reserve, but enough for the nodes to remain ready.
    for (const host of [a, b]) await host.shell('fallocate -l $(($(df -k --output=avail disk | tail -1) - 12000))K disk/filler');
    await shows({
      headline: 'headline negative: ✕ adds fail now for lack of room on a1, b1',
      zones: ['disk full', 'disk full', 'up'],
    });
    await expect.poll(add, PATIENCE).toBe('STORE_FULL');
    await expectStatus('verdict: adds fail now for lack of room on a1, b1');
    for (const host of [a, b]) await host.shell('rm disk/filler');
    await shows(healthy);

    await Promise.all(servers.map((server) => server.stop()));
    await shows({
      headline: 'headline negative: ✕ cannot tell, because no store node responds',
      zones: ['unreachable', 'unreachable', 'unreachable'],
      list: 'bad',
    });
    await expectStatus('no store node responds');
  },
  600_000,
);
