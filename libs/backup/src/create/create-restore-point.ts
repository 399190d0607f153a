/**
 * `backup --to DIR`: sends one mark to all store nodes, and then copies what the backup lacks of each. The copying runs in this process. The nodes
 * only write the mark, and send pieces of their files if they are on other machines, so requests go on as before.
 */
import type { Mark } from '@app/store';
import { CommandError } from '@app/terminal';
import type { BackedUpCluster } from './backed-up-cluster.js';
import { Backup, type LastPart } from '../format/backup.js';
import { orRefuse } from '../storage/backup-storage.js';
import { goesBackTo, timeOf } from '../restore/choose-restore-point.js';
import { copyNode, NodeLost } from './copy-node.js';
import { markNodes, requireAllWrites, type MarkedCluster, type MarkedStore } from './mark-nodes.js';
import type { ChainPart, Moment } from '../format/restore-point.js';
import { withCleanUp } from '../stopping.js';

export interface BackupRequest {
  readonly cluster: BackedUpCluster;
  /** A path, or s3://BUCKET/PREFIX. */
  readonly to: string;
  /** With which the backup is encrypted; null for none. */
  readonly keyFile: string | null;
  /** Removes what is not needed to restore the cluster as it was so long ago; null to keep everything. */
  readonly keepMs: number | null;
  /** Receives the progress. */
  readonly print: (line: string) => void;
  /** Receives the result, and warnings about what cannot be restored. Default: `print`. */
  readonly warn?: (line: string) => void;
  /** The `--every` of a continuous backup, ms. */
  readonly everyMs?: number;
  /** Aborts the run. An aborted run adds no restore point. */
  readonly ending?: AbortSignal;
}

/**
 * Everything that was acknowledged before the time that it returns, ms since 1970, is then in the backup.
 * @throws CommandError if the cluster could not be restored to this moment; then nothing was added
 */
export async function backUp(request: BackupRequest): Promise<number> {
  const { cluster, to, keyFile, print, warn = print } = request;
  const backup = await Backup.open({ to, clusterId: cluster.clusterId, keyFile, print });
  const markedMs = await withCleanUp(
    () => backup.close(),
    () => {
      describeProtection(request);
      return addMoment(backup, request);
    },
  );
  warn(`the cluster can be restored to ${timeOf(markedMs)}`);
  return markedMs;
}

function describeProtection({ cluster, to, keyFile, print }: BackupRequest): void {
  if (cluster.secret === null)
    print(
      'the backup does not get the keys that sign the tokens of devices, because TRIPTYCH_SECRET_FILE is not set: keep a copy of that file elsewhere',
    );
  const content = cluster.secret === null ? 'has all lists' : 'has the keys that sign the tokens of devices';
  if (keyFile === null) print(`${to} is not encrypted, and ${content}: protect it, or begin an encrypted backup with --key FILE`);
}

async function addMoment(backup: Backup, request: BackupRequest): Promise<number> {
  const { keepMs, print, warn = print } = request;
  if (keepMs === null) return markAndCopy(backup, request, null);
  // Counted from the last moment, so that neither a wrong clock nor a series of failed runs removes the good ones.
  const nowMs = Date.now();
  const sinceMs = Math.min(nowMs, backup.moments.at(-1)?.mark.sentAtMs ?? nowMs) - keepMs;
  // First, since the new moment may need the space.
  const notRemoved = await prune(backup, sinceMs, print);
  const markedMs = await markAndCopy(backup, request, sinceMs).catch(async (error: unknown) => {
    // A shorter --keep also makes chains too old, and new ones may need more space than the pruning has freed.
    if (!isDiskFull(error) || backup.moments.length === 0 || !(await orRefuse(backup.location, () => backup.removeNewFolders())))
      throw error;
    warn(
      `${backup.location} has no room for a new full copy, so this run tries to continue the old one: enlarge the disk, or --keep cannot remove that copy`,
    );
    return markAndCopy(backup, request, null);
  });
  if (notRemoved !== null)
    throw new CommandError(`this moment was added, but older ones could not be removed: ${notRemoved.message}`, {
      cause: notRemoved,
    });
  return markedMs;
}

const isDiskFull = (error: unknown): boolean =>
  error instanceof Error &&
  (['ENOSPC', 'EDQUOT'].includes((error as NodeJS.ErrnoException).code ?? '') || isDiskFull(error.cause));

