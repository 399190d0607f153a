/** A location holds one cluster's history. A run opens it only if it continues that history, or if the operator takes it over. */
import { randomUUID } from 'node:crypto';
import type { BackedUpCluster } from '@app/cluster-admin';
import type { HistoryRecord } from '@app/contracts';
import { chunksOf } from '@app/list-store';
import { LOCATION_MAX_LENGTH } from '@app/store';
import type { RemoteNode } from '@app/store/adapters';
import { CommandError, commandTo, counted, shellQuoted } from '@app/terminal';
import { readStates, requireComplete } from '../create/mark-nodes.js';
import { openNodes, type Responses } from '../create/open-nodes.js';
import { Backup, checkKeyFile, type BackupOptions } from '../format/backup.js';
import { READS_AT_ONCE, readNumbered, type NumberedPoint } from '../format/read-restore-points.js';
import { timeOf, type RestorePoint } from '../format/restore-point.js';
import { highestPointIn } from '../format/restore-point-files.js';
import { unlockedStorageAt } from '../storage/storage-at.js';
import { type Evidence, evidenceOf, isHistoryGone, originOf, recordOf } from './origin.js';

export interface OwnBackupOptions extends Omit<BackupOptions, 'clusterId'> {
  readonly cluster: BackedUpCluster;
  /** Set for `--take-over`. Receives the effect, and rejects unless the operator confirms it. */
  readonly confirmTakeOver?: ((effect: string) => Promise<void>) | undefined;
}

export interface OwnBackup {
  readonly backup: Backup;
  /** The record under which the run adds its restore point. */
  readonly record: HistoryRecord;
  /** If the cluster is a copy, the records of its original, which it must not continue later either. */
  readonly inherited: readonly HistoryRecord[];
  /** Set if the run takes the location over; see `RestorePoint`. */
  readonly follows: number | undefined;
  /** The nodes that have responded. */
  readonly nodes: Responses<unknown>;
  /** What to add to this machine's time to get the store nodes'. */
  readonly correctionMs: number;
}

/** @throws CommandError if the cluster must not continue the location, which is then unchanged; the errors of `Backup.open` */
export async function openOwnBackup(options: OwnBackupOptions): Promise<OwnBackup> {
  const { cluster, to, keyFile, confirmTakeOver } = options;
  checkKeyFile(to, keyFile);
  const location = unlockedStorageAt(to).location.replace(/\/+$/, '').slice(-LOCATION_MAX_LENGTH);
  const nodes = await openNodes(cluster, { cipher: null, bytesPerSecond: Infinity });
  const flags = ['--to', shellQuoted(to), ...(keyFile === null ? [] : ['--key-file', 'FILE']), '--take-over'];
  const takeOver = commandTo('backup', ...flags);
  const gone =
    `the history of this cluster is gone from ${to}, so nothing was written: ` +
    `mount or restore the location, or start again there with ${takeOver}`;
  let backup: Backup | undefined;
  try {
    // The location can only grow after the records have been read. Opening it would create a missing directory.
    const { correctionMs, ...before } = await ask(nodes, cluster, () => false);
    const isKnown = before.records.some((record) => record.location === location);
    let problem = isKnown && isHistoryGone(location, await highestPointIn(to), before) ? gone : null;
    if (problem !== null && confirmTakeOver === undefined) throw new CommandError(problem);
    backup = await Backup.open({ ...options, clusterId: cluster.settings.clusterId });
    const [latest, highest] = [backup.points.at(-1), backup.contents.numbers.at(-1) ?? 0];
    const isOwn = (evidence: Evidence): boolean => latest === undefined || originOf(latest, evidence) === 'own';
    // Another run of this cluster may have added the latest restore point since the nodes were asked.
    const evidence = isOwn(before) ? before : await ask(nodes, cluster, (found) => !isOwn(found));
    const continued = latest && recordOf(latest, before);
    if (continued?.location === location && continued.number > highest) problem = gone;
    if (!isOwn(evidence)) problem = notOwn(to, latest!, evidence, takeOver);

    const inherited = evidence.isCopy ? evidence.records.map((one) => ({ ...one, isInherited: true as const })) : [];
    const fresh = { id: randomUUID(), location, number: highest, marks: [] };
    if (problem === null) {
      const usable = (one?: HistoryRecord): boolean => one?.location === location && !one.isInherited && !evidence.isCopy;
      const record = [continued, ...evidence.records.filter(({ number }) => number <= highest)].find(usable);
      return { backup, record: { ...fresh, id: record?.id ?? fresh.id }, inherited, follows: undefined, nodes, correctionMs };
    }
    if (confirmTakeOver === undefined) throw new CommandError(problem);
    const { follows, others } = await lastOwnPoint(backup, evidence);
    await confirmTakeOver(effectOf(to, others));
    backup.beginNewChains();
    return { backup, record: fresh, inherited, follows, nodes, correctionMs };
  } catch (error) {
    backup?.close();
    throw error;
  } finally {
    await Promise.all([...nodes.byNode.values()].map((remote) => remote.close()));
  }
}

