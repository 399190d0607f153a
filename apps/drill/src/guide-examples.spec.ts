/** Reads the JSON examples of docs/drill as a drill would. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { readGoals } from './judge/goals-file.js';
import { routesOf } from './load/own-routes.js';
import { readScript } from './script/drill-script.js';

const guides = ['scripts', 'production', 'reports'].map((page) => readFileSync(`docs/drill/${page}.md`, 'utf8')).join('');
const blocks = [...guides.matchAll(/```json\n([^]*?)```/g)].map(([, json]) => json!);
const examplesWith = (key: string): string[] => blocks.filter((json) => key in JSON.parse(json));

it('the scripts in the guides are valid', () => {
  const names = examplesWith('steps').map((json) => readScript(Buffer.from(json), 'script.json').name);
  expect(names).toEqual(['mine', 'stop-b', 'slow-recommendations']);
});

it('the goals files in the guides are valid', () => {
  expect(examplesWith('goals')).toHaveLength(1);
  for (const json of examplesWith('goals')) {
    expect(readGoals(Buffer.from(json), 'goals.json')).toMatchObject(JSON.parse(json).goals);
  }
});

it('the routes file in the guides is valid', () => {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-routes-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const routes = path.join(directory, 'routes.json');
  writeFileSync(routes, examplesWith('routes')[0]!);
  expect(Object.keys(routesOf({ routes, mix: { list: 40, add: 20, remove: 10, move: 0, home: 0, liked: 25, rate: 5 } }))).toEqual(
    ['liked', 'rate'],
  );
});
