/**
 * The TV's page, served beside the console but without its token: it does what a device may do, through the gateways. Only a page that also
 * has the console's token can switch zones. It is one file; the gateways are written into it, so that it asks for nothing before it works.
 */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import type { AdminPage } from '@app/admin-api';
import type { ProcessRecord } from '@app/cluster-admin';
import { CommandError } from '@app/terminal';

export const TV_PATH = '/tv';

/** @param directory holds index.html   @param hasAuth the gateways want tokens, which the page gets from the console @throws CommandError if it does not */
export function tvPages(directory: string, processes: readonly ProcessRecord[], hasAuth = false): AdminPage[] {
  const file = path.join(directory, 'index.html');
  if (!existsSync(file))
    throw new CommandError(`the TV's page is not built (${file} does not exist): run npm run build, or start with --console off`);
  const gateways = processes
    .filter(({ role }) => role === 'gateway')
    .map(({ host, port, zone }) => ({ url: `http://${host}:${port}`, zone }));
  const html = readFileSync(file, 'utf8').replace(
    /(<script id="setup"[^>]*>)/,
    (tag) => tag + JSON.stringify({ gateways, hasAuth }),
  );
  const headers = {
    'content-type': 'text/html; charset=utf-8',
    'content-security-policy': [
      "default-src 'none'",
      `script-src ${hashesOf(html, /<script>([^]*?)<\/script>/g)}`,
      `style-src ${hashesOf(html, /<style>([^]*?)<\/style>/g)}`,
      'font-src data:',
      'img-src data:',
      `connect-src 'self' ${gateways.map(({ url }) => url).join(' ')}`,
      "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'",
    ].join('; '),
    'referrer-policy': 'no-referrer',
    'x-content-type-options': 'nosniff',
    'cross-origin-opener-policy': 'same-origin',
    'cross-origin-resource-policy': 'same-origin',
    'cache-control': 'no-cache',
  };
  const body = Buffer.from(html);
  return [TV_PATH, `${TV_PATH}/`].map((at) => ({ path: at, headers, body }));
}

/** Allows exactly the scripts or styles that the page came with. */
function hashesOf(html: string, tags: RegExp): string {
  const hashes = [...html.matchAll(tags)].map(
    ([, text = '']) => `'sha256-${createHash('sha256').update(text).digest('base64')}'`,
  );
  return hashes.length === 0 ? "'none'" : hashes.join(' ');
}
