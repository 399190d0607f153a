import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, expect, it } from 'vitest';
import type { Endpoint } from './endpoint.js';
import { exportsIn } from './own-endpoints.js';

const directory = mkdtempSync(path.join(tmpdir(), 'triptych-endpoints-'));
afterAll(() => rmSync(directory, { recursive: true }));

const endpointsIn = async (from: string): Promise<readonly Endpoint[]> => (await exportsIn(from)).endpoints;
const ENDPOINT = "{ path: 'v1/next', output: {}, respond: (): null => null }";
const written = (name: string, text: string): string => {
  const file = path.join(directory, name);
  writeFileSync(file, text);
  return file;
};

it('finds every endpoint that a file exports, by name or in a list, once', async () => {
  const file = written(
    'endpoints.mts',
    `const first = ${ENDPOINT}; export const second = ${ENDPOINT}; export const limit = 5; export { first }; export default [first];`,
  );
  expect(await endpointsIn(file)).toHaveLength(2);
});

it('finds those of all programs in a directory, without tests, type declarations and compiled copies', async () => {
  mkdirSync(path.join(directory, 'all'));
  const names = ['second.ts', 'second.js', 'first.mjs', 'first.test.ts', 'first.d.ts', 'notes.md', '.hidden.ts'];
  for (const name of names)
    written(`all/${name}`, `export const endpoint = { ...${ENDPOINT.replace(': null =>', ' =>')}, path: '${name}' };`);
  expect((await endpointsIn(path.join(directory, 'all'))).map((endpoint) => endpoint.path)).toEqual(['first.mjs', 'second.ts']);
  written('all/third.js', 'export const = 1');
  await expect(endpointsIn(path.join(directory, 'all'))).rejects.toThrow(/all": third\.js cannot be loaded: /);
});

it.each(['commonjs', 'module'])('loads all of TypeScript in a project of type %s', async (type) => {
  mkdirSync(path.join(directory, type));
  written(`${type}/package.json`, JSON.stringify({ type }));
  written(`${type}/version.ts`, "export enum Version { First = 'v1' }");
  written(`${type}/names.ts`, "export namespace Names { export const next = 'next'; }");
  written(`${type}/separator.cjs`, "module.exports = '/';");
  const file = written(
    `${type}/next.ts`,
    `import { Version } from './version';
    import { Names } from './names.js';
    import separator from './separator.cjs';
    const marked: string[] = [];
    const mark = (_: object, key?: string): void => void marked.push(key ?? 'class');
    @mark class Route {
      @mark version: string = Version.First;
      @mark later!: string;
      constructor(private readonly name: string) {}
      @mark path(): string { return [this.version, this.name, ...marked.sort()].join(separator); }
    }
    export const next = { ...${ENDPOINT}, path: new Route(Names.next).path() };`,
  );
  expect(await endpointsIn(file)).toMatchObject([{ path: 'v1/next/class/later/path/version' }]);
});

it('finds the endpoints of a CommonJS module', async () => {
  const file = written('old.cjs', "module.exports = Object.freeze({ next: { path: 'v1/next', output: {}, respond() {} } });");
  expect(await endpointsIn(file)).toHaveLength(1);
});

it('rejects a file that is missing or has no endpoint', async () => {
  await expect(endpointsIn(path.join(directory, 'missing.mjs'))).rejects.toThrow(
    /^TRIPTYCH_ENDPOINTS is ".*missing\.mjs": it cannot be loaded: Cannot find module/,
  );
  await expect(endpointsIn(written('empty.mjs', 'export const limit = null;'))).rejects.toThrow(
    /empty\.mjs": it exports no endpoint created with defineEndpoint$/,
  );
});

it.each([
  ['syntax.ts', 'interface A {\n}\nexport const = 1', /Unexpected token .*syntax\.ts:3:\d+$/],
  ['syntax.mjs', '\n\nexport const = 1', /Unexpected token .*syntax\.mjs:3:\d+$/],
  ['throws.ts', "enum A {\n  B,\n}\nthrow new Error('no key');", /no key, at .*throws\.ts:4:\d+\)?$/],
])('names the file and the line of the error in %s', async (name, text, message) => {
  await expect(endpointsIn(written(name, text))).rejects.toThrow(message);
});
