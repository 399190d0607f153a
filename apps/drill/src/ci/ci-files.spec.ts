import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { machineClock } from '../load/machine-clock.js';
import { madeUpReport, quietSamples } from '../testing/made-up-run.js';
import { type CiResults, withCiFiles } from './ci-files.js';
import { suiteOfDrill } from './drill-suite.js';
import { junitOf } from './junit.js';
import { markdownOf } from './markdown.js';

let directory: string;
let files: { junit: string; summary: string };
beforeEach(() => {
  directory = mkdtempSync(path.join(tmpdir(), 'triptych-ci-'));
  files = { junit: path.join(directory, 'new', 'junit.xml'), summary: path.join(directory, 'summary.md') };
});
afterEach(() => rmSync(directory, { recursive: true }));
const junit = (): string => readFileSync(files.junit, 'utf8');
const summary = (): string => readFileSync(files.summary, 'utf8');

const passed = suiteOfDrill(madeUpReport());
const slow = { ...suiteOfDrill(madeUpReport({ samples: quietSamples(() => 777) })), name: 'slow' };

it('writes a suite for each drill and a case for each goal, and appends the summary', async () => {
  writeFileSync(files.summary, 'earlier');
  await withCiFiles(files, async (ci) => {
    ci.expect(['zone-kill', 'slow']);
    ci.add(passed);
    ci.add(slow);
    return { exitCode: 1 };
  });
  const cases = passed.checks.length + 1;
  expect(junit()).toContain(`<testsuites name="triptych drill" tests="${2 * cases}" failures="2" errors="0" skipped="0">`);
  expect(junit()).toContain(`<testsuite name="zone-kill" tests="${cases}" failures="0"`);
  expect(junit()).toContain('name="device.slowestMs &#60;= 300" time="0"><failure message="measured 777, expected &#60;= 300">');
  expect(junit()).toContain('<property name="tested release" value="0.2.0-8aafa1c"/>');
  expect(summary().split('\n')).toEqual(
    expect.arrayContaining([
      'earlier',
      '## Drills',
      `| slow | ❌ failed | ${cases - 2} of ${cases - 1} |`,
      '| device.slowestMs | 777 | \\<= 300 | ❌ missed |',
      'npx triptych drill zone-kill --seed 1',
    ]),
  );
});

it('is not green if a drill measured too little', () =>
  expect(junitOf([suiteOfDrill(madeUpReport({ run: { claims: [] } }))])).toMatch(
    /errors="1"[^]*<error message="not measured[^]*no request was served through zone-a/,
  ));

it.each<[string, () => Promise<{ exitCode: number }>, string]>([
  ['fails', () => Promise.reject(new Error('no cluster')), 'Error: no cluster'],
  ['stops early', async () => ({ exitCode: 1 }), 'The run ended before this drill had a result.'],
])('keeps the finished drills and names the others if the run %s', async (_, end, reason) => {
  let ifKilled = '';
  const work = (ci: CiResults) => {
    ci.expect(['zone-kill', 'node-kill']);
    ci.add(passed);
    ifKilled = junit();
    return end();
  };
  await withCiFiles(files, work).catch(() => {});
  expect(ifKilled).toContain('<testsuite name="node-kill" tests="1" failures="0" errors="1"');
  expect(junit()).toContain(`<error message="not run; ${reason}">`);
  expect(summary()).toContain('✅ zone-kill: passed');
  expect(summary()).toContain(`node-kill: not run\n\n- ${reason}`);
});

it.each(['once', 'twice'])('reports the duration and partial results of a drill that is interrupted %s', async (times) => {
  const now = vi.spyOn(machineClock, 'monotonicMs').mockReturnValue(1_000);
  onTestFinished(() => now.mockRestore());
  let atExit: string[] | undefined;
  await withCiFiles(files, async (ci) => {
    ci.expect(['zone-kill', 'capacity', 'node-kill']);
    now.mockReturnValue(10_000);
    ci.add(passed);
    ci.update({ reasons: ['1 trial completed'], tables: [{ title: 'Trials', rows: [['rate'], ['200']] }] });
    now.mockReturnValue(52_000);
    if (times === 'twice') {
      process.listeners('exit').at(-1)!(130);
      atExit = [junit(), summary()];
    }
    return { exitCode: 130 };
  });
  const [xml, markdown] = atExit ?? [junit(), summary()];
  expect(xml).toContain('<testsuite name="capacity" tests="1" failures="0" errors="1" skipped="0" time="42">');
  expect(xml).toContain('<error message="interrupted; The run was interrupted after 42 s of this drill.; 1 trial completed">');
  expect(xml).toContain('Trials\nrate\n200');
  expect(xml).toContain('<error message="not run; The run was interrupted.">');
  for (const part of ['✅ zone-kill: passed', '⚠️ capacity: interrupted', '| 200 |', 'node-kill: not run'])
    expect(markdown).toContain(part);
});

it('rejects an unwritable file before the run', async () => {
  const work = vi.fn<() => Promise<{ exitCode: number }>>();
  await expect(withCiFiles({ summary: directory }, work)).rejects.toThrow(`cannot write ${directory}`);
  expect(work).not.toHaveBeenCalled();
});

it("keeps users' text as text", () => {
  const text = '<b>"&|*x*\n# [a](http://b) \u001b\ud800 ```';
  const environment = { ...passed.environment!, command: 'a\n```\nb' };
  const suite = { ...passed, reasons: [text], tables: [{ title: 'T', rows: [['h'], [text]] }], environment };
  expect(junitOf([suite])).toContain('&#60;b&#62;&#34;&#38;|*x*\n# [a](http://b) \ufffd\ufffd ```');
  const escaped = '\\<b\\>"\\&\\|\\*x\\* \\# \\[a\\](http\\://b) \ud800 \\`\\`\\`';
  for (const part of [`\n- ${escaped}\n`, `\n| ${escaped} |\n`, '\n````sh\na\n```\nb\n````\n'])
    expect(markdownOf([suite])).toContain(part);
});
