import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { ProcessRecord } from '@app/cluster-admin';
import { CommandError } from '@app/terminal';
import { tvPages } from './tv-page.js';

const PAGE = '<style>a{}</style><script id="setup" type="application/json"></script><script>let x</script>';
const processes = [
  { role: 'round-robin', host: '127.0.0.1', port: 1, zone: null },
  { role: 'gateway', host: '127.0.0.1', port: 2, zone: 'zone-a' },
  { role: 'gateway', host: '127.0.0.1', port: 3, zone: 'zone-b' },
] as unknown as ProcessRecord[];

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(path.join(tmpdir(), 'tv-page-'));
  writeFileSync(path.join(directory, 'index.html'), PAGE);
});
afterEach(() => rmSync(directory, { recursive: true }));

it('tells the page where the gateways are, and no secret', () => {
  const [page] = tvPages(directory, processes);
  const setup = /<script id="setup"[^>]*>(.*?)<\/script>/.exec(String(page!.body))![1]!;
  expect(JSON.parse(setup)).toEqual({
    gateways: [
      { url: 'http://127.0.0.1:2', zone: 'zone-a' },
      { url: 'http://127.0.0.1:3', zone: 'zone-b' },
    ],
    hasAuth: false,
  });
});

it('lets the page run its own script and style, call the gateways and this server, and nothing else', () => {
  const [page, withSlash] = tvPages(directory, processes);
  const policy = page!.headers['content-security-policy'];
  const hash = (text: string) => `'sha256-${createHash('sha256').update(text).digest('base64')}'`;
  expect(policy).toContain(`default-src 'none'; script-src ${hash('let x')}; style-src ${hash('a{}')}; `);
  expect(policy).toContain("connect-src 'self' http://127.0.0.1:2 http://127.0.0.1:3; ");
  expect([page!.path, withSlash!.path]).toEqual(['/tv', '/tv/']);
});

it('must be built, or the start is refused in one line', () => {
  expect(() => tvPages(path.join(directory, 'nowhere'), processes)).toThrow(CommandError);
});