/** @param isInDoubt whether the evidence speaks against the backup, and must therefore be complete */
async function ask(
  nodes: Responses<RemoteNode>,
  { settings }: BackedUpCluster,
  isInDoubt: (evidence: Evidence) => boolean,
): Promise<Evidence & Pick<OwnBackup, 'correctionMs'>> {
  const { states, known, absences, correctionMs } = await readStates(nodes);
  const evidence = { ...evidenceOf(states), correctionMs };
  const isNeeded = states.size === 0 || evidence.isCopy || isInDoubt(evidence);
  if (!isNeeded) return evidence;
  if (known.size === states.size && (absences.length > 0 || states.size === 0))
    requireComplete({ byNode: known, absences }, settings.replicationFactor);
  // A node of 0.4.0 names its directory only in response to a mark.
  const older = [...nodes.byNode].filter(([node]) => states.has(node) && states.get(node)?.history === undefined);
  const marked = await Promise.allSettled(older.map(([, remote]) => remote.mark({ id: randomUUID(), sentAtMs: Date.now() })));
  const failure = marked.every(({ status }) => status === 'rejected') && (marked[0] as PromiseRejectedResult | undefined);
  if (failure) throw new CommandError(`no store node wrote the mark: ${(failure.reason as Error).message}`);
  const directories = marked.flatMap((one) => (one.status === 'fulfilled' ? one.value.directory : []));
  return { ...evidence, directories: new Set([...evidence.directories, ...directories]) };
}

function notOwn(to: string, latest: RestorePoint, evidence: Evidence, takeOver: string): string {
  const cause =
    originOf(latest, evidence) === 'inherited'
      ? `this cluster was started from copies of its hosts' directories, and the original may still back up to ${to}`
      : `the latest restore point in ${to} (${timeOf(latest.mark.sentAtMs)}) is from another cluster named ${latest.clusterId}, ` +
        'or from a copy of this one';
  return (
    `${cause}, so nothing was written. If this cluster is to continue that backup, stop the other's backups, and run ${takeOver}. ` +
    'Otherwise, choose another location, or end the schedule'
  );
}

/** Returns the number of the cluster's latest restore point, or 0, and the restore points after it, newest first. */
async function lastOwnPoint(backup: Backup, evidence: Evidence): Promise<{ follows: number; others: NumberedPoint[] }> {
  const { storage, cipher, numbers } = backup.contents;
  const others: NumberedPoint[] = [];
  for (const chunk of chunksOf(numbers.toReversed(), READS_AT_ONCE)) {
    for (const one of (await readNumbered(storage, cipher, chunk)).all) {
      if (originOf(one.point, evidence) !== 'other') return { follows: one.number, others };
      others.push(one);
    }
  }
  return { follows: 0, others };
}

function effectOf(to: string, others: readonly NumberedPoint[]): string {
  const effect = `makes this cluster continue the backup in ${to}, with new full copies`;
  if (others.length === 0) return effect;
  const period = [...new Set([others.at(-1)!, others[0]!])].map(({ point }) => timeOf(point.mark.sentAtMs)).join(' to ');
  return `${effect}. Restores will then ignore the other cluster's ${counted(others.length, 'restore point')} (${period})`;
}

/** Resolves to whether every node has stored the records. The first shares them with the others, if the cluster has a state. */
export async function remember([first, ...others]: readonly RemoteNode[], records: readonly HistoryRecord[]): Promise<boolean> {
  const isStored = (remote: RemoteNode): Promise<boolean> =>
    remote.remember(records).then(
      () => true,
      () => false,
    );
  return [await isStored(first!), ...(await Promise.all(others.map(isStored)))].every(Boolean);
}
