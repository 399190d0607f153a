/** Every program answers `--help` with its usage, and does nothing else. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';

const ROOT = path.join(import.meta.dirname, '../..');
const { scripts } = JSON.parse(readFileSync(path.join(ROOT, 'package.json'), 'utf8')) as { scripts: Record<string, string> };
const byNpm = Object.values(scripts).flatMap((command) => /^exec node scripts\/run\.mjs (\S+)$/.exec(command)?.[1] ?? []);
const processes = ['gateway/main', 'favorites-service/main', 'cluster/round-robin'];

it.each([...byNpm, ...processes].map((program) => `dist/apps/${program}.js`).concat('scripts/test.mjs'))(
  '%s --help',
  async (file) => {
    const { stdout, stderr } = await promisify(execFile)(process.execPath, [file, '--help'], { cwd: ROOT, timeout: 20_000 });
    expect(stdout).toMatch(/^usage: \S/i);
    expect(stderr).toBe('');
  },
);
