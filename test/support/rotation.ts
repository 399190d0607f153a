/**
 * The slowest long tests rotate. Each runs whenever the code that it covers has changed, and otherwise on a third of all commits, chosen
 * by the commit hash. TRIPTYCH_ALL_DRILLS=1 runs all of them. Planted bugs rotate by the same rule; see mutants.long-spec.ts.
 */
import { COMMIT, type CommitUnderTest } from './commit-under-test.js';

export const TURNS = 3;

const libs = (...names: string[]): string[] => names.map((name) => `libs/${name}/`);

const EVERY_TEST = ['package-lock.json', 'test/support/'];
const STORE = libs('store', 'store-client', 'list-store', 'wire', 'time', 'contracts');
const CLUSTER = [
  ...STORE,
  ...libs(
    'admin-api',
    'circuit',
    'cluster-admin',
    'engines',
    'environment',
    'files',
    'films',
    'http',
    'local-cluster',
    'logging',
    'metrics',
    'runtime',
    'services',
    'settings',
    'terminal',
  ),
  'apps/cli/',
  'apps/round-robin/',
  'apps/favorites-service/',
  'apps/gateway/',
  'apps/server/',
];
const CASSANDRA = libs('cassandra-store', 'cassandra-driver', 'local-cluster');
const PACKAGE = ['package.json', 'rspack.config.mjs', 'scripts/', 'apps/cli/', 'libs/published/'];

/** What each rotating test covers, besides its own file and EVERY_TEST. */
const COVERED = {
  'test/engines/migrate.long-spec.ts': [...CLUSTER, ...CASSANDRA, ...libs('migration', 'migration-control', 'history')],
  'test/engines/promises.long-spec.ts': [...STORE, ...CASSANDRA, 'apps/favorites-service/'],
  'test/engines/datacenters.long-spec.ts': CASSANDRA,
  'test/engines/nearest-replicas.long-spec.ts': CASSANDRA,
  'test/e2e/drill-all.long-spec.ts': [...CLUSTER, ...libs('client', 'history'), 'apps/drill/'],
  'test/e2e/tls.long-spec.ts': [...CLUSTER, 'libs/certificates/', 'libs/cluster-admin/src/rotation/'],
  'test/e2e/install.long-spec.ts': PACKAGE,
  'test/deploy/container.long-spec.ts': [...PACKAGE, 'deploy/Containerfile', 'libs/environment/'],
  'test/e2e/bench-large-node.long-spec.ts': ['bench/'],
  'test/e2e/bench-release.long-spec.ts': ['bench/'],
  'test/e2e/drill-regions.long-spec.ts': [...CLUSTER, ...libs('client', 'history'), 'apps/drill/'],
};

export type RotatingTest = keyof typeof COVERED;
export const ROTATING_TESTS = Object.keys(COVERED) as RotatingTest[];
export const coveredBy = (test: RotatingTest): string[] => [test, ...COVERED[test], ...EVERY_TEST];

/** Returns whether a test that covers `paths` runs on the commit. Tests whose `turn` is equal modulo 3 run on the same commits. */
export const isDue = (commit: CommitUnderTest, paths: readonly string[], turn: number): boolean =>
  turn % TURNS === commit.number % TURNS || commit.hasChanged(paths);

/** @param part index of a part of the file that rotates separately, such as one drill */
export const isSelected = (test: RotatingTest, part = 0): boolean =>
  process.env['TRIPTYCH_ALL_DRILLS'] === '1' || isDue(COMMIT, coveredBy(test), ROTATING_TESTS.indexOf(test) + part);
