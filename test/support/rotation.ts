/**
 * The slowest long tests take turns, so that `npm run test:long` takes about the same time on every commit. The commit hash selects the
 * turn. TRIPTYCH_ALL_DRILLS=1 runs all turns.
 */
import { COMMIT, type CommitUnderTest } from './commit-under-test.js';

/** The files of each turn. The turns take about equally long, and each has a production deployment, Cassandra, regions and a benchmark. */
export const ROTATING_FILES: readonly (readonly string[])[] = [
  [
    'test/deploy/container.long-spec.ts',
    'test/e2e/bench-release.long-spec.ts',
    'test/e2e/drill-deployment.long-spec.ts',
    'test/e2e/local-regions.long-spec.ts',
    'test/e2e/tls.long-spec.ts',
    'test/engines/migrate.long-spec.ts',
    'test/repository/nest-build.long-spec.ts',
  ],
  [
    'test/deploy/kubernetes.long-spec.ts',
    'test/e2e/because-you-liked.long-spec.ts',
    'test/e2e/bench.long-spec.ts',
    'test/e2e/nest-applications.long-spec.ts',
    'test/e2e/regions-on-hosts.long-spec.ts',
    'test/e2e/upgrade.long-spec.ts',
    'test/engines/promises.long-spec.ts',
  ],
  [
    'test/e2e/bench-large-node.long-spec.ts',
    'test/e2e/drill-regions.long-spec.ts',
    'test/e2e/install.long-spec.ts',
    'test/e2e/operators-year.long-spec.ts',
    'test/e2e/region-drain.long-spec.ts',
    'test/e2e/schemathesis.long-spec.ts',
    'test/engines/datacenters.long-spec.ts',
    'test/engines/nearest-replicas.long-spec.ts',
  ],
];

const TURNS = ROTATING_FILES.length;

export const RUNS_ALL_TURNS = process.env['TRIPTYCH_ALL_DRILLS'] === '1';

/** Returns whether the commit runs a turn. Numbers that are equal modulo 3 are the same turn. */
export const hasTurn = (turn: number, commit: CommitUnderTest = COMMIT): boolean =>
  RUNS_ALL_TURNS || turn % TURNS === commit.number % TURNS;

export const filesOfOtherTurns = (commit: CommitUnderTest = COMMIT): string[] =>
  ROTATING_FILES.filter((_, turn) => !hasTurn(turn, commit)).flat();
