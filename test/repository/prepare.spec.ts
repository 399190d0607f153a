/** scripts/prepare.mjs makes the package's files, in a copy whose steps only record how they were run. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';

const STEPS = ['build.mjs', 'libraries.mjs', 'third-party.mjs'];

let root: string;
beforeEach(() => {
  root = mkdtempSync(path.join(tmpdir(), 'triptych-prepare-'));
  for (const folder of ['scripts', 'node_modules/.bin']) mkdirSync(path.join(root, folder), { recursive: true });
  symlinkSync(process.execPath, path.join(root, 'node_modules/.bin/node'));
  cpSync('scripts/prepare.mjs', path.join(root, 'scripts/prepare.mjs'));
  const record =
    "import { appendFileSync } from 'node:fs'; import path from 'node:path';\n" +
    "appendFileSync('ran', `${path.basename(process.argv[1])} ${process.env.npm_package_resolved}\\n`);";
  for (const step of STEPS) writeFileSync(path.join(root, 'scripts', step), record);
  writeFileSync(path.join(root, 'ran'), '');
});
afterEach(() => rmSync(root, { recursive: true }));

function ranBy(environment: NodeJS.ProcessEnv): string[] {
  const { npm_package_resolved: _, ...env } = process.env;
  expect(spawnSync(process.execPath, ['scripts/prepare.mjs'], { cwd: root, env: { ...env, ...environment } }).status).toBe(0);
  return readFileSync(path.join(root, 'ran'), 'utf8').split('\n').slice(0, -1);
}

it('npm pack works in a fresh clone: the `npm ci` of its first step does not make the package again', () => {
  expect(ranBy({ npm_package_resolved: root })).toEqual(STEPS.map((step) => `${step} undefined`));
});

it('npm ci makes no package', () => expect(ranBy({})).toEqual([]));
