/** scripts/prepare.mjs makes the package's files, in a copy whose steps only record how they were run. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';

const STEPS = ['build.mjs', 'libraries.mjs', 'third-party.mjs'];

let root: string;
beforeEach(() => {
  root = mkdtempSync(path.join(tmpdir(), 'triptych-prepare-'));
  for (const folder of ['scripts', 'dist/apps/cli']) mkdirSync(path.join(root, folder), { recursive: true });
  for (const file of ['scripts/prepare.mjs', 'scripts/setup-error.mjs']) cpSync(file, path.join(root, file));
  const setup =
    "import { appendFileSync } from 'node:fs'; export const root = '.', pinnedNode = process.execPath;\n" +
    "export const linkPinnedNode = () => appendFileSync('ran', 'link\\n');";
  writeFileSync(path.join(root, 'scripts/setup.mjs'), setup);
  writeFileSync(path.join(root, 'dist/apps/cli/main.js'), 'console.log(process.argv[2]);');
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
  expect(readFileSync(path.join(root, 'dist/apps/cli/help.txt'), 'utf8')).toBe('--help\n');
});

it('`npx triptych` in a clone makes no package', () => expect(ranBy({ npm_package_resolved: 'null' })).toEqual(['link']));

it('npm ci only links the pinned Node', () => expect(ranBy({})).toEqual(['link']));
