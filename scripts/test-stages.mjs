/**
 * Runs the stages of a test suite. Every stage runs, even if another one fails. The summary lists the slowest files, the time of
 * each stage, each repeated file, each failure, and `N passed, N failed`. A stage that is not a vitest run counts as one test.
 */
import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { setPriority, tmpdir } from 'node:os';
import path from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { PROGRAMS } from './programs.mjs';
import { SetupError } from './setup-error.mjs';
import { environment, pinnedNode, root, setUp } from './setup.mjs';

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'];

/** The summary lists every file that took longer. */
const SLOW_FILE_MS = 5_000;
/** Gives a background stage about a tenth of a busy core, so that it neither delays tests with deadlines nor times out. */
const BACKGROUND_NICENESS = 10;

/** Process groups of the running stages. */
const groups = new Set();

function lowerPriority(pid) {
  try {
    setPriority(pid, BACKGROUND_NICENESS);
    // Linux divides the CPU between sessions first, and each stage has its own.
    writeFileSync(`/proc/${pid}/autogroup`, String(BACKGROUND_NICENESS));
  } catch {
    // Other systems have no such file.
  }
}

/** Runs a command in its own process group, so that it can be killed with everything it started. Returns its exit code. */
function run(command, args, { write, isBackground, timeoutMinutes }, variables = {}) {
  const child = spawn(command, args, {
    cwd: root,
    env: { ...environment, ...variables },
    stdio: ['ignore', 'pipe', 'pipe'],
    detached: true,
  });
  if (child.pid !== undefined) groups.add(child.pid);
  if (child.pid !== undefined && isBackground) lowerPriority(child.pid);
  child.stdout.on('data', write);
  child.stderr.on('data', write);
  const timer = setTimeout(() => {
    write(`== stuck: killed after ${timeoutMinutes} minutes\n`);
    process.kill(-child.pid, 'SIGKILL');
  }, timeoutMinutes * 60_000);
  return new Promise((resolve) => {
    child.on('error', () => resolve(1));
    child.on('close', (code) => resolve(code ?? 1));
    child.on('exit', () => {
      groups.delete(child.pid);
      clearTimeout(timer);
      // A process that a test left behind may hold the pipes open.
      setTimeout(() => [child.stdout, child.stderr].forEach((pipe) => pipe.destroy()), 2_000).unref();
    });
  }).finally(() => clearTimeout(timer));
}

/**
 * @typedef {{ passed: number, failed: number, failures?: string[], repeated?: string[], files?: { file: string, ms: number }[] }} Result
 * @typedef {{ write(output: string | Uint8Array): void, isBackground: boolean, timeoutMinutes: number }} Lane
 * @typedef {{ name: string, selection?: Selection, run(lane: Lane): Promise<Result> }} Stage
 *
 * @typedef {object} Selection
 * @property {string} mode the mode of vitest.config.ts
 * @property {string[]} [only] a file's path must contain one of these
 * @property {string[]} [except] a file's path must start with none of these
 * @property {string[]} [flags]
 * @property {Record<string, string>} [variables]
 *
 * @typedef {object} Suite
 * @property {{ stages: Stage[], isBackground?: boolean }[]} lanes These run in parallel, and each lane's stages run in order.
 *   Background lanes use the CPU time that is idle while tests with real processes wait.
 * @property {number} timeoutMinutes A stage that takes longer is stuck, for example in a busy loop, which a test's own timeout
 *   cannot interrupt.
 * @property {boolean} [needsBench]
 */

/** @returns {Stage} */
export const check = (name, command, ...args) => ({
  name,
  run: async (lane) => ((await run(command, args, lane)) === 0 ? { passed: 1, failed: 0 } : { passed: 0, failed: 1 }),
});

/** Totals a vitest report. A file that could not be loaded counts as one failure, as does a failed run with no failed test. */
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
  // A message may include a command's output on additional lines. The stack trace is omitted.
  const why = (message = '') =>
    stripVTControlCharacters(message)
      .split(/\n\s*at /, 1)[0]
      .replaceAll(/\s*\n\s*/g, ' | ')
      .slice(0, 700);
  return report.testResults
    .filter(({ status }) => status === 'failed')
    .flatMap(({ name, message, assertionResults }) => {
      const file = path.relative(root, name);
      const failed = assertionResults.filter(({ status }) => status === 'failed');
      if (failed.length === 0) return [`${file}: ${why(message)}`];
      return failed.map(({ fullName, failureMessages }) => `${file}: ${fullName.trim()}: ${why(failureMessages[0])}`);
    });
}

/** Runs vitest once. Returns its report, its exit code, and the files that were inconclusive and had no other failure. */
async function runVitest({ mode, only = [], except = [], flags = [], variables }, lane) {
  const args = ['--mode', mode, ...flags, ...only, ...except.map((prefix) => `--exclude=${prefix}*{,/**}`)];
  const reports = mkdtempSync(path.join(tmpdir(), 'triptych-test-'));
  const fileOf = (name) => path.join(reports, `${name}.json`);
  const reporting = [
    ...['default', 'json', path.join(root, 'scripts/inconclusive-reporter.mjs')].map((name) => `--reporter=${name}`),
    ...['json', 'inconclusive'].map((name) => `--outputFile.${name}=${fileOf(name)}`),
  ];
  const exitCode = await run(
    pinnedNode,
    ['node_modules/vitest/vitest.mjs', 'run', ...args, ...reporting],
    lane,
    // With CI set, a missing snapshot fails instead of being written.
    { CI: '1', ...variables },
  );
  const read = (name) => (existsSync(fileOf(name)) ? JSON.parse(readFileSync(fileOf(name), 'utf8')) : null);
  const [report, inconclusive] = [read('json'), read('inconclusive')];
  rmSync(reports, { recursive: true });
  return { report, exitCode, inconclusive: report === null ? [] : (inconclusive ?? []) };
}

