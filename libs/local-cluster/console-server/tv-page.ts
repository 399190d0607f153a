/**
 * Serves the TV page next to the console. The page calls the gateways as any device does, so it works without the console's
 * token. Only its zone switches need that token. The page is a single file with the gateway addresses embedded, so it starts
 * without any further request.
 */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import type { AdminPage } from '@app/admin-api';
import type { ProcessRecord } from '@app/cluster-admin';
import { CommandError } from '@app/terminal';

export const TV_PATH = '/tv';

/**
 * Reads index.html from `directory`. If `hasAuth` is set, the page obtains access tokens from the console.
 * @param everywhere the processes of all regions. The page prefers the region of `processes`.
 * @throws CommandError if the file does not exist
 */
export function tvPages(
  directory: string,
  processes: readonly ProcessRecord[],
  hasAuth = false,
  everywhere = processes,
): AdminPage[] {
  const file = path.join(directory, 'index.html');
  if (!existsSync(file))
    throw new CommandError(`the TV page is not built (${file} does not exist): run npm run build, or start with --console off`);
  const gateways = everywhere
    .filter(({ role }) => role === 'gateway')
    .map(({ host, port, zone, region }) => ({ url: `http://${host}:${port}`, zone, region }));
  const html = readFileSync(file, 'utf8').replace(
    /(<script id="setup"[^>]*>)/,
    (tag) => tag + JSON.stringify({ gateways, region: processes[0]?.region, hasAuth }),
  );
  const headers = {
    'content-type': 'text/html; charset=utf-8',
    'content-security-policy': [
      "default-src 'none'",
      `script-src ${hashesOf(html, /<script>([^]*?)<\/script>/g)}`,
      `style-src ${hashesOf(html, /<style>([^]*?)<\/style>/g)}`,
      'font-src data:',
      // The catalog's posters can be on any server.
      'img-src data: http: https:',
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

/** Returns the CSP sources that allow exactly the page's own inline scripts or styles. */
function hashesOf(html: string, tags: RegExp): string {
  const hashes = [...html.matchAll(tags)].map(
    ([, text = '']) => `'sha256-${createHash('sha256').update(text).digest('base64')}'`,
  );
  return hashes.length === 0 ? "'none'" : hashes.join(' ');
}
