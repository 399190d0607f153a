/**
 * Runs a test suite: `npm test`, `npm run test:long`, `npm run test:load` or `npm run sim:mutants`. Every stage runs, even if
 * another one fails. The summary lists the slowest files, the time of each stage, each failure, and `N passed, N failed`. The
 * build, lint and format stages count as one test each.
 */
import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { setPriority, tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { stripVTControlCharacters } from 'node:util';
import { PROGRAMS } from './programs.mjs';
import { SetupError } from './setup-error.mjs';
import { environment, pinnedNode, root, setUp } from './setup.mjs';

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'];
/** Set by `npm run test:release`, which adds the `*.release-spec.ts` files, all rotating tests and more simulator seeds. */
const IS_RELEASE = process.env.TRIPTYCH_RELEASE_TESTS === '1';
/** The long suite runs each property this many times as often as `npm test`. */
const LONG_PROPERTY_FACTOR = 5;

/** The summary lists every file that took longer. */
const SLOW_FILE_MS = 5_000;
/** Gives a background stage about a tenth of a busy core, so that it neither delays tests with deadlines nor times out. */
const BACKGROUND_NICENESS = 10;

/** A stage that takes longer is stuck, for example in a busy loop, which a test's own timeout cannot interrupt. */
const STAGE_TIMEOUT_MS = { short: 25 * 60_000, long: (IS_RELEASE ? 180 : 80) * 60_000, load: 50 * 60_000, mutants: 50 * 60_000 };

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
function run(command, args, { write, isBackground }, variables = {}) {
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
  const timeoutMs = STAGE_TIMEOUT_MS[process.argv[2]];
  const timer = setTimeout(() => {
    write(`== stuck: killed after ${timeoutMs / 60_000} minutes\n`);
    process.kill(-child.pid, 'SIGKILL');
  }, timeoutMs);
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
 * @typedef {{ passed: number, failed: number, failures?: string[], files?: { file: string, ms: number }[] }} Result
 * @typedef {{ name: string, run(lane: { write(output: string | Uint8Array): void, isBackground: boolean }): Promise<Result> }} Stage
 */

/** @returns {Stage} */
const check = (name, command, ...args) => ({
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

/** @returns {Stage} */
const tests = (name, args, variables = {}) => ({
  name,
  async run(lane) {
    const reports = mkdtempSync(path.join(tmpdir(), 'triptych-test-'));
    const file = path.join(reports, 'report.json');
    const exitCode = await run(
      pinnedNode,
      ['node_modules/vitest/vitest.mjs', 'run', ...args, '--reporter=default', '--reporter=json', `--outputFile.json=${file}`],
      lane,
      // With CI set, a missing snapshot fails instead of being written.
      { CI: '1', ...variables },
    );
    const report = existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : null;
    rmSync(reports, { recursive: true });
    const files = (report?.testResults ?? []).map((result) => ({
      file: path.relative(root, result.name),
      ms: result.endTime - result.startTime,
    }));
    return { ...tally(report, exitCode), failures: failuresOf(report), files };
  },
});

const EXTREME_MESSAGES = 'libs/store/src/server/extreme-messages.spec.ts';
const PROPERTY_PREFIXES = [
  'libs/store/src/core',
  'libs/store/src/node',
  'libs/contracts/list-store',
  'libs/store/store-client',
  'libs/circuit/src',
  'libs/wire/src/frame',
];
/** The files with these prefixes that test properties, directly or through a contract suite. */
const PROPERTY_FILES = readdirSync(path.join(root, 'libs'), { recursive: true })
  .map((name) => `libs/${name}`)
  .filter((file) => file.endsWith('.spec.ts') && PROPERTY_PREFIXES.some((prefix) => file.startsWith(prefix)))
  .filter((file) => /fast-check|Contract\(/.test(readFileSync(path.join(root, file), 'utf8')));
/** Only long tests and speed measurements run the bench. */
const groupsToBuild = Object.keys(PROGRAMS).filter((group) => group !== 'bench' || ['long', 'load'].includes(process.argv[2]));
const build = check('build', pinnedNode, 'scripts/build.mjs', ...groupsToBuild);
/** The linter needs the types anyway, so it reports type errors too, which saves a separate run of the compiler. */
const lint = check('lint and type check', 'oxlint', '--type-aware', '--type-check');
const format = check('format', 'oxfmt', '--check');

const END_TO_END = ['--config', 'vitest.config.e2e.ts'];
const LONG = ['--config', 'vitest.config.long.ts'];
const ROTATION = { TRIPTYCH_ROTATE: IS_RELEASE ? '0' : '1' };
const excluding = (prefixes) => prefixes.map((prefix) => `--exclude=${prefix}*{,/**}`);
/** The end-to-end tests of `npm test`: the main use case, and the loss of a zone. */
const MAIN_JOB = ['test/system/http/favorites.e2e-spec.ts', 'test/system/faults/zone-kill.e2e-spec.ts'];
/**
 * In-process tests that the long suite runs instead of `npm test`: those of the operator's tools, most of which wait for real
 * sockets and disks, and the slowest of the others.
 */
const SLOW_UNIT_TESTS = [
  'apps/cli/src/commands/backup.spec.ts',
  'apps/cli/src/new/',
  'apps/drill/',
  'apps/favorites-service/src/node/warm-up.spec.ts',
  'libs/nest/src/store/gateway-cache.spec.ts',
  'apps/server/src/workers/resize.spec.ts',
  'bench/storage.bench.spec.ts',
  'libs/cache/src/memcached.spec.ts',
  'libs/circuit/src/circuit-leak.spec.ts',
  'libs/circuit/src/operators/whole-stack-leak.spec.ts',
  'libs/circuit/src/testing/circuit-bench.spec.ts',
  'libs/cluster/cluster-admin/',
  'libs/cluster/cluster-agent/',
  'libs/cluster/host/',
  'libs/data-tools/',
  'libs/engines/cassandra-driver/',
  'libs/local-cluster/',
  'libs/store/src/node/membership/cluster-members.spec.ts',
  'libs/store/src/node/repair/slot-stream.spec.ts',
  'libs/store/src/node/repair/sorted-copy.spec.ts',
  'libs/store/store-client/sessions-across-regions.spec.ts',
  'test/system/deploy/members.spec.ts',
  'test/system/libraries/extreme-input/',
  'test/repository/library-loading.spec.ts',
  'test/simulation/store/member-changes.spec.ts',
  'test/simulation/store/past-seeds.spec.ts',
];
/** The slow ones of PROPERTY_FILES, which only their stage runs. */
const SLOW_PROPERTIES = ['libs/store/src/node/repair/scrubber.spec.ts', 'libs/store/src/node/storage/log-engine.spec.ts'];
/** Long tests that are purely computational, so load cannot change their result. */
const COMPUTING = ['libs/', 'test/simulation/mutants/', 'test/simulation/store/', 'test/costs/growth'];

/** A background lane can be starved for minutes. The stage's timeout still stops a stuck test. */
const NO_TIMEOUTS = ['--testTimeout=0', '--hookTimeout=0'];

/**
 * After the build, a suite's lanes run in parallel, and each lane's stages run in order. Background lanes use the CPU time that
 * is idle while tests with real processes wait.
 * @type {Record<string, { stages: Stage[], isBackground?: boolean }[]>}
 */
const SUITES = {
  short: [
    {
      // The loss of a zone may fail no request, so it does not share the cores with the unit tests.
      stages: [
        tests('main job and zone loss', [...END_TO_END, ...MAIN_JOB]),
        tests('unit tests', excluding([...SLOW_UNIT_TESTS, ...SLOW_PROPERTIES, EXTREME_MESSAGES])),
      ],
    },
    { stages: [lint, format], isBackground: true },
  ],
  long: [
    {
      stages: [
        tests('slow unit tests', SLOW_UNIT_TESTS),
        tests('end-to-end tests', [...END_TO_END, ...excluding(MAIN_JOB)], ROTATION),
        tests('long tests with real processes', [...LONG, ...excluding(COMPUTING)], ROTATION),
      ],
    },
    {
      stages: [
        tests('properties, more runs', [...NO_TIMEOUTS, ...PROPERTY_FILES, EXTREME_MESSAGES], {
          TRIPTYCH_PROPERTY_FACTOR: String(LONG_PROPERTY_FACTOR),
        }),
        tests('planted bugs and simulations', [...LONG, ...NO_TIMEOUTS, ...COMPUTING], ROTATION),
      ],
      isBackground: true,
    },
  ],
  load: [{ stages: [tests('speed measurements', ['--config', 'vitest.config.load.ts'])] }],
  mutants: [{ stages: [tests('every planted bug', [...LONG, 'test/simulation/mutants/'])] }],
};

const seconds = (ms) => `${(ms / 1000).toFixed(1)} s`;

/** Runs stages in order. If `isLive`, their output appears as it is written; otherwise it appears when each stage ends. */
async function runLane({ stages, isBackground = false }, isLive) {
  const results = [];
  for (const stage of stages) {
    const held = [];
    const write = (output) => (isLive ? process.stdout.write(output) : held.push(Buffer.from(output)));
    write(`\n== ${stage.name}\n`);
    const startMs = performance.now();
    const { passed, failed, failures = [], files = [] } = await stage.run({ write, isBackground });
    const line = `${failed === 0 ? 'ok    ' : 'FAILED'}  ${stage.name}: ${passed} passed, ${failed} failed, ${seconds(performance.now() - startMs)}`;
    write(`== ${line}\n`);
    process.stdout.write(Buffer.concat(held));
    results.push({ passed, failed, files, lines: [line, ...failures.map((failure) => `        ${failure}`)] });
  }
  return results;
}

const USAGE = `Usage: npm test, npm run test:long, npm run test:load, or npm run sim:mutants
Runs the whole suite. For a part of it: npx vitest run FOLDER`;

async function main() {
  if (process.argv.includes('--help')) return console.log(USAGE);
  try {
    await setUp();
  } catch (error) {
    if (!(error instanceof SetupError)) throw error;
    console.log(`triptych: ${error.message}\n0 passed, 1 failed`);
    process.exitCode = 1;
    return;
  }
  for (const signal of SIGNALS)
    process.once(signal, () => {
      for (const pid of groups) process.kill(-pid, 'SIGKILL');
      process.kill(process.pid, signal);
    });

  const startMs = performance.now();
  const built = await runLane({ stages: [build] }, true);
  const lanes = await Promise.all(SUITES[process.argv[2]].map((lane, index) => runLane(lane, index === 0)));
  const results = [...built, ...lanes.flat()];

  const slowest = results.flatMap(({ files }) => files).sort((a, b) => b.ms - a.ms);
  console.log(`\nThe suite took ${seconds(performance.now() - startMs)}. Slowest files:`);
  for (const { file, ms } of slowest.filter((result) => result.ms > SLOW_FILE_MS))
    console.log(`${seconds(ms).padStart(9)}  ${file}`);
  const total = (key) => results.reduce((sum, result) => sum + result[key], 0);
  console.log(`\n${results.flatMap(({ lines }) => lines).join('\n')}\n${total('passed')} passed, ${total('failed')} failed`);
  process.exitCode = total('failed') === 0 ? 0 : 1;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  await main();
}
