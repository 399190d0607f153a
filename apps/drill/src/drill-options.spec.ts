import { describe, expect, it } from 'vitest';
import { commandAgain, readReportWords, readOptions } from './drill-options.js';

describe('the command line', () => {
  it('has defaults', () =>
    expect(readOptions([])).toMatchObject({
      drill: null,
      all: false,
      zones: 3,
      'nodes-per-zone': 2,
      arrivals: 'poisson',
      users: 200,
      'list-size': 20,
      seed: 1,
    }));
  it('accepts a drill and its load', () => {
    expect(
      readOptions(['node-kill', '--rate', '300', '--mix', 'list=1,add=2', '--target', 'http://127.0.0.1:1/,http://127.0.0.1:2']),
    ).toMatchObject({
      drill: 'node-kill',
      rate: 300,
      mix: { list: 1, add: 2, remove: 0, move: 0, home: 0 },
      target: ['http://127.0.0.1:1', 'http://127.0.0.1:2'],
    });
  });
  it('runs some drills in their brief form', () => {
    expect(readOptions(['--all', 'zone-kill', 'node-kill'])).toMatchObject({
      all: true,
      drill: null,
      drills: ['zone-kill', 'node-kill'],
    });
  });
  it.each<[args: string[], message: RegExp]>([
    [['zone-fire'], /no drill "zone-fire"[\s\S]*zone-kill/],
    [['--rate', 'fast'], /^--rate is "fast": expected a number from 1 to 50000/],
    [['--mix', 'list=1,sing=2'], /^--mix is "list=1,sing=2": expected weights of list, add/],
    [['--report', 's3://reports'], /^--report is "s3:..reports": expected a local path/],
    [['--data='], /^--data is "": expected a local path/],
    [['--arrivals', 'never'], /expected poisson or uniform/],
    [['--target', 'here'], /^--target is "here"/],
    [['--push', 'here'], /^--push is "here": expected the URL of a Pushgateway/],
    [['--target', 'https://127.0.0.1:1'], /expected http:\/\/HOST:PORT/],
    [['--target', 'http://127.0.0.1:1/v1'], /expected http:\/\/HOST:PORT/],
    [['--nope'], /Unknown option '--nope'/],
    [['zone-kill', 'node-kill'], /no drill "zone-kill node-kill"/],
    [['zone-kill', '--peak'], /choose only one: a drill, --all, --script or --peak/],
  ])('refuses %o', (args, message) => expect(() => readOptions(args)).toThrow(message));
});

it('the commands for reports take files and the directory of the reports, and nothing else', () => {
  expect(readReportWords('compare', [], [0, 2])).toEqual({ files: [], directory: '.triptych-drill' });
  expect(readReportWords('compare', ['a.json', 'b.json', '--report', '/here'], [0, 2])).toEqual({
    files: ['a.json', 'b.json'],
    directory: '/here',
  });
  for (const args of [['a.json'], ['--rate', '3']])
    expect(() => readReportWords('compare', args, [0, 2])).toThrow(/^compare takes 0 or 2 files, and --report DIR/);
});

describe('the command that repeats a run', () => {
  it.each<[string[], string]>([
    [[], 'npm run drill -- --rate 170 --seed 7'],
    [['zone-kill', '--rate', '300'], 'npm run drill -- zone-kill --rate 300 --seed 7'],
    [['--seed=7', '--all'], 'npm run drill -- --all --rate 170 --seed 7'],
    [
      ['--all', '--report', 'some/where', '--nodes-per-zone', '1'],
      'npm run drill -- --all --nodes-per-zone 1 --rate 170 --seed 7',
    ],
    [['--script', 'some/where/my faults.json', '--rate', '9'], "npm run drill -- --script 'my faults.json' --rate 9 --seed 7"],
  ])('after %o names the rate and the seed, and no place on this machine', (args, command) =>
    expect(commandAgain({ args, seed: 7, ratePerS: 170, layout: null })).toBe(command),
  );
  it('gives its own cluster the layout of the one that was used', () => {
    expect(
      commandAgain({
        args: ['--data=else/where', '--zones', '5'],
        seed: 7,
        ratePerS: 170,
        layout: { zones: 3, nodesPerZone: 1 },
      }),
    ).toBe('npm run drill -- --zones 3 --nodes-per-zone 1 --rate 170 --seed 7');
  });
});
