/**
 * Programs written against a release keep working. test/releases/<commit>/ lists what each release offered;
 * `TRIPTYCH_WRITE_RELEASE=<commit> npx vitest run test/repository/released-interface` writes today's lists for a new one.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { testGateway, type TestGateway } from '../../apps/gateway/src/testing/test-gateway.js';
import { brokenRoutes, flagsIn, routeShapes, settingsAndCalls, type RouteShape } from './released-interface.js';
import { filesBelow, readSource, ROOT, typescriptFiles } from './source-tree.js';

const sources = typescriptFiles('apps', 'libs', 'bench', 'test/simulation').filter(
  (file) => !/spec\.ts$|\/testing\//.test(file.path),
);
const today = [...settingsAndCalls(sources), ...flagsIn(readSource('test/releases/8aafa1c/commands.txt').text)];
const listed = (name: string): string[] => filesBelow('test/releases').filter((at) => at.endsWith(`/${name}`));

let gateway: TestGateway;
let routes: Record<string, RouteShape>;
beforeAll(async () => {
  gateway = await testGateway();
  routes = routeShapes((await gateway.ask('GET', '/docs/json')).body);
  const release = process.env.TRIPTYCH_WRITE_RELEASE;
  if (release === undefined) return;
  const folder = path.join(ROOT, 'test/releases', release);
  mkdirSync(folder, { recursive: true });
  writeFileSync(path.join(folder, 'settings-and-calls.txt'), `${today.join('\n')}\n`);
  writeFileSync(path.join(folder, 'routes.json'), `${JSON.stringify(routes, null, 1)}\n`);
});
afterAll(() => gateway.close());

describe('programs written against a release', () => {
  it('has releases to compare with', () =>
    expect([listed('settings-and-calls.txt').length, listed('routes.json').length]).toEqual([3, 3]));

  it.each(listed('settings-and-calls.txt'))('find every variable, flag and admin call of %s', (at) => {
    const released = readSource(at).text.trim().split('\n');
    expect(released.length).toBeGreaterThan(50);
    // Only the launcher ever set TRIPTYCH_COMMAND, to tell the programs how they had been started.
    expect(released.filter((line) => !today.includes(line) && line !== 'variable TRIPTYCH_COMMAND')).toEqual([]);
  });

  it.each(listed('routes.json'))('find every route of %s, with all its parameters and response fields', (at) => {
    const released = JSON.parse(readSource(at).text) as Record<string, RouteShape>;
    expect(Object.keys(released).length).toBeGreaterThan(15);
    expect(brokenRoutes(released, routes)).toEqual([]);
  });
});

describe('the comparison', () => {
  it('reads variables, flags and admin calls', () => {
    const text = `parseArgs({ args, options: { seeds: { type: 'string' }, 'per-zone': text } });
      const schema = z.object({ TRIPTYCH_PORT: port }); read(env['TRIPTYCH_DATA']);
      const route = { method: 'GET', path: 'rows/:row', handle: () => 1 }; const call = { method: 'GET', path: 'x' };`;
    expect(settingsAndCalls([{ path: 'bench/x.ts', text }])).toEqual([
      'admin GET /admin/rows/:row',
      'flag npm run bench --per-zone',
      'flag npm run bench --seeds',
      'variable TRIPTYCH_DATA',
      'variable TRIPTYCH_PORT',
    ]);
  });

  it('finds a route that is gone, a field that is gone, and a parameter that became required', () => {
    const list: RouteShape = { takes: ['query limit'], requires: [], answers: ['items', 'items[].filmId'] };
    expect(
      brokenRoutes(
        { 'GET /a': list, 'GET /b': list },
        { 'GET /a': { takes: ['query limit', 'query user'], requires: ['query user'], answers: ['items'] } },
      ),
    ).toEqual(['GET /a: now requires query user', 'GET /a: no longer answers items[].filmId', 'GET /b: is gone']);
  });
});
