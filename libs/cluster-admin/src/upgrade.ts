/**
 * Takes a running cluster to another build, zone after zone (zone-restart.ts). After a failure or an interruption everything stays as it is:
 * the upgrade can be continued or taken back.
 */
import { CommandError, commandTo } from '@app/terminal';
import type { Survival } from '@app/store';
import type { BuildsRecord, ClusterRecord } from './cluster-file.js';
import { membershipObstacle, readFeatures } from './process-health.js';
import { inZones, refuseIfDown, restartZone, type InZone, type RestartLimits, type ZonedCluster } from './zone-restart.js';

export interface UpgradeCommand {
  /** Only this one. Default: all. */
  readonly zone?: string;
  /** The directory of the build to run; null returns to the build before. */
  readonly build: string | null;
}

export interface UpgradeHost extends ZonedCluster {
  readonly survive: Survival;
  /** Recorded in cluster.json. */
  builds: BuildsRecord;
  /** Makes a build available under its release, which it returns. */
  keepBuild(directory: string): string;
  /** Stops processes in order, and starts them from a release. Returns why one of them did not start, or null. */
  restart(names: readonly string[], release: string): Promise<string | null>;
}

/** Where a cluster is that starts with a release. @param previous its last run */
export function buildsAtStart(release: string, previous: ClusterRecord | null): BuildsRecord {
  const last = previous?.builds;
  const hasServed =
    last !== undefined && last.untried !== true && last.unfinished === null && runsEverywhere(previous!, last.release);
  let before = last?.before ?? null;
  if (hasServed && last.release !== release) {
    // Which features were in use is not known, so any that is now may be too new for it.
    before = { release: last.release, features: [] };
  }
  const untried = !hasServed || last.release !== release;
  return { release, before: before?.release === release ? null : before, unfinished: null, ...(untried && { untried }) };
}

/** @throws CommandError with the reason, and how to go on */
export async function upgrade(
  host: UpgradeHost,
  { zone: only, build }: UpgradeCommand,
  say: (line: string) => void,
  limits: RestartLimits,
): Promise<void> {
  const zones = [...new Set(inZones(host).map(({ zone }) => zone))];
  if (only !== undefined && !zones.some((zone) => zone === only)) {
    throw new CommandError(`there is no zone ${JSON.stringify(only)}: choose one of ${zones.join(', ')}`);
  }
  const { unfinished } = host.builds;
  refuseIfDown(host, only ?? unfinished);
  const obstacle = await membershipObstacle(host);
  if (obstacle !== null) throw new CommandError(obstacle);
  const release = build === null ? formerRelease(host.builds) : host.keepBuild(build);
  await begin(host, release);

  // The one that is down comes first, since no other may stop before it is back.
  const chosen = (only === undefined ? zones : [only]).toSorted((a, b) => Number(b === unfinished) - Number(a === unfinished));
  const left = chosen.filter((zone) => staleIn(host, zone, release).length > 0);
  if (left.length > 0 && host.survive !== 'zone') {
    say('warning: this cluster does not survive the loss of a zone: requests fail while processes restart');
  }
  try {
    for (const zone of left) await upgradeZone(host, zone, release, say, limits);
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    throw new CommandError(`${error.message}. ${waysFrom(host)}`);
  }
  const isBack = release === host.builds.before?.release && runsEverywhere(host, release);
  host.builds = { ...host.builds, unfinished: null, ...(isBack && { before: null }) };
  say(left.length > 0 ? `done: ${summaryOf(host)}` : `nothing to do: ${summaryOf(host)}`);
}

/** Records where the cluster goes, and what it can return to. @throws CommandError if the release is too old for the data */
async function begin(host: UpgradeHost, release: string): Promise<void> {
  const { builds } = host;
  const features = (await readFeatures(host))?.active ?? [];
  let { before } = builds;
  if (before?.release === release) {
    const known = before.features;
    const since = features.filter((feature) => !known.includes(feature));
    if (since.length > 0) {
      throw new CommandError(
        `there is no way back to ${release} any more: the cluster now uses ${since.join(', ')}, which that release may not know`,
      );
    }
  } else if (release !== builds.release && builds.unfinished === null && runsEverywhere(host, builds.release)) {
    // A release that never served everywhere may be a broken one, and is nothing to return to.
    before = { release: builds.release, features };
  }
  host.builds = { ...builds, release, before };
}

function upgradeZone(
  host: UpgradeHost,
  zone: string,
  release: string,
  say: (line: string) => void,
  limits: RestartLimits,
): Promise<void> {
  const names = (): string[] => staleIn(host, zone, release).map(({ name }) => name);
  const restart = (chosen: readonly string[]): Promise<string | null> => {
    host.builds = { ...host.builds, unfinished: zone };
    return host.restart(chosen, release);
  };
  return restartZone(host, { what: 'the upgrade', zone, names, how: `from ${release}`, restart }, say, limits).then(() => {
    host.builds = { ...host.builds, unfinished: null };
  });
}

function formerRelease({ before }: BuildsRecord): string {
  if (before !== null) return before.release;
  throw new CommandError('there is no earlier build to go back to');
}

/** What is left of an upgrade that failed. */
function waysFrom(host: UpgradeHost): string {
  const { before } = host.builds;
  const back =
    before === null || runsEverywhere(host, before.release)
      ? ''
      : `, or return to ${before.release} with: ${commandTo('upgrade', '--rollback')}`;
  return `Now ${summaryOf(host)}. Repeat the command to go on${back}`;
}

/** `zone-a runs 0.2.0, zone-b runs 0.1.0` */
function summaryOf(host: UpgradeHost): string {
  const releases = new Map<string, Set<string>>();
  for (const { zone, release } of inZones(host)) releases.set(zone, (releases.get(zone) ?? new Set()).add(release ?? 'unknown'));
  return [...releases].map(([zone, found]) => `${zone} runs ${[...found].join(' and ')}`).join(', ');
}

const staleIn = (host: UpgradeHost, zone: string, release: string): InZone[] =>
  inZones(host).filter((process) => process.zone === zone && (process.release !== release || process.state !== 'running'));

const runsEverywhere = (host: Pick<UpgradeHost, 'processes'>, release: string): boolean =>
  inZones(host).every((process) => process.release === release);
