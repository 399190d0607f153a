/** The parts of `npm run test:release`. Split a part that takes over an hour on two cores, except for the soak. */
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import { pinnedNode, root } from './setup.mjs';
import { check, tests } from './test-stages.mjs';
import { END_TO_END, LOAD, LONG, MAIN_JOB, MUTANTS, properties, ROTATION, slowUnitTests, SUITES } from './test.mjs';

/** Git ignores this directory. */
export const RESULTS_DIRECTORY = path.join(root, '.triptych-release');

const FRESH_SEEDS = 5_000;
/** The groups of test/support/rotation.ts, which divide the mutants. */
const GROUPS = [0, 1, 2, 3, 4];

/** A long or release spec belongs to the part with the longest prefix of its path. */
const SUBJECTS = {
  simulations: ['libs/', 'test/simulation/', 'test/costs/'],
  releases: ['test/compatibility/'],
  applications: ['test/system/applications/', 'test/compatibility/oldest-versions'],
  lists: ['test/system/lists/', 'test/system/rights/', 'test/system/defaults/'],
  clients: ['test/system/http/', 'test/system/browser/'],
  faults: ['apps/', 'test/system/faults/', 'test/system/overload/'],
  operations: ['test/system/operations/'],
  procedures: ['test/system/operations/routine-operations'],
  tools: ['test/system/data-tools/', 'test/system/monitoring/', 'test/repository/'],
  drills: ['test/system/drill/'],
  cassandra: ['test/system/engines/'],
  deploy: ['test/system/deploy/'],
  kubelets: ['test/system/deploy/kubelets'],
  upgrades: ['test/system/deploy/kubelets-upgrade'],
};
const PREFIXES = [MUTANTS, ...Object.values(SUBJECTS).flat()].sort((a, b) => b.length - a.length);
const SLOW_FILES = ['apps', 'libs', 'test', 'bench']
  .flatMap((folder) => readdirSync(path.join(root, folder), { recursive: true }).map((name) => `${folder}/${name}`))
  .filter((file) => /\.(long|release)-spec\.ts$/.test(file));

/** A few tests skip themselves without these, whatever TRIPTYCH_REQUIRE says. */
const basics = check('Linux, root, OpenSSL and prlimit', 'sh', '-exc', 'test "$(id -u)" = 0; openssl version; prlimit --version');

const part = (...stages) => ({ timeoutMinutes: 120, needsBench: true, lanes: [{ stages: [basics, ...stages] }] });

function subjectPart(prefixes) {
  const files = SLOW_FILES.filter((file) => prefixes.includes(PREFIXES.find((prefix) => file.startsWith(prefix))));
  const stagesOf = (kind, ...flags) => {
    const only = files.filter((file) => file.endsWith(`.${kind}-spec.ts`));
    return only.length === 0 ? [] : [tests(`${kind} specs`, { mode: LONG, only, flags })];
  };
  // Many release specs need both cores.
  return part(...stagesOf('long'), ...stagesOf('release', '--maxWorkers=1'));
}

function mutantsPart(group) {
  // Only the first part tests the runner itself.
  const flags = group === 0 ? [] : ['--testNamePattern=^(?!a runner )'];
  return part(
    tests('planted bugs', { mode: LONG, only: [MUTANTS], flags, variables: { ...ROTATION, TRIPTYCH_GROUP: `${group}` } }),
  );
}

function seedsPart(commit) {
  // The range is above all fixed seeds, and below 2^31.
  const from = 100_000_001 + (Number.parseInt(commit.slice(0, 8), 16) % 200_000) * FRESH_SEEDS;
  return part(
    check(`${FRESH_SEEDS} seeds from ${from}`, pinnedNode, 'dist/apps/sim/run.js', `--seeds=${FRESH_SEEDS}`, `--from=${from}`),
  );
}

/** The benchmark exits with 0 despite a missed goal, but the soak's goals are no lost add, no crash and no growth. */
export function judgeSoak({ goals }) {
  const failures = goals
    .filter(({ value, atMost }) => value === null || value > atMost)
    .map(({ what, value, atMost }) => `${what}: ${value ?? 'not measured'}, expected at most ${atMost}`);
  return { passed: goals.length - failures.length, failed: failures.length, failures };
}

const soak = {
  name: 'soak',
  async run(lane) {
    const report = path.join(RESULTS_DIRECTORY, 'soak.json');
    rmSync(report, { force: true });
    const ran = await check('soak', pinnedNode, 'scripts/run.mjs', 'bench/run', '--only=soak', '--write', '--json', report).run(
      lane,
    );
    if (!existsSync(report)) return { passed: 0, failed: 1 };
    const judged = judgeSoak(JSON.parse(readFileSync(report, 'utf8')));
    return { ...judged, failed: judged.failed + ran.failed };
  },
};

/**
 * @param {string} commit the hash that selects the fresh seeds
 * @returns {Record<string, import('./test-stages.mjs').Suite>}
 */
export const releaseParts = (commit) => ({
  // First, because other parts check the page that it writes.
  soak: { ...part(soak), timeoutMinutes: 240 },
  short: { ...SUITES.short, lanes: [...SUITES.short.lanes, { stages: [basics] }] },
  'slow-units': part(slowUnitTests, properties),
  'end-to-end': part(tests('end-to-end tests', { mode: END_TO_END, except: MAIN_JOB })),
  ...Object.fromEntries(Object.entries(SUBJECTS).map(([name, prefixes]) => [name, subjectPart(prefixes)])),
  ...Object.fromEntries(GROUPS.map((group) => [`mutants-${group + 1}`, mutantsPart(group)])),
  seeds: seedsPart(commit),
  load: part(tests('speed measurements', { mode: LOAD, except: ['bench/claims'] })),
  claims: part(tests('failed requests in benchmarks', { mode: LOAD, only: ['bench/claims'] })),
});
