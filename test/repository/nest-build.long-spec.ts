import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdtempSync, readFileSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { ROOT } from './source-tree.js';

const copy = mkdtempSync(path.join(tmpdir(), 'triptych-nest-build-'));
afterAll(() => rmSync(copy, { recursive: true }));

it('`nest build` builds the same files as `npm run build` for every project of nest-cli.json', () => {
  for (const entry of [
    'apps',
    'libs',
    'data',
    'examples',
    'package.json',
    'tsconfig.json',
    'rspack.config.mjs',
    'scripts',
    'nest-cli.json',
  ]) {
    cpSync(path.join(ROOT, entry), path.join(copy, entry), { recursive: true });
  }
  symlinkSync(path.join(ROOT, 'node_modules'), path.join(copy, 'node_modules'));
  const nest = path.join(ROOT, 'node_modules/@nestjs/cli/bin/nest.js');
  execFileSync(process.execPath, [nest, 'build', '--all'], { cwd: copy, stdio: 'pipe' });

  for (const app of ['gateway', 'favorites-service']) {
    const file = path.join('dist/apps', app, 'main.js');
    expect(existsSync(path.join(ROOT, file))).toBe(true);
    // Comments contain the paths of packages, which differ in a copy. The files have 5 MB, so a failure must not print them.
    const made = readFileSync(path.join(copy, file), 'utf8').replaceAll(
      `${path.relative(realpathSync(copy), realpathSync(ROOT))}/`,
      './',
    );
    expect(made === readFileSync(path.join(ROOT, file), 'utf8'), file).toBe(true);
    expect(/node_modules\/rxjs\/dist\/(?!esm\/)/.exec(made)?.[0], 'rxjs as classes, and once').toBeUndefined();
  }
});
