import { expect, it } from 'vitest';
import { commandToRepeat, DEFAULT_OPTIONS, type DrillOptions } from './drill-options.js';

it.each<[Partial<DrillOptions>, string]>([
  [{}, '--rate 170 --seed 1'],
  [{ drills: ['zone-kill'], seed: 7 }, 'zone-kill --rate 170 --seed 7'],
  [{ all: true, nodesPerZone: 1, report: 'some/where' }, '--nodes-per-zone 1 --rate 170 --all --seed 1'],
  [{ script: 'some/where/my faults.json' }, "--script 'my faults.json' --rate 170 --seed 1"],
  [{ data: 'else/where', push: 'http://127.0.0.1:1', zones: 5 }, '--zones 5 --rate 170 --seed 1'],
  [{ mix: { list: 1, add: 2, remove: 0, move: 0, home: 0 } }, '--rate 170 --mix list=1,add=2,remove=0,move=0,home=0 --seed 1'],
])('the command that repeats a run with %o has the rate and the seed, and no local path', (options, args) =>
  expect(commandToRepeat({ ...DEFAULT_OPTIONS, drills: [], rate: 170, ...options })).toBe(`npx triptych drill ${args}`),
);
