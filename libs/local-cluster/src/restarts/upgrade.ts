/** Rolling upgrade and rollback. After a failure or an interruption, the upgrade can be resumed or rolled back. */
import { type BuildsRecord, type ClusterRecord, type ProcessRecord, readFeatures, type UpgradeCommand } from '@app/cluster-admin';
import { FORMAT_9_FEATURE } from '@app/store';
import { CommandError, commandTo } from '@app/terminal';
import { inZones, requireRestartable, type RestartContext, restartZone, warnOfDowntime, zonesOf } from './zone-restart.js';

export interface UpgradeHost {
  builds(): BuildsRecord;
  /** Changes the record, and saves it in cluster.json. */
  update(change: Partial<BuildsRecord>): void;
  /** Makes a build available to `restart`, and returns its release. */
  keepBuild(directory: string): string;
  /**
   * Restarts processes with the given release. Returns null if all of them started, and otherwise the reason that one did not.
   */
  restart(names: readonly string[], release: string): Promise<string | null>;
}

/** Returns the record for a cluster that is starting with `release`. `previous` describes its last run. */
export function buildsAtStart(release: string, previous: ClusterRecord | null): BuildsRecord {
  const last = previous?.builds;
  const hasServed = last !== undefined && !last.untried && last.unfinished === null && allRun(previous!.processes, last.release);
  // It is unknown which features were active in the last run. Recording none is the safe choice: any active feature then blocks a
  // rollback. The exception is the one that every release since 0.5.0 knows, and that a new cluster has from the start.
  const features = /^0\.[0-4]\./.test(last?.release ?? '') ? [] : [FORMAT_9_FEATURE];
  const before = hasServed && last.release !== release ? { release: last.release, features } : (last?.before ?? null);
  const untried = !hasServed || last.release !== release;
  return { release, before: before?.release === release ? null : before, unfinished: null, ...(untried && { untried }) };
}

/** @throws CommandError with the reason, the state of each zone, and how to continue */
export async function upgrade(context: RestartContext, host: UpgradeHost, { zone: only, build }: UpgradeCommand): Promise<void> {
  const { processes, output } = context;
  const zones = zonesOf(context);
  if (only !== undefined && !zones.includes(only))
    throw new CommandError(`there is no zone ${JSON.stringify(only)}: choose one of ${zones.join(', ')}`);
  const { unfinished } = host.builds();
  await requireRestartable(context, only ?? unfinished);
  const release = build === null ? host.builds().before?.release : host.keepBuild(build);
  if (release === undefined) throw new CommandError('there is no earlier build to roll back to');
  const before = await rollbackTarget(context, host.builds(), release);
  host.update({ release, before });

  const outdatedIn = (zone: string): string[] =>
    inZones(processes()).flatMap((one) =>
      one.zone === zone && (one.release !== release || one.state !== 'running') ? one.name : [],
    );
  // An unfinished zone goes first, because no other zone may stop until it is back.
  const ordered = (only === undefined ? zones : [only]).toSorted((a, b) => Number(b === unfinished) - Number(a === unfinished));
  const pending = ordered.filter((zone) => outdatedIn(zone).length > 0);
  if (pending.length > 0) warnOfDowntime(context);
  try {
    for (const zone of pending) {
      const restart = (names: readonly string[]): Promise<string | null> => {
        host.update({ unfinished: zone });
        return host.restart(names, release);
      };
      await restartZone(context, {
        operation: 'the upgrade',
        zone,
        names: () => outdatedIn(zone),
        how: `from ${release}`,
        restart,
      });
      host.update({ unfinished: null });
    }
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    const canRollBack = before !== null && !allRun(processes(), before.release);
    const rollback = canRollBack ? `, or return to ${before.release} with: ${commandTo('upgrade', '--rollback')}` : '';
    throw new CommandError(`${error.message}. Now ${summaryOf(processes())}. Repeat the command to continue${rollback}`);
  }
  const isRolledBack = release === before?.release && allRun(processes(), release);
  host.update({ unfinished: null, ...(isRolledBack && { before: null }) });
  output.print(`${pending.length > 0 ? 'done' : 'nothing to do'}: ${summaryOf(processes())}`);
}

/**
 * Returns the rollback target that applies once the cluster begins to move to `release`.
 * @throws CommandError if this is a rollback, and the cluster has activated a feature since the upgrade
 */
async function rollbackTarget(context: RestartContext, builds: BuildsRecord, release: string): Promise<BuildsRecord['before']> {
  const features = (await readFeatures(context.cluster))?.active ?? [];
  const { before } = builds;
  if (before?.release === release) {
    const added = features.filter((feature) => !before.features.includes(feature)).join(', ');
    if (added === '') return before;
    throw new CommandError(`cannot roll back to ${release}: the cluster now uses ${added}, which that release may not support`);
  }
  // A release that never served in all zones may be broken, so it does not become the rollback target.
  const hasServed = builds.unfinished === null && allRun(context.processes(), builds.release);
  return release !== builds.release && hasServed ? { release: builds.release, features } : before;
}

/** Returns, for example, `zone-a runs 0.2.0, zone-b runs 0.1.0`. */
function summaryOf(processes: readonly ProcessRecord[]): string {
  const zones = [...Map.groupBy(inZones(processes), ({ zone }) => zone)];
  return zones
    .map(([zone, own]) => `${zone} runs ${[...new Set(own.map(({ release }) => release ?? 'unknown'))].join(' and ')}`)
    .join(', ');
}

const allRun = (processes: readonly ProcessRecord[], release: string): boolean =>
  inZones(processes).every((process) => process.release === release);
