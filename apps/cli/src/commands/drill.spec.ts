import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { DEFAULT_MIX, type runDrills } from '@app/drill';
import { CommandError, plainOutput, UsageError } from '@app/terminal';
import { triptych } from '../testing/triptych.js';
import { drill } from './drill.js';

/** Runs the command with a stub in place of the drill. The stub throws `failure`, if given. */
async function stubbed(args: readonly string[], failure?: Error) {
  const [lines, errors]: [string[], string[]] = [[], []];
  const output = { ...plainOutput((line) => lines.push(line)), warn: (line: string) => void errors.push(line) };
  const context = { environment: {}, output, build: '', exitCode: 0 };
  const run = vi.fn<typeof runDrills>(async (_options, ports) => {
    if (failure) throw failure;
    ports.output.print('peak: 9');
    return { exitCode: 3, result: { peakPerS: 9 } };
  });
  await drill(context, run).parseAsync(args, { from: 'user' });
  return { code: context.exitCode, lines, errors, options: run.mock.calls[0]![0] };
}

it.each<[string[], object]>([
  [[], { drills: [], zones: 3, nodesPerZone: 2, arrivals: 'poisson', users: 200, listSize: 20, seed: 1, mix: DEFAULT_MIX }],
  [
    ['node-kill', '--rate', '300', '--mix', 'list=1,add=2', '--target', 'http://127.0.0.1:1/,http://127.0.0.1:2'],
    {
      drills: ['node-kill'],
      rate: 300,
      mix: { list: 1, add: 2, remove: 0, move: 0, home: 0 },
      target: ['http://127.0.0.1:1', 'http://127.0.0.1:2'],
    },
  ],
  [['--max-error-rate', '2,5 %', '--target', 'https://lb.example:443'], { maxErrorRate: 0.025, target: ['https://lb.example'] }],
  [['--max-error-rate', '0.1', '--context', 'films'], { maxErrorRate: 0.1, context: 'films' }],
  [['--target', 'https://lb.example/api/'], { target: ['https://lb.example/api'] }],
  [['--max-error-rate', '100%'], { maxErrorRate: 'off' }],
  [['--script', 'a.json', '--script', 'b.json'], { script: ['a.json', 'b.json'] }],
  [
    ['--alarm', 'https://alerts.example/?a=1,2', '--alarm', './quiet prod'],
    { alarm: ['https://alerts.example/?a=1,2', './quiet prod'] },
  ],
  [['--all', 'zone-kill', 'node-kill'], { all: true, drills: ['zone-kill', 'node-kill'] }],
])('runs a drill with %o, and exits with its code', async (args, options) => {
  expect(await stubbed(args)).toMatchObject({ code: 3, lines: ['peak: 9'], errors: [], options });
});

it('prints only the result on standard output with --json', async () => {
  const { lines, errors } = await stubbed(['--peak', '--json']);
  expect([JSON.parse(lines.join('\n')), errors]).toEqual([{ peakPerS: 9 }, ['peak: 9']]);
});

it.each([new CommandError('no cluster'), new TypeError('a bug')])('exits with 2 if the drill fails with %s', async (error) => {
  const running = stubbed([], error);
  await expect(running).rejects.toThrow(UsageError);
  await expect(running).rejects.toThrow(error.message);
});

