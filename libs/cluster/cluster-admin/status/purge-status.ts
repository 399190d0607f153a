/** Decides from the reports of the store nodes whether deleted items have been purged from their disks. */
import { clockSpreadMs } from './clock-offsets.js';
import { membershipOf, type Survey } from './survey.js';

export interface PurgeStatus {
  /** No store node's files hold anything that was deleted before this time, in ms since 1970 on the clock of any host. */
  readonly purgedBeforeMs: number;
  /** The longest time that a node may take to purge an item. */
  readonly withinMs: number;
  /** Sentences that say why no purge can be confirmed. */
  readonly obstacles: readonly string[];
}

/** Returns null if the cluster has no store nodes, as on Cassandra. */
export function purgeStatusOf(survey: Survey): PurgeStatus | null {
  const { members = [], next } = membershipOf(survey) ?? {};
  const listed = survey.record.processes.flatMap(({ name, role }) => (role === 'store' ? name : []));
  const names = [...new Set([...listed, ...[...members, ...(next ?? [])].map(({ node }) => node)])];
  if (names.length === 0) return null;
  const obstacles = names.flatMap((name) => {
    const report = survey.stores.get(name);
    if (report?.purge === undefined)
      return report === undefined ? `${name} does not respond.` : `${name} does not purge its files yet. Upgrade or start it.`;
    return report.purge.setAside.map(
      (directory) =>
        `${name} has set aside ${directory}, which may hold erased items. Delete it once the node has fetched its rows again.`,
    );
  });
  const purges = names.flatMap((name) => survey.stores.get(name)?.purge ?? []);
  const oldestMs = obstacles.length > 0 ? 0 : Math.min(...purges.map(({ purgedBeforeMs }) => purgedBeforeMs ?? 0));
  return {
    purgedBeforeMs: Math.max(0, oldestMs - clockSpreadMs(survey)),
    withinMs: Math.max(0, ...purges.map(({ withinMs }) => withinMs)),
    obstacles,
  };
}
