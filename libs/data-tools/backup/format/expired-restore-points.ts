/** Determines what pruning removes (retention.ts), reading only as many of the oldest restore points as necessary. */
import path from 'node:path';
import type { ArchiveCipher } from '@app/store/adapters';
import type { BackupReader } from '../storage/backup-storage.js';
import { isIgnored, type RestorePoint } from './restore-point.js';
import { planPruning } from './retention.js';
import {
  oldestIn,
  READS_AT_ONCE,
  readNumbered,
  withLostFiles,
  type DamagedPoint,
  type NumberedPoint,
} from './read-restore-points.js';

export interface Expiry {
  /** The restore points to remove, oldest first, including any left by an interrupted pruning. */
  readonly pruned: readonly NumberedPoint[];
  /**
   * The oldest retained restore points; there is at least one. If a folder of `pruned` is still in use, one of these restore
   * points names it.
   */
  readonly kept: readonly NumberedPoint[];
  /** Whether the first of `kept` has inherited files from `pruned`, and must be rewritten. */
  readonly isRewritten: boolean;
  /** Whether `pruned` and `kept` together include every restore point, and none is damaged. */
  readonly isWholeBackup: boolean;
}

export interface ExpiryRequest {
  readonly storage: BackupReader;
  readonly cipher: ArchiveCipher | null;
  /** The numbers of all restore points, ascending. */
  readonly numbers: readonly number[];
  /** The start of the retention period, ms since 1970. Every time since then must remain restorable. */
  readonly sinceMs: number;
  /** Another cluster's restore points cannot stand in for those that expire. */
  readonly ignored?: RestorePoint['ignored'];
}

/**
 * Returns null if the backup has no restore point.
 * @throws CommandError if the backup cannot be read
 */
export async function findExpired({ storage, cipher, numbers, sinceMs, ignored }: ExpiryRequest): Promise<Expiry | null> {
  const read: NumberedPoint[] = [];
  const damaged: DamagedPoint[] = [];
  let readCount = 0;
  /** Continues reading until a restore point matches or none is left. */
  const readUntil = async (isWanted: (point: RestorePoint) => boolean): Promise<void> => {
    while (readCount < numbers.length) {
      const some = await readNumbered(storage, cipher, numbers.slice(readCount, (readCount += READS_AT_ONCE)));
      for (const one of some.all) read.push(one);
      for (const one of some.damaged) damaged.push(one);
      if (some.all.some(({ number, point }) => !isIgnored(number, ignored) && isWanted(point))) return;
    }
  };
  await readUntil(({ mark }) => mark.sentAtMs > sinceMs);
  while (read.length > 0) {
    const expiry = expiryOf(await withLostFiles(storage, cipher, read, damaged), sinceMs, ignored);
    const absent = readCount >= numbers.length ? [] : await nodesThatMayContinue(storage, expiry);
    if (absent.length === 0) return { ...expiry, isWholeBackup: readCount >= numbers.length && damaged.length === 0 };
    await readUntil(({ nodes }) => nodes.some(({ node }) => absent.includes(node)));
  }
  return null;
}

function expiryOf(
  all: readonly NumberedPoint[],
  sinceMs: number,
  ignored: RestorePoint['ignored'],
): Omit<Expiry, 'isWholeBackup'> {
  const oldest = oldestIn(all);
  const own = all.slice(oldest).filter(({ number }) => !isIgnored(number, ignored));
  const plan = planPruning(
    own.map(({ point }) => point),
    sinceMs,
  );
  const first = plan === null ? oldest : all.indexOf(own[plan.index]!);
  const kept = all.slice(first);
  if (plan !== null) kept[0] = { number: kept[0]!.number, point: plan.oldest };
  return { pruned: all.slice(0, first), kept, isRewritten: plan !== null };
}

/**
 * Returns the nodes whose chain may be continued by a restore point that has not been read yet. Such a node is absent from the
 * retained restore points read so far, and its last chain has newer files than the pruned restore points list.
 */
async function nodesThatMayContinue(storage: BackupReader, { pruned, kept }: Omit<Expiry, 'isWholeBackup'>): Promise<string[]> {
  const lastParts = new Map(pruned.flatMap(({ point }) => point.nodes.map((part) => [part.node, part] as const)));
  for (const { point } of kept) for (const { node } of point.nodes) lastParts.delete(node);
  const nodes: string[] = [];
  for (const { node, folder, files } of lastParts.values()) {
    const stored = [...(await storage.list(`${folder}/`)).keys()];
    // Log segments sort by name in the order in which they were written, and they sort after checkpoints.
    if (stored.some((name) => path.posix.basename(name) > (files.at(-1)?.name ?? ''))) nodes.push(node);
  }
  return nodes;
}
