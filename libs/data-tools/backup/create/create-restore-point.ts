/**
 * One run of `triptych backup`. It asks all store nodes to write a mark into their logs (mark-nodes.ts), and then copies their
 * new files. The nodes continue to serve requests, because they only have to write the mark and send pieces of their files.
 */
import type { BackedUpCluster } from '@app/cluster-admin';
import { DAMAGE_FOUND } from '@app/cluster-agent';
import { retried } from '@app/runtime';
import { CommandError, counted, orFail, type Output } from '@app/terminal';
import { findDamage, HOUR_MS } from '../check/find-damage.js';
import type { Backup, LastPart } from '../format/backup.js';
import { goesBackTo, missingReplicas, timeOf, type ChainPart } from '../format/restore-point.js';
import { addRecorded } from '../history/add-recorded.js';
import { openOwnBackup, type OwnBackup, type OwnBackupOptions } from '../history/own-backup.js';
import { withCleanUp } from '../stopping.js';
import { BackupBusy } from '../storage/backup-storage.js';
import { copyNode, NodeLost } from './copy-node.js';
import { markNodes, wouldLackWrites, type MarkedCluster } from './mark-nodes.js';
import { openNodes } from './open-nodes.js';

export interface BackupRequest {
  /** A path, or s3://BUCKET/PREFIX. */
  readonly to: string;
  /** The file with the encryption key; null for an unencrypted backup. */
  readonly keyFile: string | null;
  /** The retention period; null to keep everything. */
  readonly keepMs: number | null;
  /** The interval of a continuous backup; null for a single run. */
  readonly everyMs: number | null;
  /** The rate limit for reading from the store nodes. */
  readonly bytesPerSecond: number;
}

export interface Run extends BackupRequest, Pick<OwnBackupOptions, 'confirmTakeOver'> {
  readonly cluster: BackedUpCluster;
  /** Receives the result, the progress, and warnings about times that cannot be restored. */
  readonly output: Output;
  /** Receives the other messages, which a continuous backup shows only for its first run. */
  readonly details: Output;
  /** Aborts the run. An aborted run adds no restore point. */
  readonly signal?: AbortSignal;
  /** See `CheckRequest`. */
  readonly corrupt?: readonly string[] | undefined;
}

type OwnRun = Run & Omit<OwnBackup, 'backup'>;

interface CheckedRun extends OwnRun {
  /** The chains that must not be continued. */
  readonly damagedFolders: readonly string[];
  readonly checkedHour: number;
  /** Set if a new full copy does not fit, so a node with a damaged chain is skipped. */
  readonly isFull?: boolean;
}

/** The run has added its restore point, but its check of the older files has found damage, or has failed. */
export class CheckFailed extends CommandError {
  constructor(
    readonly markedMs: number,
    message: string,
  ) {
    super(message);
  }
}

/** How long to wait for another run. A run that takes longer is making a full copy, or is stuck. */
const BUSY_TIMEOUT_MS = 30_000;
const BUSY_RETRY_MS = 250;

/** Like `backUp`, but waits for a limited time if another run is writing to the same backup. */
export function backUpWhenFree(run: Run): Promise<number> {
  return retried(() => backUp(run), {
    intervalMs: BUSY_RETRY_MS,
    timeoutMs: BUSY_TIMEOUT_MS,
    isTemporary: (error) => error instanceof BackupBusy,
    onFirstRetry: () => run.details.warn(`another backup to ${run.to} is running: waiting for it to finish`),
    signal: run.signal,
  });
}

/**
 * Adds a restore point to a backup.
 * @returns the time of the restore point, in ms since 1970. The backup has every write that was acknowledged before then.
 * @throws CommandError if the restore point could not be added, or expired ones could not be removed; CheckFailed
 */
export async function backUp(run: Run): Promise<number> {
  const { cluster, to, keyFile } = run;
  const { warn } = run.details;
  const { backup, ...own } = await openOwnBackup({ ...run, warn });
  if (cluster.secret === null)
    warn('the backup omits the keys that sign session tokens, because TRIPTYCH_SECRET_FILE is not set: keep a copy of that file');
  const content = cluster.secret === null ? 'all lists' : 'all lists and the keys that sign session tokens';
  if (keyFile === null)
    warn(`${to} is not encrypted, and contains ${content}: protect it, or start a new backup with --key-file`);
  const close = (): void => backup.close();
  return withCleanUp(close, () => checkAndExtend(backup, { ...run, ...own }));
}

