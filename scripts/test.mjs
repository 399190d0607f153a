/** Defines and runs the suites `npm test`, `npm run test:long`, `npm run test:load` and `npm run sim:mutants`. */
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { root } from './setup.mjs';
import { check, runSuite, tests } from './test-stages.mjs';

/** The long suite runs each property this many times as often as `npm test`. */
const LONG_PROPERTY_FACTOR = 3;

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
/** The linter needs the types anyway, so it reports type errors too, which saves a separate run of the compiler. */
const lint = check('lint and type check', 'oxlint', '--type-aware', '--type-check');
const format = check('format', 'oxfmt', '--check');

const UNIT = 'test';
export const END_TO_END = 'e2e';
export const LONG = 'long';
export const LOAD = 'load';
export const ROTATION = { TRIPTYCH_ROTATE: '1' };
export const MUTANTS = 'test/simulation/mutants/';
/** The end-to-end tests of `npm test`: the main use case, and the loss of a zone. */
export const MAIN_JOB = ['test/system/http/favorites.e2e-spec.ts', 'test/system/faults/zone-kill.e2e-spec.ts'];
/**
 * In-process tests that the long suite runs instead of `npm test`: those of the operator's tools, most of which wait for real
 * sockets and disks, and the slowest of the others.
 */
const SLOW_UNIT_TESTS = [
  'apps/cli/src/commands/',
  'apps/cli/src/new/',
  'apps/drill/',
  'apps/favorites-service/src/node/warm-up.spec.ts',
  'apps/server/src/workers/resize.spec.ts',
  'bench/storage.bench.spec.ts',
  'libs/cache/src/memcached.spec.ts',
  'libs/circuit/src/circuit-leak.spec.ts',
  'libs/circuit/src/limiter/concurrency-limit.spec.ts',
  'libs/circuit/src/operators/whole-stack-leak.spec.ts',
  'libs/circuit/src/testing/circuit-bench.spec.ts',
  'libs/client/src/offline/checked-list.spec.ts',
  'libs/client/src/offline/two-devices.spec.ts',
  'libs/cluster/cluster-admin/',
  'libs/cluster/cluster-agent/',
  'libs/cluster/host/',
  'libs/data-tools/',
  'libs/engines/cassandra-driver/',
  'libs/engines/migration/',
  'libs/films/src/services/services-contract.spec.ts',
  'libs/local-cluster/',
  'libs/nest/src/access/providers.spec.ts',
  'libs/nest/src/events/event-stream.spec.ts',
  'libs/nest/src/http/protocol-errors.spec.ts',
  'libs/nest/src/lists/device-client.spec.ts',
  'libs/nest/src/lists/offline-changes.spec.ts',
  'libs/nest/src/openapi/many-lists.spec.ts',
  'libs/nest/src/store/gateway-cache.spec.ts',
  'libs/services/followers/follower.spec.ts',
  'libs/services/privacy/across-regions.spec.ts',
  'libs/services/privacy/erase-user.spec.ts',
  'libs/services/retention/over-cluster.spec.ts',
  'libs/store/src/adapters/lmdb-purge.spec.ts',
  'libs/store/src/node/background/slices.spec.ts',
  'libs/store/src/node/backup/restore.spec.ts',
  'libs/store/src/node/containment.spec.ts',
  'libs/store/src/node/membership/cluster-members.spec.ts',
  'libs/store/src/node/membership/preferred-founding.spec.ts',
  'libs/store/src/node/membership/row-release.spec.ts',
  'libs/store/src/node/membership/witness.spec.ts',
  'libs/store/src/node/membership/workers.spec.ts',
  'libs/store/src/node/regions/pull-rounds.spec.ts',
  'libs/store/src/node/regions/region-links.spec.ts',
  'libs/store/src/node/regions/watermarks.spec.ts',
  'libs/store/src/node/repair/lost-stores.spec.ts',
  'libs/store/src/node/repair/slot-stream.spec.ts',
  'libs/store/src/node/repair/sorted-copy.spec.ts',
  'libs/store/src/server/start-node.spec.ts',
  'libs/store/store-client/batches.spec.ts',
  'libs/store/store-client/cut-off.spec.ts',
  'libs/store/store-client/scan-over-cluster.spec.ts',
  'libs/store/store-client/sessions-across-regions.spec.ts',
  'libs/store/store-client/watch-over-cluster.spec.ts',
  'libs/wire/src/adapters/',
  'libs/wire/src/strangers.spec.ts',
  'test/costs/',
  'test/repository/client-bundle.spec.ts',
  'test/repository/library-loading.spec.ts',
  'test/simulation/papers/',
  'test/simulation/store/member-changes.spec.ts',
  'test/simulation/store/past-seeds.spec.ts',
  'test/system/deploy/members.spec.ts',
  'test/system/engines/list-reads.spec.ts',
  'test/system/libraries/extreme-input/',
  'test/system/lists/',
  'test/system/overload/fairness/sharing.spec.ts',
];
/** The slow ones of PROPERTY_FILES, which only their stage runs. */
const SLOW_PROPERTIES = [
  'libs/store/src/node/repair/scrubber.spec.ts',
  'libs/store/src/node/storage/log-engine.spec.ts',
  'libs/store/store-client/list-store-over-cluster.spec.ts',
];
/** Long tests that are purely computational, so load cannot change their result. */
const COMPUTING = ['libs/', MUTANTS, 'test/simulation/store/', 'test/costs/growth'];

