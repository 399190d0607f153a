/** A location holds one cluster's history. A run opens it only if it continues that history, or if the operator takes it over. */
import { randomUUID } from 'node:crypto';
import type { BackedUpCluster } from '@app/cluster-admin';
import type { HistoryRecord } from '@app/contracts';
import { chunksOf } from '@app/list-store';
import { recordedLocation } from '@app/store';
import type { RemoteNode } from '@app/store/adapters';
import { CommandError, commandTo, counted, shellQuoted } from '@app/terminal';
import { readStates, requireComplete } from '../create/mark-nodes.js';
import { openNodes, type Responses } from '../create/open-nodes.js';
import { Backup, checkKeyFile, type BackupOptions } from '../format/backup.js';
import { READS_AT_ONCE, readNumbered, type NumberedPoint } from '../format/read-restore-points.js';
import { timeOf, type RestorePoint } from '../format/restore-point.js';
import { highestPointIn } from '../format/restore-point-files.js';
import { unlockedStorageAt } from '../storage/storage-at.js';
import { type Evidence, evidenceOf, isHistoryGone, type Origin, originOf } from './origin.js';

export interface OwnBackupOptions extends Omit<BackupOptions, 'clusterId'> {
  readonly cluster: BackedUpCluster;
  /** Set for `--take-over`. Receives the effect, and rejects unless the operator confirms it. */
  readonly confirmTakeOver?: ((effect: string) => Promise<void>) | undefined;
}

export interface OwnBackup {
  readonly backup: Backup;
  /** The record under which the run adds its restore point. */
  readonly record: HistoryRecord;
  /** The cluster's other records, which a new node may lack. A copy marks them as inherited, so that it never continues them. */
  readonly others: readonly HistoryRecord[];
  /** The fields of the new restore point that say which earlier ones it continues. */
  readonly lineage: Pick<RestorePoint, 'isTakeOver' | 'ignored'>;
  /** The nodes that have responded. */
  readonly nodes: Responses<unknown>;
  /** What to add to this machine's time to get the store nodes'; null if they run 0.4.0, which does not report its time. */
  readonly correctionMs: number | null;
}

/** @throws CommandError if the cluster must not continue the location, which is then unchanged; the errors of `Backup.open` */
export async function openOwnBackup(options: OwnBackupOptions): Promise<OwnBackup> {
  const { cluster, to, keyFile, confirmTakeOver } = options;
  checkKeyFile(to, keyFile);
  const location = recordedLocation(unlockedStorageAt(to).location);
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
    const mayBeGone = confirmTakeOver === undefined && isHistoryGone(location, 0, before);
    if (mayBeGone && isHistoryGone(location, await highestPointIn(to), before)) throw new CommandError(gone);
    backup = await Backup.open({ ...options, clusterId: confirmTakeOver === undefined ? cluster.settings.clusterId : null });
    const [latest, { numbers }] = [backup.points.at(-1), backup.contents];
    const highest = numbers.at(-1) ?? 0;
    const isOwn = (evidence: Evidence): boolean => latest === undefined || originOf(latest, evidence) === 'own';
    // Another run of this cluster may have added the latest restore point since the nodes were asked.
    const evidence = isOwn(before) ? before : await ask(nodes, cluster, (found) => !isOwn(found));
    const others = evidence.records.map((one) => ({ ...one, ...(evidence.isCopy && { isInherited: true as const }) }));
    const fresh = { id: randomUUID(), location, number: highest, marks: [] };
    const opened = { backup, others, nodes, correctionMs };
    if (confirmTakeOver !== undefined) {
      const { own, later } = await lastOwnPoint(backup, evidence);
      await confirmTakeOver(effectOf(to, later, own === undefined));
      backup.beginNewChains();
      const first = (own?.number ?? 0) + 1;
      const ignored: RestorePoint['ignored'] = [
        ...(own?.point.ignored ?? []),
        ...(first > highest ? [] : [[first, highest] as [number, number]]),
      ];
      return { ...opened, record: fresh, lineage: { isTakeOver: true, ignored } };
    }
    if (isHistoryGone(location, highest, before, latest)) throw new CommandError(gone);
    if (!isOwn(evidence)) throw new CommandError(notOwn(to, latest!, evidence, takeOver));
    const usable = others.filter((one) => one.location === location && one.number <= highest && !one.isInherited);
    const { id } = usable.find((one) => one.id === latest?.history?.id) ?? usable[0] ?? fresh;
    const ignored = latest?.ignored?.filter(([, last]) => last >= numbers[0]!) ?? [];
    // Runs that fail after their mark is recorded must not push the latest stored mark out of the record.
    const record = { ...fresh, id, marks: latest === undefined ? [] : [latest.mark.id] };
    return { ...opened, record, lineage: ignored.length > 0 ? { ignored } : {} };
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
  const { states, absences, correctionMs } = await readStates(nodes);
  const evidence = {
    ...evidenceOf(states),
    correctionMs: [...states.values()].some(({ wallMs }) => wallMs !== undefined) ? correctionMs : null,
  };
  const isNeeded = states.size === 0 || evidence.isCopy || isInDoubt(evidence);
  if (!isNeeded) return evidence;
  if (absences.length > 0 || states.size === 0) requireComplete({ byNode: states, absences }, settings.replicationFactor);
  // A node of 0.4.0 names its directory only in response to a mark.
  const older = [...nodes.byNode].filter(([node]) => states.has(node) && states.get(node)?.history === undefined);
  const marked = await Promise.allSettled(older.map(([, remote]) => remote.mark({ id: randomUUID(), sentAtMs: Date.now() })));
  const failure = marked.every(({ status }) => status === 'rejected') && (marked[0] as PromiseRejectedResult | undefined);
  if (failure) throw new CommandError(`no store node wrote the mark: ${(failure.reason as Error).message}`);
  const directories = marked.flatMap((one) => (one.status === 'fulfilled' ? one.value.directory : []));
  return { ...evidence, directories: new Set([...evidence.directories, ...directories]) };
}