/** @param sinceMs as in NodeToCopy   @returns when the mark was sent, ms since 1970 */
async function markAndCopy(backup: Backup, request: BackupRequest, sinceMs: number | null): Promise<number> {
  const {
    cluster: { open, secret, ...settings },
    print,
    warn = print,
    everyMs,
    ending,
  } = request;
  const { replicationFactor } = settings;
  const stores = await open(backup.cipher);
  let closing: Promise<unknown> | undefined;
  const close = (): Promise<unknown> => (closing ??= Promise.all(stores.map(async (store) => store.close())));
  // The nodes release their files at once, even if this run is waiting for one of them or for the storage.
  const closeNow = (): void => void close();
  ending?.addEventListener('abort', closeNow);
  try {
    const beforeMark = async (): Promise<void> => {
      if (secret !== null) await orRefuse(backup.location, () => backup.keepSecret(secret));
    };
    const cluster = await markNodes(stores, { replicationFactor, beforeMark, print, ending });
    const { mark, epoch, members, marked } = cluster;
    const nodes = await copyNodes(backup, request, cluster, sinceMs);
    const optional = { ...(secret === null && { withoutKeys: true }), ...(everyMs !== undefined && { everyMs }) };
    const moment: Moment = { format: 1, ...settings, ...optional, mark, epoch, members: [...members], nodes };
    await orRefuse(backup.location, () => backup.add(moment));
    await reportCompleted(marked, mark, warn);
    return mark.sentAtMs;
  } finally {
    ending?.removeEventListener('abort', closeNow);
    await close();
  }
}

/**
 * The nodes export the time of the last backup as a metric. One node is enough for the alert, and the backup is complete even if
 * no node records it.
 */
async function reportCompleted(marked: readonly MarkedStore[], mark: Mark, warn: (line: string) => void): Promise<void> {
  const outcomes = await Promise.allSettled(marked.map(async ({ store }) => store.completed(mark)));
  const failures = outcomes.filter((outcome) => outcome.status === 'rejected');
  if (failures.length < outcomes.length) return;
  warn(
    'no store node recorded this backup, so the metrics still show an earlier backup: ' + (failures[0]!.reason as Error).message,
  );
}

/** One node after the other. Goes on without nodes that are lost meanwhile, unless they are needed. */
async function copyNodes(
  backup: Backup,
  { cluster, print, warn = print, ending }: BackupRequest,
  { marked, mark, members }: MarkedCluster,
  sinceMs: number | null,
): Promise<ChainPart[]> {
  const parts: ChainPart[] = [];
  let left = marked;
  for (const one of marked) {
    try {
      const previous = await backup.lastPartOf(one.store.name);
      const part = await copyNode(backup, { marked: one, mark, previous, sinceMs, ending }, print);
      parts.push(part);
      const gap = gapBefore(part, previous);
      if (gap !== null) warn(gap);
    } catch (error) {
      ending?.throwIfAborted();
      if (!(error instanceof NodeLost)) throw error;
      print(`${error.message}; skipping this node`);
      left = left.filter((other) => other !== one);
      if (left.length === 0) throw error;
      requireAllWrites(left, members, cluster.replicationFactor);
    }
  }
  return parts;
}

/** A node that writes much trims its log before the backup has it. Null if the backup has all of it. */
function gapBefore(part: ChainPart, previous: LastPart | null): string | null {
  if (previous?.part.directory !== part.directory || goesBackTo(part, previous.part)) return null;
  return (
    `${part.node} has removed part of the log that it wrote since ${timeOf(previous.sentAtMs)}, ` +
    'so a restore to a time between then and now may not be possible: back up more often'
  );
}

/**
 * @returns why files could not be removed, which must not prevent a backup; null if they were
 * @throws CommandError if the backup cannot be written
 */
async function prune(backup: Backup, sinceMs: number, print: (line: string) => void): Promise<Error | null> {
  await orRefuse(backup.location, () => backup.expire(sinceMs));
  try {
    const count = await backup.removeExpired();
    if (count > 0) print(`removed ${count} ${count === 1 ? 'moment' : 'moments'} from before ${new Date(sinceMs).toISOString()}`);
    return null;
  } catch (error) {
    print(`older moments could not be removed: ${(error as Error).message}`);
    return error as Error;
  }
}
