/** Runs a stage of the suites on small test files, which use the real judge of failed requests and a monitor that always stalls. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { tests } from '../../scripts/test-stages.mjs';

const support = (name: string): string => JSON.stringify(path.resolve('test/support', name));

const PREAMBLE = `
import { appendFileSync, readFileSync } from 'node:fs';
import { current, expectNoFailures } from ${support('failed-requests.ts')};
current.judge.monitor.stallsIn = async () => [{ cause: 'steal', fromMs: 0, toMs: Infinity }];
appendFileSync(import.meta.filename + '.runs', '.');
const isFirstRun = readFileSync(import.meta.filename + '.runs', 'utf8') === '.';
const stall = () => expectNoFailures([{ fromMs: 0, toMs: 3_000, status: 504, what: 'late' }]);
`;

async function runStage(files: Readonly<Record<string, string>>) {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-stage-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const fileOf = (name: string): string => path.join(directory, `${name}.test.mjs`);
  for (const [name, text] of Object.entries(files)) writeFileSync(fileOf(name), PREAMBLE + text);
  const config = path.join(directory, 'vitest.config.mjs');
  writeFileSync(
    config,
    `export default {
      resolve: { tsconfigPaths: true },
      test: { dir: import.meta.dirname, globals: true, maxWorkers: 1, setupFiles: [${support('watch-requests.ts')}] },
    };`,
  );
  let output = '';
  const lane = { write: (text: string | Uint8Array) => (output += String(text)), isBackground: false, timeoutMinutes: 2 };
  const result = await tests('stage', { mode: 'test', flags: ['--config', config] }).run(lane);
  const runs = Object.fromEntries(Object.keys(files).map((name) => [name, readFileSync(`${fileOf(name)}.runs`, 'utf8').length]));
  return { ...result, runs, output };
}

it('an inconclusive file is repeated once as a whole, and a file with a real failure is never repeated', async () => {
  const { runs, passed, failed, failures, repeated, output } = await runStage({
    once: `let hasEnded = false;
      it('first', async () => { if (isFirstRun) await stall(); hasEnded = true; });
      it('second', () => expect(hasEnded).toBe(true));`,
    twice: `it('stalls', stall);`,
    wrong: `it('loses an add', async () => { await stall(); expect(isFirstRun).toBe(false); });`,
    hook: `it('stalls', stall); describe('suite', () => { afterAll(() => expect(1).toBe(2)); it('passes', () => {}); });`,
  });
  expect(runs, output).toEqual({ once: 2, twice: 2, wrong: 1, hook: 1 });
  expect(repeated!.map((file) => path.basename(file)).toSorted()).toEqual(['once.test.mjs', 'twice.test.mjs']);
  expect({ passed, failed }).toEqual({ passed: 3, failed: 3 });
  expect(failures).toContainEqual(expect.stringMatching(/twice.test.mjs: stalls: .*inconclusive: the machine stalled too much/));
});

it('nothing is repeated after an unhandled error', async () => {
  const { runs, failed, output } = await runStage({
    crash: `it('stalls', async () => { if (isFirstRun) await stall(), void Promise.reject(new Error('bug')); });`,
  });
  expect({ runs, failed }, output).toEqual({ runs: { crash: 1 }, failed: 1 });
});
