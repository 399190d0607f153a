import { X509Certificate } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { triptych } from '../testing/triptych.js';

const DAY_MS = 24 * 60 * 60 * 1000;
const NOW_MS = Date.parse('2026-12-21T12:00:00Z');

let directory: string;
beforeEach(() => (directory = mkdtempSync(path.join(tmpdir(), 'certificates-'))));
afterEach(() => rmSync(directory, { recursive: true }));

async function run(words: string, { atDay = 0 } = {}): Promise<string[]> {
  const now = vi.spyOn(Date, 'now').mockReturnValue(NOW_MS + atDay * DAY_MS);
  const { code, lines, errors } = await triptych([
    'certificates',
    '--dir',
    path.join(directory, 'c'),
    ...words.split(' ').filter(Boolean),
  ]);
  now.mockRestore();
  if (code !== 0) throw new Error(errors.join('\n'));
  return lines;
}
const at = (file: string): string => path.join(directory, 'c', file);
const certificateAt = (file: string): X509Certificate => new X509Certificate(readFileSync(at(file)));

it('makes a folder with all that a process needs, signed for its name', async () => {
  expect(await run('--cluster prod store/a1 gateway/gateway-a')).toEqual([
    'store/a1           made  valid until 2027-12-21',
    'gateway/gateway-a  made  valid until 2027-12-21',
    expect.stringContaining('TRIPTYCH_TLS_DIR'),
  ]);
  const authority = certificateAt('ca.crt');
  for (const process of ['store/a1', 'gateway/gateway-a']) {
    const certificate = certificateAt(`${process}/tls.crt`);
    expect(certificate.subjectAltName).toBe(`URI:triptych://prod/${process}`);
    expect(certificate.checkIssued(authority) && certificate.verify(authority.publicKey)).toBe(true);
    expect(readFileSync(at(`${process}/ca.crt`), 'utf8')).toBe(readFileSync(at('ca.crt'), 'utf8'));
    expect(statSync(at(`${process}/tls.key`)).mode & 0o777).toBe(0o600);
    expect(existsSync(at(`${process}/ca.key`))).toBe(false);
  }
  expect(authority.ca).toBe(true);
  expect(statSync(at('ca.key')).mode & 0o777).toBe(0o600);
});

it('renews what is due when it runs again, and adds processes', async () => {
  await run('--cluster prod store/a1');
  expect(await run('store/b1', { atDay: 200 })).toEqual([
    expect.stringMatching(/^store\/a1 +kept /),
    expect.stringMatching(/^store\/b1 +made /),
    expect.anything(),
  ]);
  const before = certificateAt('store/a1/tls.crt').serialNumber;
  expect(await run('', { atDay: 250 })).toEqual([
    expect.stringMatching(/^store\/a1 +renewed .*2028-08-27/),
    expect.stringMatching(/^store\/b1 +kept /),
    expect.anything(),
  ]);
  expect(certificateAt('store/a1/tls.crt').serialNumber).not.toBe(before);
  expect((await run('--renew --days 30', { atDay: 250 })).join()).toMatch(/a1 +renewed .*b1 +renewed/);
});

it.each([
  ['store/a1', /specify the cluster id/],
  ['--cluster a/b store/a1', /"a\/b" is not a valid cluster id/],
  ['--cluster prod a1', /"a1\/" is not a valid process/],
  ['--cluster prod store/..', /"store\/\.\." is not a valid process/],
  ['--cluster prod store/a1/b', /"store\/a1\/b" is not a valid process/],
  ['--cluster prod Store/a1', /"Store\/a1" is not a valid process/],
  ['--cluster prod --days 0 store/a1', /--days is "0"/],
  ['--cluster prod', /name the processes/],
  ['--clusters prod store/a1', /unknown option '--clusters'\n\(Did you mean --cluster\?/],
])('refuses `%s` and leaves no certificate', async (words, message) => {
  await expect(run(words)).rejects.toThrow(message);
  expect(existsSync(at('store'))).toBe(false);
});

it('refuses a directory of another cluster, and one without the key', async () => {
  await run('--cluster prod store/a1');
  await expect(run('--cluster test store/b1')).rejects.toThrow('has the certificates of cluster prod, not of test');
  rmSync(at('ca.key'));
  await expect(run('store/b1')).rejects.toThrow('ca.key is missing');
});

it.each(['', 's3://films/keys', '~ann/keys'])('--dir %j is rejected', async (text) => {
  await expect(run(`--dir=${text}`)).rejects.toThrow(`--dir is ${JSON.stringify(text)}: expected a local path`);
});