/** A background lane can be starved for minutes. The stage's timeout still stops a stuck test. */
const NO_TIMEOUTS = ['--testTimeout=0', '--hookTimeout=0'];

export const slowUnitTests = tests('slow unit tests', { mode: UNIT, only: SLOW_UNIT_TESTS });
export const properties = tests('properties, more runs', {
  mode: UNIT,
  only: [...PROPERTY_FILES, EXTREME_MESSAGES],
  flags: NO_TIMEOUTS,
  variables: { TRIPTYCH_PROPERTY_FACTOR: String(LONG_PROPERTY_FACTOR) },
});

/** @type {Record<string, import('./test-stages.mjs').Suite>} */
export const SUITES = {
  short: {
    timeoutMinutes: 25,
    lanes: [
      {
        // The loss of a zone may fail no request, so it does not share the cores with the unit tests.
        stages: [
          tests('main job and zone loss', { mode: END_TO_END, only: MAIN_JOB }),
          tests('unit tests', { mode: UNIT, except: [...SLOW_UNIT_TESTS, ...SLOW_PROPERTIES, EXTREME_MESSAGES] }),
        ],
      },
      { stages: [lint, format], isBackground: true },
    ],
  },
  long: {
    timeoutMinutes: 80,
    needsBench: true,
    lanes: [
      {
        stages: [
          slowUnitTests,
          tests('end-to-end tests', { mode: END_TO_END, except: MAIN_JOB, variables: ROTATION }),
          tests('long tests with real processes', { mode: LONG, except: COMPUTING, variables: ROTATION }),
        ],
      },
      {
        stages: [
          properties,
          tests('planted bugs and simulations', { mode: LONG, only: COMPUTING, flags: NO_TIMEOUTS, variables: ROTATION }),
        ],
        isBackground: true,
      },
    ],
  },
  load: { timeoutMinutes: 50, needsBench: true, lanes: [{ stages: [tests('speed measurements', { mode: LOAD })] }] },
  mutants: { timeoutMinutes: 120, lanes: [{ stages: [tests('every planted bug', { mode: LONG, only: [MUTANTS] })] }] },
};

const USAGE = `Usage: npm test, npm run test:long, npm run test:load, or npm run sim:mutants
Runs the whole suite. For a part of it: npx vitest run FOLDER`;

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  if (process.argv.includes('--help')) console.log(USAGE);
  else process.exitCode = (await runSuite(SUITES[process.argv[2]])) ? 0 : 1;
}