async function checkAndExtend(backup: Backup, run: OwnRun): Promise<number> {
  const { output, corrupt, signal } = run;
  const hour = Math.floor((Date.now() + (run.correctionMs ?? 0)) / HOUR_MS);
  let problem: string | undefined;
  const { damage, checkedHour } = await findDamage(backup, { hour, corrupt, signal }).catch((error: Error) => {
    signal?.throwIfAborted();
    problem = `the restore point was added, but the older files could not be checked: ${error.message}`;
    return { damage: null, checkedHour: backup.points.at(-1)?.checkedHour ?? hour };
  });
  // The expired restore points may be the only ones that can be restored.
  const keepMs = problem !== undefined || damage?.isLatestLost || run.lineage.isTakeOver ? null : run.keepMs;
  if (damage !== null) {
    const { byFolder, lostTimes, unreadable = [] } = damage;
    const files = [...byFolder.values(), ...unreadable];
    for (const line of files) output.warn(line);
    const effect =
      lostTimes.length > 0
        ? `These restore points cannot be restored: ${lostTimes.join(', ')}`
        : 'The other restore points are whole';
    problem = `${DAMAGE_FOUND} (${files[0]}). ${lostTimes.length + unreadable.length === 0 ? 'Other nodes have the same lists' : effect}`;
  }
  if (corrupt !== undefined && problem === undefined) output.print(`all files of ${run.to} are intact`);
  const damagedFolders = [...(damage?.byFolder.keys() ?? backup.points.at(-1)?.damagedFolders ?? [])];
  const markedMs = await addRestorePoint(backup, { ...run, keepMs, damagedFolders, checkedHour });
  output.print(`the cluster can be restored to ${timeOf(markedMs)}`);
  if (problem !== undefined) throw new CheckFailed(markedMs, problem);
  return markedMs;
}

async function addRestorePoint(backup: Backup, run: CheckedRun): Promise<number> {
  if (run.keepMs !== null && run.correctionMs === null)
    run.details.warn('--keep deletes nothing until a store node is upgraded, because only then can it confirm the time');
  if (run.keepMs === null || run.correctionMs === null) return markAndCopy(backup, run, null);
  // Count the retention period back from the last restore point, not from now. Otherwise a wrong clock, or a series of failed
  // runs, could expire valid restore points.
  const sinceMs = Math.min(Date.now() + run.correctionMs, backup.points.at(-1)?.mark.sentAtMs ?? Infinity) - run.keepMs;
  // Pruning comes first, because the new restore point may need the space.
  const notRemoved = await prune(backup, sinceMs, run.details);
  const markedMs = await markAndCopy(backup, run, sinceMs).catch(async (error: unknown) => {
    // If --keep was shortened, old chains are replaced by new full copies, which may need more space than pruning has freed. If
    // the disk is full, retry and continue the old chains instead.
    if (!isDiskFull(error) || backup.points.length === 0 || !(await orFail(run.to, () => backup.removeNewFolders()))) throw error;
    run.output.warn(
      `${run.to} has no room for a new full copy: enlarge the disk. Until then, backups extend the old copy, so --keep cannot remove it`,
    );
    return markAndCopy(backup, { ...run, isFull: true }, null);
  });
  if (notRemoved === null) return markedMs;
  const message = `the restore point was added, but expired ones could not be removed: ${notRemoved.message}`;
  throw new CommandError(message, { cause: notRemoved });
}

const isDiskFull = (error: unknown): boolean =>
  error instanceof Error &&
  (['ENOSPC', 'EDQUOT'].includes((error as NodeJS.ErrnoException).code ?? '') || isDiskFull(error.cause));

/**
 * @param sinceMs see `NodeToCopy`
 * @returns when the mark was sent, in ms since 1970
 */