/** Returns a report without the results of some files. */
function without(report, names) {
  const testResults = report.testResults.filter(({ name }) => !names.includes(name));
  const count = (status) => testResults.flatMap((file) => file.assertionResults).filter((test) => test.status === status).length;
  return { testResults, numPassedTests: count('passed'), numFailedTests: count('failed') };
}

const timesOf = (report) =>
  (report?.testResults ?? []).map(({ name, startTime, endTime }) => ({
    file: path.relative(root, name),
    ms: endTime - startTime,
  }));

/**
 * An inconclusive file is repeated once, and then its second result counts. The whole file is repeated, because its tests may share
 * a cluster or depend on their order.
 * @param {Selection} selection
 * @returns {Stage}
 */
export const tests = (name, selection) => ({
  name,
  selection,
  async run(lane) {
    const { report, exitCode, inconclusive } = await runVitest(selection, lane);
    if (inconclusive.length === 0) return { ...tally(report, exitCode), failures: failuresOf(report), files: timesOf(report) };

    const repeated = inconclusive.map((file) => path.relative(root, file));
    lane.write(`== inconclusive, so repeated once: ${repeated.join(', ')}\n`);
    const second = await runVitest(
      { ...selection, only: inconclusive, flags: [...(selection.flags ?? []), '--no-file-parallelism'] },
      lane,
    );
    const others = without(report, inconclusive);
    const [kept, again] = [tally(others, 0), tally(second.report, second.exitCode)];
    return {
      passed: kept.passed + again.passed,
      failed: kept.failed + again.failed,
      failures: [...failuresOf(others), ...failuresOf(second.report)],
      files: [...timesOf(report), ...timesOf(second.report)],
      repeated,
    };
  },
});

const seconds = (ms) => `${(ms / 1000).toFixed(1)} s`;

/** Runs stages in order. If `isLive`, their output appears as it is written; otherwise it appears when each stage ends. */
async function runLane({ stages, isBackground = false }, isLive, timeoutMinutes) {
  const results = [];
  for (const stage of stages) {
    const held = [];
    const write = (output) => (isLive ? process.stdout.write(output) : held.push(Buffer.from(output)));
    write(`\n== ${stage.name}\n`);
    const startMs = performance.now();
    const { passed, failed, failures = [], repeated = [], files = [] } = await stage.run({ write, isBackground, timeoutMinutes });
    const line = `${failed === 0 ? 'ok    ' : 'FAILED'}  ${stage.name}: ${passed} passed, ${failed} failed, ${seconds(performance.now() - startMs)}`;
    write(`== ${line}\n`);
    process.stdout.write(Buffer.concat(held));
    const details = [...repeated.map((file) => `${file}: inconclusive, so it was repeated once`), ...failures];
    results.push({ passed, failed, files, lines: [line, ...details.map((detail) => `        ${detail}`)] });
  }
  return results;
}

function endWithStages(signal) {
  for (const pid of groups) process.kill(-pid, 'SIGKILL');
  process.kill(process.pid, signal);
}

/**
 * Builds the programs, runs a suite and prints its summary. Returns whether it passed.
 * @param {Suite} suite
 */
export async function runSuite({ lanes, timeoutMinutes, needsBench = false }) {
  try {
    await setUp();
  } catch (error) {
    if (!(error instanceof SetupError)) throw error;
    console.log(`triptych: ${error.message}\n0 passed, 1 failed`);
    return false;
  }
  for (const signal of SIGNALS) process.once(signal, endWithStages);
  const startMs = performance.now();
  const programs = Object.keys(PROGRAMS).filter((group) => group !== 'bench' || needsBench);
  const built = await runLane({ stages: [check('build', pinnedNode, 'scripts/build.mjs', ...programs)] }, true, timeoutMinutes);
  const tested = await Promise.all(lanes.map((lane, index) => runLane(lane, index === 0, timeoutMinutes)));
  const results = [...built, ...tested.flat()];
  for (const signal of SIGNALS) process.off(signal, endWithStages);

  const slowest = results.flatMap(({ files }) => files).sort((a, b) => b.ms - a.ms);
  console.log(`\nThe suite took ${seconds(performance.now() - startMs)}. Slowest files:`);
  for (const { file, ms } of slowest.filter((result) => result.ms > SLOW_FILE_MS))
    console.log(`${seconds(ms).padStart(9)}  ${file}`);
  const total = (key) => results.reduce((sum, result) => sum + result[key], 0);
  console.log(`\n${results.flatMap(({ lines }) => lines).join('\n')}\n${total('passed')} passed, ${total('failed')} failed`);
  return total('failed') === 0;
}
