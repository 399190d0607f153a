/**
 * The planted bugs, the simulator's later seeds, most drills, and slow tests of procedures, tools, defaults, costs, packaging, monitoring
 * and the web pages, run in rotation in `npm run test:long`. All other tests run every time. Never list a test here whose
 * subject is that no add is lost, or that no removed film reappears.
 */
import { COMMIT } from './commit-under-test.js';

/** The files of each group. All groups should take about the same time. */
export const ROTATING_FILES: readonly (readonly string[])[] = [
  [
    'apps/cli/src/commands/start.e2e-spec.ts',
    'test/system/deploy/changed-addresses.long-spec.ts',
    'test/system/browser/console.long-spec.ts',
    'test/system/defaults/backups.long-spec.ts',
    'test/system/defaults/imports.long-spec.ts',
    'test/system/operations/workers.long-spec.ts',
    'test/system/applications/examples.long-spec.ts',
    'test/system/drill/drill.long-spec.ts',
    'test/system/http/films.long-spec.ts',
    'test/system/http/schemathesis.long-spec.ts',
    'test/repository/nest-build.long-spec.ts',
    'test/repository/pinned-node.long-spec.ts',
  ],
  [
    'libs/local-cluster/src/local-cluster.e2e-spec.ts',
    'test/costs/calls-per-request.e2e-spec.ts',
    'libs/nest/src/events/long-lists.long-spec.ts',
    'test/system/applications/because-you-liked.long-spec.ts',
    'test/system/applications/book-shop.long-spec.ts',
    'test/system/operations/cache.long-spec.ts',
    'libs/client/src/offline/queue-costs.long-spec.ts',
    'test/system/defaults/access.long-spec.ts',
    'test/system/monitoring/health.long-spec.ts',
    'test/system/data-tools/import-postgres.long-spec.ts',
    'test/system/data-tools/import-stop.long-spec.ts',
    'test/system/drill/drill-deployment.long-spec.ts',
  ],
  [
    'apps/cli/src/commands/local-cluster.e2e-spec.ts',
    'libs/cluster/dns/rfc2136/update-provider.long-spec.ts',
    'libs/platform/runtime/idle-memory.e2e-spec.ts',
    'test/costs/list-costs.long-spec.ts',
    'test/system/applications/nest-conventions.long-spec.ts',
    'test/system/drill/broken-applications.long-spec.ts',
    'test/system/operations/operators-year.long-spec.ts',
    'test/repository/site.long-spec.ts',
    'test/support/stall-monitor.e2e-spec.ts',
    'test/system/browser/local-regions.long-spec.ts',
    'test/system/monitoring/prometheus.long-spec.ts',
  ],
  [
    'libs/local-cluster/src/restarts/kept-builds.e2e-spec.ts',
    'test/system/browser/console-hosts.long-spec.ts',
    'test/system/deploy/drill-recipes.long-spec.ts',
    'test/system/applications/install.long-spec.ts',
    'test/system/applications/nest-applications.long-spec.ts',
    'test/system/defaults/commands.long-spec.ts',
    'test/system/defaults/devices.long-spec.ts',
    'test/system/defaults/disks.long-spec.ts',
    'test/system/defaults/leaving.long-spec.ts',
    'test/system/operations/region-drain.long-spec.ts',
    'test/system/engines/nearest-replicas.long-spec.ts',
  ],
  [
    'libs/client/src/offline/stored-queue.long-spec.ts',
    'test/repository/commands.long-spec.ts',
    'test/system/applications/price-alerts.long-spec.ts',
    'test/system/applications/wish-mirror.long-spec.ts',
    'test/system/browser/tv.long-spec.ts',
    'test/system/engines/datacenters.long-spec.ts',
    'test/system/engines/positions.long-spec.ts',
    'test/system/faults/full-disks/growing-data.long-spec.ts',
    'test/system/lists/follower-names.long-spec.ts',
    'test/system/overload/fairness/floods.long-spec.ts',
  ],
];

/**
 * Returns the index of this run's group, or null if everything runs. Only the whole suite sets TRIPTYCH_ROTATE, so a file that is
 * run by name always runs.
 * @throws RangeError unless TRIPTYCH_GROUP is empty or an integer >= 0
 */
export function currentGroup({ TRIPTYCH_ROTATE, TRIPTYCH_GROUP } = process.env): number | null {
  if (TRIPTYCH_ROTATE !== '1') return null;
  const counter = Number(TRIPTYCH_GROUP || COMMIT.count);
  if (!Number.isSafeInteger(counter) || counter < 0) throw new RangeError(`the group must be an integer >= 0, not ${counter}`);
  return counter % ROTATING_FILES.length;
}

/** Returns the cases that a run includes, of a test with too many to run each time. */
export const shareOf = <Case>(cases: readonly Case[], group = currentGroup()): Case[] =>
  cases.filter((_, index) => group === null || index % ROTATING_FILES.length === group);

/** Returns the consecutive seeds of a series that a run includes. There is always at least one. */
export function seedsOf(series: { from: number; count: number }, group = currentGroup()): { from: number; count: number } {
  if (group === null) return series;
  const count = Math.ceil(series.count / ROTATING_FILES.length);
  return { from: series.from + Math.min(group * count, series.count - count), count };
}

/** Returns the patterns of the files that a run skips. */
export const skippedFiles = (group = currentGroup()): string[] =>
  group === null ? [] : ['**/*.release-spec.ts', ...ROTATING_FILES.filter((_, index) => index !== group).flat()];
