/** Builds the documentation site, serves it below a path, and reads it in a browser. TRIPTYCH_SITE_PICTURES=DIR keeps screenshots. */
import { execFile } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import fastifyStatic from '@fastify/static';
import Fastify from 'fastify';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { filesBelow, readSource, ROOT } from './source-tree.js';
import { lacks } from '../support/capability.js';
import { launchBrowser, NO_BROWSER } from '../support/chromium.js';

const BASE = '/manual/';
const BUILT = path.join(ROOT, 'site/dist');
const WIDTHS = [1280, 390];
const PICTURES = process.env['TRIPTYCH_SITE_PICTURES'];

const manual = filesBelow('docs')
  .filter((at) => at.endsWith('.md'))
  .map((at) => ({ text: readSource(at).text, url: at.replace(/^docs\/(.*)\.md$/, '$1.html') }));
const builtPages = (): string[] => readdirSync(BUILT, { recursive: true, encoding: 'utf8' }).filter((at) => at.endsWith('.html'));
const htmlOf = (url: string): string => readFileSync(path.join(BUILT, url), 'utf8');
const count = (text: string, pattern: RegExp): number => text.match(pattern)?.length ?? 0;

beforeAll(() => promisify(execFile)(process.execPath, ['scripts/site.mjs', '--base', BASE], { cwd: ROOT }));

