/** A page of another origin uses the API of `npm start`, in a real browser. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { lacks } from '../../support/capability.js';
import { launchBrowser, NO_BROWSER } from '../../support/chromium.js';
import { eventually } from '../../support/local-cluster.js';

const START_TIMEOUT_MS = 240_000;

describe.skipIf(lacks('chromium', NO_BROWSER))('a web page of another origin', () => {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-page-'));
  let cluster: ChildProcess;
  let output = '';
  let site: Server;
  let browser: Browser;
  let page: Page;
  let gateway: string;
  let roundRobin: string;

  beforeAll(async () => {
    const program = path.resolve('dist/apps/cli/main.js');
    const flags = [
      '--port',
      '0',
      '--data',
      path.join(directory, 'data'),
      '--zones',
      '1',
      '--nodes-per-zone',
      '1',
      '--console',
      'off',
    ];
    cluster = spawn(process.execPath, [program, 'start', ...flags], { stdio: ['ignore', 'pipe', 'pipe'] });
    for (const stream of [cluster.stdout!, cluster.stderr!]) stream.on('data', (chunk: Buffer) => (output += String(chunk)));
    site = createServer((_, response) =>
      response.writeHead(200, { 'Content-Type': 'text/html' }).end('<!doctype html><title>A TV app</title>'),
    );
    await once(site.listen(0, '127.0.0.1'), 'listening');
    await eventually(() => /^ready$/m.test(output) || cluster.exitCode !== null, START_TIMEOUT_MS, 'the cluster is ready');
    gateway = /^Gateways +(\S+)/m.exec(output)![1]!;
    roundRobin = /^Round robin +(\S+)/m.exec(output)![1]!;
    browser = await launchBrowser();
    page = await browser.newPage();
    await page.goto(`http://localhost:${(site.address() as AddressInfo).port}/`);
  }, START_TIMEOUT_MS + 60_000);
  afterAll(async () => {
    await browser?.close();
    site?.close();
    if (cluster?.exitCode === null) {
      cluster.kill('SIGTERM');
      await once(cluster, 'exit');
    }
    rmSync(directory, { recursive: true, force: true });
  }, 60_000);

  /** Runs `fetch` in the page. The headers are those that the page can read. */
  const fetched = (
    url: string,
    init: { readonly method?: string; readonly headers?: Record<string, string>; readonly body?: string },
  ) =>
    page.evaluate(
      async ([at, options]) => {
        const answer = await fetch(at, options);
        return { status: answer.status, headers: Object.fromEntries(answer.headers), body: (await answer.json()) as any };
      },
      [url, init] as const,
    );

  it('adds a film and reads its own write, with the tokens of the answers', async () => {
    for (const url of [gateway, roundRobin]) {
      const list = `${url}/v1/users/ann/favorites`;
      const added = await fetched(`${list}/heat-1995`, {
        method: 'PUT',
        headers: { 'Content-Type': 'application/json', Consistency: 'quorum', 'X-Request-Id': 'mine' },
        body: '{"device":"TV"}',
      });
      expect([added.status, added.headers['trace-id']]).toEqual([200, 'mine']);
      const read = await fetched(list, { headers: { 'Session-Token': added.headers['session-token']!, Consistency: 'session' } });
      expect([read.status, read.body.items[0].filmId, read.headers['consistency-achieved']]).toEqual([
        200,
        'heat-1995',
        expect.stringMatching(/^session/),
      ]);
    }
  });

  it('reads refusals', async () => {
    const refused = await fetched(`${gateway}/v1/users/ann/favorites`, { headers: { 'Session-Token': 'wrong' } });
    expect([refused.status, refused.body.code]).toEqual([400, 'SESSION_TOKEN_INVALID']);
    expect((await fetched(`${gateway}/v1/unknown`, {})).body.code).toBe('ROUTE_UNKNOWN');
  });

  it('listens to a list', async () => {
    const heard = await page.evaluate(
      (url) =>
        new Promise<string>((resolve) => {
          const source = new (globalThis as any).EventSource(url);
          source.addEventListener('list', ({ data }: { data: string }) => resolve((source.close(), data)));
        }),
      `${roundRobin}/v1/users/ann/favorites/events`,
    );
    expect(JSON.parse(heard).items[0].filmId).toBe('heat-1995');
  });
});
