import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { readGoals } from '../judge/goals-file.js';
import { routeFigures } from '../judge/route-figures.js';
import { judgeGoals } from '../judge/slo.js';
import { isDegradedResponse } from './action.js';
import { DEFAULT_MIX } from './load-plan.js';
import { routesOf } from './own-routes.js';
import type { Sample } from './sample.js';

const directory = mkdtempSync(path.join(tmpdir(), 'triptych-routes-'));
afterAll(() => rmSync(directory, { recursive: true }));

function read(routes: object, weights: Record<string, number> = { mine: 1 }) {
  const file = path.join(directory, 'routes.json');
  writeFileSync(file, JSON.stringify({ routes }));
  return routesOf({ routes: file, mix: { ...DEFAULT_MIX, ...weights } });
}

it('returns the routes of the mix, ready to send', () => {
  const mine = { method: 'post', path: '/v1/{user}/find?q=amélie 2&f=%7B', body: { film: '{film}' } };
  expect(read({ mine, unused: { path: '/x' } })).toEqual({
    mine: { method: 'POST', path: '/v1/{user}/find?q=am%C3%A9lie%202&f=%7B', body: '{"film":"{film}"}', okStatuses: [] },
  });
});

it.each<[routes: object, message: RegExp]>([
  [{ mine: { path: 'http://elsewhere.example/x' } }, /routes\.mine\.path: expected a path/],
  [{ mine: { path: '/v1/users/{userId}/x' } }, /the only placeholders are/],
  [{ mine: { path: '/v1/users/:userId/x' } }, /the only placeholders are/],
  [{ mine: { path: '/x', body: {} } }, /routes\.mine\.body: a GET request cannot have a body/],
  [{ mine: { method: 'PUT', path: '/x', body: 'x'.repeat(70_000) } }, /is longer than 65536/],
  [{ mine: { method: 'DELETE', path: '/v1/users/{user}/favorites/{film}' } }, /changes the favorites/],
  [{ mine: { method: 'DELETE', path: '/v1/users/{user}?now=1' } }, /changes the favorites/],
  [{ mine: { method: 'DELETE', path: '/v1/users/ann/favorites/{film}' } }, /may change a real user/],
  [{ mine: { method: 'PUT', path: '/v1/users/{film}/ratings/{film}' } }, /may change a real user/],
  [{ mine: { path: '/x', expect: {} } }, /routes\.mine\.expect: checks nothing/],
  [{ mine: { path: '/x', readBack: { path: '/x', expect: { status: 200 } } } }, /readBack: applies to a write/],
  [{ mine: { method: 'PUT', path: '/x', readBack: { path: 'x', expect: { status: 200 } } } }, /readBack\.path: expected a path/],
  [{ list: { path: '/x' } }, /routes\.list: is the name of a built-in operation/],
  [{ 'a.b': { path: '/x' } }, /expected a name of lowercase letters/],
  [{ mines: { path: '/x' } }, /unknown operation "mine": did you mean "mines"\?/],
])('rejects a mistake: %#', (routes, message) => expect(() => read(routes)).toThrow(message));

it('rejects a mix and a file that do not belong together', () => {
  expect(() => read({ mine: { path: '/x' } }, {})).toThrow(/--mix does not include any route from .*mine=20/);
  expect(() => routesOf({ mix: { ...DEFAULT_MIX, sing: 2 } })).toThrow(/unknown operation "sing".*--routes FILE/);
});

it.each([
  ['{"degraded":true}', undefined, true],
  ['{"degraded": [ {"part":"film"} ]}', undefined, true],
  ['{"degraded":false,"rows":[{"degraded":[ ]}]}', undefined, false],
  ['{"title":"\\"degraded\\":true"}', undefined, false],
  ['{"source":"cache"}', '"source":"cache"', true],
])('recognizes a degraded response: %s', (body, degradedIf, isDegraded) =>
  expect(isDegradedResponse(read({ mine: { path: '/x', degradedIf } })['mine']!, body)).toBe(isDegraded),
);

it('has its own measurements, which goals can name', () => {
  const sample = (kind: string, ok: boolean, degraded = false) => ({ kind, ok, degraded, dueMs: 0, endMs: 7 }) as Sample;
  const samples = Array.from({ length: 20 }, (_, index) => sample('route:mine', true, index < 5));
  const figures = routeFigures(['mine'], [...samples, sample('route:mine', false), sample('home', false, true)], []);
  expect(Object.values(figures)).toEqual([21, 1, 5, 0.25, 7, null]);
  const goals = (...names: string[]) => {
    const file = { goals: names.map((figure) => ({ drills: ['*'], figure, atMost: 0 })) };
    return readGoals(Buffer.from(JSON.stringify(file)), 'slo.json', { routes: ['mine'] });
  };
  const judged = judgeGoals('any', figures, goals('route.mine.failed', 'route.mine.p99Ms'));
  expect(judged.map(({ result }) => result)).toEqual(['missed', 'open']);
  expect(() => goals('route.mien.failed')).toThrow(/did you mean "route\.mine\.failed"/);
});
