/** The unit in deploy/systemd. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { lacks } from '../../support/capability.js';

const UNIT = readFileSync('deploy/systemd/triptych.service', 'utf8');
const setting = (name: string): string | undefined => new RegExp(`^${name}=(.*)$`, 'm').exec(UNIT)?.[1];
const analyze = (...args: string[]) => spawnSync('systemd-analyze', args, { encoding: 'utf8' });

describe('deploy/systemd', () => {
  it('runs the command of the deployment guide, on the directory that systemd makes writable', () => {
    const command = `triptych serve --data /var/lib/${setting('StateDirectory')}`;
    expect(setting('ExecStart')).toBe(`/usr/local/lib/triptych/node_modules/.bin/${command}`);
    expect(readFileSync('docs/operate/deploy.md', 'utf8')).toContain(command);
  });

  it('keeps what the first start downloads in the directory that systemd makes for it', () => {
    expect(setting('Environment')).toBe(`HOME=/var/cache/${setting('CacheDirectory')}`);
  });

  it
    .skipIf(lacks('systemd', analyze('--version').error === undefined ? null : 'there is no systemd-analyze'))
    .each(['deploy/systemd/triptych.service', 'examples/new-app/deploy/new-app.service'])('%s is accepted by systemd', (unit) => {
    const scratch = mkdtempSync(path.join(tmpdir(), 'triptych-units-'));
    onTestFinished(() => rmSync(scratch, { recursive: true }));
    const file = path.join(scratch, 'triptych-unit.service');
    // Triptych and its user are not installed here.
    writeFileSync(
      file,
      readFileSync(unit, 'utf8')
        .replace(/^ExecStart=\S+/m, 'ExecStart=/bin/true')
        .replace(/^User=.*/m, 'User=root'),
    );
    const { status, stderr } = analyze('verify', '--man=no', file);
    expect({ status, said: stderr.split('\n').filter((line) => line.includes('triptych')) }).toEqual({ status: 0, said: [] });
  });
});

it('ship.md installs the unit before npm runs any scripts, and keeps the credential out of the project', () => {
  const page = readFileSync('docs/extend/ship.md', 'utf8');
  expect(page).toMatch(/^install .*my-gateway\.service[^]*^npm ci/m);
  expect(page).not.toMatch(/(?:>|600|--from-file) credential\b/);
});
