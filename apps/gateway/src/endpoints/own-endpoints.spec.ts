import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { endpointsIn } from './own-endpoints.js';

const directory = mkdtempSync(path.join(tmpdir(), 'triptych-endpoints-'));
afterAll(() => rmSync(directory, { recursive: true }));

const ENDPOINT = "{ path: 'v1/next', output: {}, respond: (): null => null }";
const written = (name: string, text: string): string => {
  const file = path.join(directory, name);
  writeFileSync(file, text);
  return file;
};

it('finds every endpoint that a file exports, by name or in a list, once', () => {
  const file = written(
    'endpoints.mts',
    `const first = ${ENDPOINT}; export const second = ${ENDPOINT}; export const limit = 5; export { first }; export default [first];`,
  );
  expect(endpointsIn(file)).toHaveLength(2);
});

it('finds those of all programs in a directory, without tests, type declarations and compiled copies', () => {
  mkdirSync(path.join(directory, 'all'));
  const names = ['second.ts', 'second.js', 'first.mjs', 'first.test.ts', 'first.d.ts', 'notes.md', '.hidden.ts'];
  for (const name of names)
    written(`all/${name}`, `export const endpoint = { ...${ENDPOINT.replace(': null =>', ' =>')}, path: '${name}' };`);
  expect(endpointsIn(path.join(directory, 'all')).map((endpoint) => endpoint.path)).toEqual(['first.mjs', 'second.ts']);
  written('all/third.js', 'export const = 1');
  expect(() => endpointsIn(path.join(directory, 'all'))).toThrow(/all": third\.js cannot be loaded: /);
});

it('says how to name a module in a project of CommonJS files', () => {
  mkdirSync(path.join(directory, 'project'));
  written('project/package.json', '{ "type": "commonjs" }');
  for (const [name, text] of [
    ['next.ts', "import 'node:path'; export const first: null = null;"],
    ['next.js', 'export const first = null;'],
  ] as const) {
    const renamed = name.replace('.', '.m');
    expect(() => endpointsIn(written(`project/${name}`, text))).toThrow(
      `. Name it ${renamed}, or set "type": "module" in package.json`,
    );
  }
});

it('refuses a file that is missing, broken, or has no endpoint, and says which', () => {
  const [broken, empty] = [written('broken.mjs', 'export const = 1'), written('empty.mjs', 'export const limit = null;')];
  expect(() => endpointsIn(path.join(directory, 'missing.mjs'))).toThrow(
    /^TRIPTYCH_ENDPOINTS is ".*missing\.mjs": it cannot be loaded: Cannot find module/,
  );
  expect(() => endpointsIn(broken)).toThrow(/broken\.mjs": it cannot be loaded: /);
  expect(() => endpointsIn(empty)).toThrow(/empty\.mjs": it exports no endpoint created with defineEndpoint$/);
});