it.each<[args: string[], message: RegExp]>([
  [['--all', 'zone-kill', 'zone-fire'], /unknown drill "zone-fire": expected one of zone-kill, .*region-partition$/],
  [['--rate', 'fast'], /--rate is "fast": expected a number from 1 to 50000/],
  [['--zones', '1.5'], /--zones is "1.5": expected a whole number from 1 to 9/],
  [['--mix', 'list=1,add=x'], /--mix is "list=1,add=x": expected weights of list, add/],
  [['--report', 's3://reports'], /--report is "s3:..reports": expected a local path/],
  [['--data='], /--data is "": expected a local path/],
  [['--arrivals', 'never'], /expected poisson or uniform/],
  [['--target', 'here'], /--target is "here"/],
  [['--push', 'here'], /--push is "here": expected the URL of a Pushgateway/],
  [['--target', 'ftp://127.0.0.1:1'], /expected http:\/\/HOST:PORT/],
  [['--max-error-rate', '1'], /--max-error-rate is "1": expected a percentage such as 5%/],
  [['--max-error-rate', '101%'], /expected a percentage/],
  [['--clean', 'user-'], /--clean is "user-": expected the prefix that the drill printed/],
  [['--context', 'films', '--data', 'here'], /cannot be used with/],
  [['--target', 'http://127.0.0.1:1/?v=1'], /expected http:\/\/HOST:PORT/],
  [['--alarm', ' '], /--alarm is empty/],
  [['--alarm', 'http://ann:secret@'], /--alarm is not a valid URL: expected an http or https URL, or a shell command$/],
  [['--script', 'deploy/drills/kill-zone.json', '--script', 'deploy/drills/kill-zone.json'], /both have the name "kill-zone"/],
  [['--nope'], /unknown option '--nope'/],
  [['zone-kill', 'node-kill'], /to run several drills, add --all/],
  [['zone-kill', '--peak'], /choose only one: a drill, --all, --script or --peak/],
  [['compare', 'a.json'], /compare takes two reports/],
  [['compare', '--rate', '3'], /unknown option '--rate'/],
  [['--report', 'here', 'compare'], /--report cannot precede compare/],
  [['capacity', '--rate', '3'], /unknown option '--rate'/],
  [['capacity', '--max-rate', '0'], /--max-rate is "0": expected a number from 1/],
  [['capacity', '--generators', '3', '--users', '2'], /--generators cannot exceed --users/],
  [['capacity', '--target', 'http://127.0.0.1:1'], /set the highest rate that it may send with --max-rate/],
  [['capacity', '--target', 'http://127.0.0.1:1', '--max-rate', '9'], /requires --script, with one exec or external step/],
  [['results'], /missing required argument 'file'/],
])('rejects %o', async (args, message) => {
  expect(await triptych(['drill', ...args])).toMatchObject({ code: 2, errors: [expect.stringMatching(message)] });
});

it.each([[['compare']], [['results', 'k6.json']]])('%o looks for runs in the --report directory', async (args) => {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-reports-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const { code, errors } = await triptych(['drill', ...args, '--report', directory]);
  expect([code, errors]).toEqual([2, [expect.stringContaining(directory)]]);
});

it.each<[args: string[], goal: object, suite: string, message: string]>([
  [['--all'], { drills: ['zone-kil'], figure: 'device.failed' }, 'drill', 'unknown drill "zone-kil": did you mean "zone-kill"?'],
  [['capacity'], { drills: ['capacity'], figure: 'cutOff.slowestMs' }, 'capacity', 'does not measure cutOff.slowestMs'],
  [['capacity'], { drills: ['*'], figure: 'cutOff.slowestMs' }, 'capacity', 'has no goal for capacity'],
])('%o rejects the goal %j before it starts a cluster, and tells CI', async (args, goal, suite, message) => {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-reports-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const [slo, junit, summary] = ['slo', 'junit', 'summary'].map((name) => path.join(directory, name)) as [string, string, string];
  writeFileSync(slo, JSON.stringify({ goals: [{ ...goal, atMost: 0 }] }));
  const { code, errors } = await triptych(['drill', ...args, '--slo', slo, '--junit', junit, '--summary', summary]);
  expect([code, errors]).toEqual([2, [expect.stringContaining(message)]]);
  expect(readFileSync(junit, 'utf8')).toContain(`<testsuite name="${suite}" tests="1" failures="0" errors="1"`);
  expect(readFileSync(summary, 'utf8')).toContain(message);
});