describe('the built site', () => {
  it('has no link to a missing page, file or anchor', () => {
    const pages = new Map(builtPages().map((url) => [url, htmlOf(url)]));
    const leadsSomewhere = (link: string, from: string): boolean => {
      const { pathname, hash } = new URL(link, `http://site${BASE}${from}`);
      const file = pathname.slice(BASE.length).replace(/(?<=^|\/)$/, 'index.html');
      if (!pathname.startsWith(BASE) || !existsSync(path.join(BUILT, file))) return false;
      return hash === '' || pages.get(file)!.includes(` id="${decodeURIComponent(hash.slice(1))}"`);
    };
    const links = [...pages].flatMap(([from, html]) =>
      [...html.matchAll(/<\w+ [^<>]*?\b(?:href|src)="(?![a-z]+:)([^"]*)"/g)].map(([, link]) => ({ from, link: link! })),
    );
    expect(links.filter(({ link }) => link.includes('#')).length).toBeGreaterThan(1_000);
    expect(links.filter(({ from, link }) => !leadsSomewhere(link, from))).toEqual([]);
  });

  it('shows every warning as a warning', () => {
    const warnings = manual.map(({ url, text }) => [url, count(text, /> \[!WARNING\]/g)]);
    expect(manual.map(({ url }) => [url, count(htmlOf(url), /class="warning custom-block/g)])).toEqual(warnings);
  });

  it('keeps angle brackets and braces as text, and hides comments', () => {
    const html = htmlOf('reference/rest-api.html');
    expect(html).toContain('zone=&lt;zone of the gateway&gt;');
    expect(html).toContain('<code>GET /v1/films/{filmId}</code>');
    expect(html).not.toContain('Do not edit');
    expect(htmlOf('files/monitoring/alerts-yml.html')).toContain('{{ $labels.');
  });
});

describe.skipIf(lacks('chromium', NO_BROWSER))('in a browser', () => {
  const server = Fastify({ forceCloseConnections: true }).register(fastifyStatic, { root: BUILT, prefix: BASE });
  const problems: string[] = [];
  let browser: Browser;
  let origin: string;

  beforeAll(async () => {
    origin = await server.listen({ host: '127.0.0.1', port: 0 });
    browser = await launchBrowser();
  });
  afterAll(() => Promise.all([browser?.close(), server.close()]));
  afterEach(async () => {
    await Promise.all(browser.contexts().map((context) => context.close()));
    expect(problems.splice(0), 'console errors, and requests to other hosts').toEqual([]);
  });

  async function open(url: string, width: number, colorScheme: 'light' | 'dark' = 'light'): Promise<Page> {
    const page = await browser.newPage({ viewport: { width, height: 844 }, colorScheme, reducedMotion: 'reduce' });
    page.on('console', (message) => {
      if (message.type() === 'error') problems.push(`${page.url()}: ${message.text()}`);
    });
    page.on('pageerror', (error) => problems.push(`${page.url()}: ${error.message}`));
    page.on('request', (request) => {
      if (!/^(data:|http:\/\/127\.0\.0\.1:)/.test(request.url())) problems.push(request.url());
    });
    await page.goto(`${origin}${BASE}${url}`);
    await page.waitForFunction(`document.querySelector('#app').__vue_app__ !== undefined`);
    return page;
  }

  /** VitePress gives the content a class that it derives from the page's path. */
  async function arrival(page: Page, url: string): Promise<void> {
    const name = `${BASE}${url}`.replace(/(index)?\.html$/, '').replace(/[./]+/g, '_');
    await page.locator(`.vp-doc.${name} h1`).first().waitFor({ state: 'attached' });
  }

  /** Follows a link, which is much cheaper than loading the site again. */
  async function visit(page: Page, url: string): Promise<void> {
    const link = `Object.assign(document.createElement('a'), { href: '${BASE}${url.replace(/index\.html$/, '')}' })`;
    await page.evaluate(`{ const link = document.body.appendChild(${link}); link.click(); link.remove(); }`);
    await arrival(page, url);
  }

  async function picture(page: Page, name: string): Promise<void> {
    if (PICTURES) await page.screenshot({ path: path.join(PICTURES, `${name}-${page.viewportSize()!.width}.png`) });
  }

  it('no page is wider than the screen, at either width', async () => {
    const page = await open('', WIDTHS[0]!);
    const tooWide: string[] = [];
    for (const [index, url] of builtPages()
      .filter((one) => one !== '404.html')
      .entries()) {
      await visit(page, url);
      // Each page starts at the width at which the last one ended, which saves a layout.
      for (const width of index % 2 === 0 ? WIDTHS : WIDTHS.toReversed()) {
        await page.setViewportSize({ width, height: 844 });
        if ((await page.evaluate<number>('document.documentElement.scrollWidth')) > width) tooWide.push(`${url} at ${width}`);
      }
    }
    expect(tooWide).toEqual([]);
  });

  it.each([768, 960])('the navigation bar fits at %i px, where its layout changes', async (width) => {
    const page = await open('limits.html', width);
    const { x, width: menuWidth } = (await page.locator('.VPNavBarExtra').boundingBox())!;
    expect(x + menuWidth).toBeLessThanOrEqual(width);
  });

  describe.each(WIDTHS)('at %i px', (width) => {
    it('the front page leads each reader to a guide, and the sidebar leads on', async () => {
      const page = await open('', width);
      await picture(page, 'front');
      const readers = { 'Device developers': 'use', 'Nest teams': 'extend', 'Failover testers': 'drill', Operators: 'operate' };
      for (const [reader, folder] of Object.entries(readers)) {
        await visit(page, 'index.html');
        await page.locator('.entry-point', { hasText: reader }).click();
        await arrival(page, `${folder}/index.html`);
      }
      if (width < 960) await page.getByRole('button', { name: 'Menu', exact: true }).click();
      await page.locator('.VPSidebar').getByText('Manage data', { exact: true }).click();
      await picture(page, 'sidebar');
      const title = /^# (.*)/.exec(readSource('docs/operate/backup.md').text)![1]!;
      await page.locator('.VPSidebar').getByRole('link', { name: title, exact: true }).click();
      await arrival(page, 'operate/backup.html');
      expect(await page.title()).toBe(`${title} | Triptych`);
    });

    it('the search finds a flag, an error code, a variable, an export and a topic', async () => {
      const page = await open('', width);
      const searches = [
        ['--max-rate', 'reference/cli.html'],
        ['STORE_QUORUM_UNAVAILABLE', 'reference/errors.html'],
        ['TRIPTYCH_AUTH_MAP_USERS', 'reference/configuration.html'],
        ['createOfflineClient', 'reference/typescript/client-offline.html'],
        ['how do I restore a backup', 'operate/restore.html'],
      ] as const;
      for (const [query, url] of searches) {
        await page.getByRole('button', { name: 'Search' }).first().click();
        await page.locator('#localsearch-input').fill(query);
        const result = page.locator(`.results li:nth-child(-n+3) a[href^="${BASE}${url}"]`).first();
        await result.waitFor();
        await picture(page, `search-${path.basename(url, '.html')}`);
        await result.click();
        await arrival(page, url);
        await picture(page, `found-${path.basename(url, '.html')}`);
        expect(await page.locator('.vp-doc').textContent()).toContain(query.split(' ').at(-1));
      }
    });

    // The images are the same at each width, so each width checks one theme.
    const theme = width === 390 ? 'dark' : 'light';
    it(`every diagram is drawn in the ${theme} theme`, async () => {
      const page = await open('', width, theme);
      let drawnCount = 0;
      for (const { url, text } of manual.filter((one) => one.text.includes('```mermaid'))) {
        await visit(page, url);
        const diagrams = await page.locator('img[class^=diagram]:visible').all();
        expect(diagrams, url).toHaveLength(count(text, /^ *```mermaid/gm));
        for (const diagram of diagrams) {
          expect(await diagram.getAttribute('class')).toBe(`diagram-${theme}`);
          // Rejects if the image is missing or malformed.
          await diagram.evaluate((image) => (image as unknown as { decode(): Promise<void> }).decode());
          drawnCount++;
          if (PICTURES) await diagram.screenshot({ path: path.join(PICTURES, `diagram-${drawnCount}-${width}.png`) });
        }
      }
      expect(drawnCount).toBeGreaterThanOrEqual(6);
    });
  });
});