async function markAndCopy(backup: Backup, run: CheckedRun, sinceMs: number | null): Promise<number> {
  const { everyMs, bytesPerSecond, signal } = run;
  const { settings, secret } = run.cluster;
  const opened = await openNodes(run.cluster, { cipher: backup.cipher, bytesPerSecond }, run.nodes);
  let closing: Promise<unknown> | undefined;
  const close = (): void => void (closing ??= Promise.all([...opened.byNode.values()].map((remote) => remote.close())));
  // On abort, close the nodes immediately so that they release their files, even if this run is still waiting for a node or for
  // the storage.
  signal?.addEventListener('abort', close);
  try {
    const beforeMark = async (): Promise<void> => {
      if (secret !== null) await orFail(run.to, () => backup.keepSecret(secret));
    };
    const cluster = await markNodes(opened, { replicationFactor: settings.replicationFactor, beforeMark, signal });
    const { mark, epoch, members, marked, absences, correctionMs } = cluster;
    if (correctionMs !== 0)
      run.output.warn(
        `the clock of this machine is wrong, so the restore point has the store nodes' time, ${timeOf(mark.sentAtMs)}`,
      );
    for (const absence of absences) run.details.warn(`${absence}; skipping this node`);
    const nodes = await copyNodes(backup, run, cluster, sinceMs);
    const copied = marked.flatMap(({ node, remote }) => (nodes.some((part) => part.node === node) ? remote : []));
    const optional = {
      ...(secret === null && { withoutKeys: true }),
      checkedHour: run.checkedHour,
      ...(everyMs !== null && { everyMs }),
      ...(run.damagedFolders.length > 0 && { damagedFolders: [...run.damagedFolders] }),
      ...(marked.some(({ hasUpdates }) => hasUpdates) && { hasUpdates: true }),
      ...(marked.some(({ hasUpserts }) => hasUpserts) && { hasUpserts: true }),
      ...(marked.some(({ hasOverflow }) => hasOverflow) && { hasOverflow: true }),
    };
    await addRecorded(
      { ...run, backup },
      { format: 1, ...settings, ...optional, mark, epoch, members: [...members], nodes },
      copied,
    );
    // The nodes export the time of the last backup as a metric. The alert works as long as at least one node records that time.
    await Promise.any(marked.map(({ remote }) => remote.completed(mark))).catch(({ errors }: AggregateError) =>
      run.output.warn(
        `no store node recorded this backup, so the metrics still show an earlier one: ${(errors[0] as Error).message}`,
      ),
    );
    return mark.sentAtMs;
  } finally {
    signal?.removeEventListener('abort', close);
    close();
    await closing;
  }
}

/** Copies one node at a time. Skips a node that fails, unless the backup needs its rows. */
async function copyNodes(backup: Backup, run: CheckedRun, cluster: MarkedCluster, sinceMs: number | null): Promise<ChainPart[]> {
  const { output, details, signal } = run;
  const { marked, mark, members } = cluster;
  const parts: ChainPart[] = [];
  let left = marked;
  const progress = output.progress({ label: 'backing up', unit: 'nodes', total: marked.length });
  try {
    for (const [done, one] of marked.entries()) {
      try {
        let size = sizeText(0);
        const onProgress = (bytes: number): void => progress.update({ done, detail: `${one.node}: ${(size = sizeText(bytes))}` });
        onProgress(0);
        const last = await backup.lastPartOf(one.node);
        const previous = last !== null && run.damagedFolders.includes(last.part.folder) ? null : last;
        if (previous !== last && run.isFull) throw new NodeLost(`there is no room to replace the damaged copy of ${one.node}`);
        const part = await copyNode(backup, { ...one, mark, last: previous?.part, sinceMs, signal, onProgress });
        parts.push(part);
        details.print(`${one.node}: ${counted(part.files.length, 'new file')}, ${size}`);
        warnOfGap(part, previous, output);
      } catch (error) {
        signal?.throwIfAborted();
        if (!(error instanceof NodeLost)) throw error;
        details.warn(`${error.message}; skipping this node`);
        left = left.filter((other) => other !== one);
        if (left.length === 0) throw error;
        const complete = left.filter(({ isComplete }) => isComplete);
        const missing = missingReplicas({ members, replicationFactor: run.cluster.settings.replicationFactor })(complete);
        if (missing !== null) throw wouldLackWrites(missing);
      }
    }
    return parts;
  } finally {
    progress.end();
  }
}

const sizeText = (bytes: number): string => (bytes < 1e6 ? `${Math.ceil(bytes / 1e3)} kB` : `${(bytes / 1e6).toFixed(1)} MB`);

/**
 * Warns if the backup has a gap in a node's log. Under a heavy write load, a node may trim its log before the backup has copied
 * it.
 */
function warnOfGap(part: ChainPart, previous: LastPart | null, output: Output): void {
  if (previous?.part.directory !== part.directory || goesBackTo(part, previous.part)) return;
  output.warn(
    `${part.node} has removed part of the log that it wrote since ${timeOf(previous.sentAtMs)}, ` +
      'so a restore to a time between then and now may not be possible: back up more often',
  );
}

/**
 * Removes the expired restore points. A failure to remove files must not prevent the backup, so that error is returned, not
 * thrown.
 * @returns the error if files could not be removed; otherwise null
 * @throws CommandError if the backup cannot be written
 */
async function prune(backup: Backup, sinceMs: number, output: Output): Promise<Error | null> {
  await orFail(backup.location, () => backup.expire(sinceMs));
  try {
    const count = await backup.removeExpired();
    if (count > 0) output.print(`removed ${counted(count, 'restore point')} from before ${timeOf(sinceMs)}`);
    return null;
  } catch (error) {
    output.warn(`expired restore points could not be removed: ${(error as Error).message}`);
    return error as Error;
  }
}
