/**
 * `npm test`, `npm run test:long` and `npm run sim:mutants`: runs every stage of a suite, even if one fails, and ends with a summary: the time of each stage, each
 * failure with the first line of its message, and `N passed, N failed`. Lint, type check and build count as one test each.
 */
import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { stripVTControlCharacters } from 'node:util';
import { environment, pinnedNode, root, SetupRefused, setUp } from './setup.mjs';

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'];
/** The long suite runs each property this many times as often as `npm test`. */
const LONG_PROPERTY_FACTOR = 5;

/** A stage that takes longer is stuck, for example in a busy loop, which no timeout of a test can end. */
const STAGE_TIMEOUT_MS = { short: 25 * 60_000, long: 50 * 60_000, mutants: 50 * 60_000 };

/** Runs a command and shows its output. It gets its own process group, so that it can be killed with everything it started. */
function run(command, commandArguments, more = {}) {
  const child = spawn(command, commandArguments, {
    cwd: root,
    env: { ...environment, ...more },
    stdio: ['ignore', 'inherit', 'inherit'],
    detached: true,
  });
  const end = () => child.pid !== undefined && process.kill(-child.pid, 'SIGKILL');
  const stop = (signal) => {
    end();
    process.kill(process.pid, signal);
  };
  const timeoutMs = STAGE_TIMEOUT_MS[process.argv[2]];
  const timer = setTimeout(() => {
    console.log(`== stuck: killed after ${timeoutMs / 60_000} minutes`);
    end();
  }, timeoutMs);
  for (const signal of SIGNALS) process.once(signal, stop);
  return new Promise((resolve) => {
    child.on('error', () => resolve(1));
    child.on('close', (code) => resolve(code ?? 1));
  }).finally(() => {
    clearTimeout(timer);
    for (const signal of SIGNALS) process.off(signal, stop);
  });
}

const check =
  (command, ...commandArguments) =>
  async () =>
    (await run(command, commandArguments)) === 0 ? { passed: 1, failed: 0 } : { passed: 0, failed: 1 };

/** Sums up a vitest report. A file that could not be loaded counts as one failure, and so does a run that failed without a failed test. */
export function tally(report, exitCode) {
  if (report === null) return { passed: 0, failed: 1 };
  const brokenFiles = report.testResults.filter(
    (file) => file.status === 'failed' && !file.assertionResults.some((test) => test.status === 'failed'),
  ).length;
  const failed = report.numFailedTests + brokenFiles;
  return { passed: report.numPassedTests, failed: failed === 0 && exitCode !== 0 ? 1 : failed };
}

export function failuresOf(report) {
  if (report === null) return [];
  const why = (message = '') => stripVTControlCharacters(message).split('\n', 1)[0].slice(0, 300);
  return report.testResults
    .filter(({ status }) => status === 'failed')
    .flatMap(({ name, message, assertionResults }) => {
      const file = path.relative(root, name);
      const failed = assertionResults.filter(({ status }) => status === 'failed');
      if (failed.length === 0) return [`${file}: ${why(message)}`];
      return failed.map(({ fullName, failureMessages }) => `${file}: ${fullName.trim()}: ${why(failureMessages[0])}`);
    });
}

const vitest =
  (configuration, more = {}, folders = []) =>
  async () => {
    const reports = mkdtempSync(path.join(tmpdir(), 'triptych-test-'));
    const file = path.join(reports, 'report.json');
    const exitCode = await run(
      pinnedNode,
      [
        'node_modules/vitest/vitest.mjs',
        'run',
        ...folders,
        '--config',
        configuration,
        '--reporter=default',
        '--reporter=json',
        `--outputFile.json=${file}`,
      ],
      // With CI set, a missing snapshot fails instead of being written.
      { CI: '1', ...more },
    );
    const report = existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : null;
    rmSync(reports, { recursive: true });
    return { ...tally(report, exitCode), failures: failuresOf(report) };
  };

/** @typedef {{ name: string, configuration?: string, run(): Promise<{ passed: number, failed: number, failures?: string[] }> }} Stage */
const tests = (name, configuration, more, folders) => ({ name, configuration, run: vitest(configuration, more, folders) });

const PROPERTY_FOLDERS = [
  'libs/store/src/core',
  'libs/store/src/node',
  'libs/list-store/src',
  'libs/store-client/src',
  'libs/circuit/src',
  'libs/wire/src/frame',
];
const build = { name: 'build', run: check(pinnedNode, 'scripts/build.mjs') };

/** @type {{ short: Stage[], long: Stage[], mutants: Stage[] }} */
export const SUITES = {
  short: [
    { name: 'lint', run: check('oxlint', '--type-aware', 'apps', 'libs', 'test', 'bench', 'examples', 'scripts') },
    { name: 'format', run: check('oxfmt', '--check') },
    { name: 'type check', run: check(pinnedNode, 'node_modules/typescript-7/bin/tsc') },
    tests('unit tests', 'vitest.config.ts'),
    build,
    tests('end-to-end tests', 'vitest.config.e2e.ts'),
  ],
  long: [
    build,
    tests(
      'properties, more runs',
      'vitest.config.ts',
      { TRIPTYCH_PROPERTY_FACTOR: String(LONG_PROPERTY_FACTOR) },
      PROPERTY_FOLDERS,
    ),
    tests('long tests', 'vitest.config.long.ts'),
  ],
  mutants: [tests('every planted bug', 'vitest.config.long.ts', { TRIPTYCH_ALL_MUTANTS: '1' }, ['test/mutants'])],
};

const USAGE = `Usage: npm test, npm run test:long, or npm run sim:mutants
Runs the whole suite. For a part of it: npx vitest run FOLDER`;

async function main() {
  if (process.argv.includes('--help')) return console.log(USAGE);
  try {
    await setUp();
  } catch (error) {
    if (!(error instanceof SetupRefused)) throw error;
    console.log(`triptych: ${error.message}\n0 passed, 1 failed`);
    process.exitCode = 1;
    return;
  }
  const total = { passed: 0, failed: 0 };
  const summary = [];
  for (const { name, run: stage } of SUITES[process.argv[2]]) {
    console.log(`\n== ${name}`);
    const beganMs = performance.now();
    const { passed, failed, failures = [] } = await stage();
    const line = `${failed === 0 ? 'ok    ' : 'FAILED'}  ${name}: ${passed} passed, ${failed} failed, ${((performance.now() - beganMs) / 1000).toFixed(1)} s`;
    console.log(`== ${line}`);
    summary.push(line, ...failures.map((failure) => `        ${failure}`));
    total.passed += passed;
    total.failed += failed;
  }
  console.log(`\n${summary.join('\n')}\n${total.passed} passed, ${total.failed} failed`);
  process.exitCode = total.failed === 0 ? 0 : 1;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  await main();
}
