import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { writeEndpoint } from './write-endpoint.js';

const FOLDER = 'apps/gateway/src/endpoints';

let root: string;
beforeEach(() => {
  root = mkdtempSync(path.join(tmpdir(), 'triptych-new-'));
  cpSync(`${FOLDER}/endpoints.ts`, path.join(root, FOLDER, 'endpoints.ts'));
});
afterEach(() => rmSync(root, { recursive: true }));

const read = (file: string): string => readFileSync(path.join(root, file), 'utf8');

it('in a clone, an endpoint and its test are written beside the others, and listed', () => {
  expect(writeEndpoint('top-10-films', { root, isClone: true })).toContain(
    `Wrote ${FOLDER}/top-10-films.ts and ${FOLDER}/top-10-films.spec.ts.`,
  );
  const list = read(`${FOLDER}/endpoints.ts`);
  expect(list).toContain(`\nimport { top10FilmsEndpoint } from './top-10-films.js';\n`);
  expect(list).toMatch(/^export const ENDPOINTS: .*, top10FilmsEndpoint\];$/m);
  for (const file of ['top-10-films.ts', 'top-10-films.spec.ts']) {
    const relative = read(`${FOLDER}/${file}`).matchAll(/import \{ (\w+)\W[^\n]* from '(\.[^']+)\.js'/g);
    const missing = [...relative].filter(
      ([, name, from]) =>
        from !== './top-10-films' &&
        !new RegExp(`export (const |function |\\{[^}]*\\b)${name}\\b`).test(
          readFileSync(path.join(FOLDER, `${from}.ts`), 'utf8'),
        ),
    );
    expect(missing).toEqual([]);
  }
});

it('refuses a wrong name, and never overwrites a file', () => {
  const project = { root, isClone: false };
  for (const name of ['TopFilms', 'top_films', '../top', '1-film', 'top-', ''])
    expect(() => writeEndpoint(name, project)).toThrow(/is not a valid name/);
  for (const name of ['favorites', 'bookmarks', 'ratings', 'home', 'continue-watching'])
    expect(() => writeEndpoint(name, project)).toThrow(/already/);
  expect(existsSync(path.join(root, 'endpoints'))).toBe(false);
  writeEndpoint('top-films', project);
  const before = read('endpoints/top-films.mts');
  rmSync(path.join(root, 'endpoints/top-films.test.mts'));
  expect(() => writeEndpoint('top-films', project)).toThrow('endpoints/top-films.mts already exists');
  expect([readdirSync(path.join(root, 'endpoints')), read('endpoints/top-films.mts')]).toEqual([['top-films.mts'], before]);
});

it('in a project, they are modules whatever the type that its package.json names', () => {
  writeFileSync(path.join(root, 'package.json'), '{ "type": "commonjs" }');
  writeEndpoint('top-films', { root, isClone: false });
  for (const file of readdirSync(path.join(root, 'endpoints'))) {
    // The project has no packages, so the imports fail. Node reports ERR_MODULE_NOT_FOUND only if it treats the file as an ES
    // module.
    const { stderr } = spawnSync(process.execPath, [path.join(root, 'endpoints', file)], { encoding: 'utf8' });
    expect(stderr).toContain('ERR_MODULE_NOT_FOUND');
  }
});