function notOwn(to: string, latest: RestorePoint, evidence: Evidence, takeOver: string): string {
  const point = `the latest restore point in ${to} (${timeOf(latest.mark.sentAtMs)})`;
  const causes: Partial<Record<Origin, string>> = {
    inherited: `this cluster was started from copies of its hosts' directories, and the original may still back up to ${to}`,
    unconfirmed: `${point} is not among this cluster's latest, as in an outdated copy of its backup`,
    other: `${point} is from another cluster named ${latest.clusterId}, or from a copy of this one`,
  };
  return (
    `${causes[evidence.isCopy ? 'inherited' : originOf(latest, evidence)]}, so nothing was written. In a staging copy, run ` +
    `${commandTo('backup', 'schedule', '--off')}, and replace production's secrets (docs/operate/staging.md). Otherwise, choose ` +
    `another location. Only if this cluster is to continue that backup, stop the other's backups, and run ${takeOver}`
  );
}

/** Returns the cluster's latest restore point, and the restore points after it, newest first. */
async function lastOwnPoint(backup: Backup, evidence: Evidence): Promise<{ own?: NumberedPoint; later: NumberedPoint[] }> {
  const { storage, cipher, numbers } = backup.contents;
  const later: NumberedPoint[] = [];
  for (const chunk of chunksOf(numbers.toReversed(), READS_AT_ONCE)) {
    for (const one of (await readNumbered(storage, cipher, chunk)).all) {
      if (originOf(one.point, evidence) !== 'other') return { own: one, later };
      later.push(one);
    }
  }
  return { later };
}

function effectOf(to: string, ignored: readonly NumberedPoint[], isAll: boolean): string {
  const effect = `makes this cluster continue the backup in ${to}, with new full copies`;
  if (ignored.length === 0) return effect;
  const period = [...new Set([ignored.at(-1)!, ignored[0]!])].map(({ point }) => timeOf(point.mark.sentAtMs)).join(' to ');
  const advice = isAll ? '. That is the whole backup: to keep it restorable, choose a new location instead' : '';
  return `${effect}. Restores will then ignore the other cluster's ${counted(ignored.length, 'restore point')} (${period})${advice}`;
}
