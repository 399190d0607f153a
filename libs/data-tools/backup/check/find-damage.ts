/**
 * Checks a backup before a run extends it. The usual check is cheap: it adds up the files of the latest chains, and rereads the files
 * whose turn it is. Any sign of new damage leads to a check of every file, because only that shows which times can still be restored.
 */
import { crc32 } from 'node:zlib';
import type { Backup } from '../format/backup.js';
import { oldestIn, readNumbered, withLostFiles } from '../format/read-restore-points.js';
import { type ChainPart, missingReplicas, type RestorePoint, timeOf } from '../format/restore-point.js';
import { StoredFiles } from './stored-files.js';

const HOUR_MS = 3_600_000;
/**
 * The hours in which every restore point has one turn. The oldest one lists the files of whole chains, so each of its files has a turn of
 * its own. A file that pruning moves there is therefore reread within two cycles.
 */
const CYCLE = 14 * 24;

export interface Damage {
  /** The description of the first damaged file in each folder. */
  readonly byFolder: ReadonlyMap<string, string>;
  /** The periods that cannot be restored, as text. */
  readonly lostTimes: readonly string[];
  readonly isLatestLost: boolean;
}

export interface CheckRequest {
  /** Whether to reread every file. */
  readonly verifies?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** Returns null if there is no new damage. With `verifies`, damage that an earlier run has reported counts too. */
export async function findDamage(backup: Backup, { verifies = false, signal }: CheckRequest): Promise<Damage | null> {
  const latest = backup.points.at(-1);
  if (latest === undefined) return null;
  const { storage, cipher, numbers } = backup.contents;
  const stored = new StoredFiles(storage, cipher, signal);
  const isNew = (folder: string): boolean => latest.damagedFolders?.includes(folder) !== true;
  const isDamaged = verifies || (await hasDamageInTurn(backup, stored, isNew));
  if (!isDamaged && (await addsUp(backup, stored, isNew))) return null;
  const { all, damaged } = await readNumbered(storage, cipher, numbers);
  const points = (await withLostFiles(storage, cipher, all, damaged)).slice(oldestIn(all)).map(({ point }) => point);
  // The files of an interrupted run can make the sums differ.
  if (!isDamaged && ![...(await survey(points, (part) => stored.checkSizes(part))).byFolder.keys()].some(isNew)) return null;
  const damage = await survey(points, (part) => stored.checkContents(part));
  return damage.byFolder.size === 0 ? null : damage;
}

async function addsUp(backup: Backup, stored: StoredFiles, isNew: (folder: string) => boolean): Promise<boolean> {
  const { numbers } = backup.contents;
  // A restore point is the only list of the files that its run has added.
  if (numbers.at(-1)! - numbers[0]! >= numbers.length) return false;
  for (const { node } of backup.points.at(-1)!.members) {
    const last = await backup.lastPartOf(node);
    if (last !== null && isNew(last.part.folder) && !(await stored.addsUpTo(last.part))) return false;
  }
  return true;
}

/** Rereads the files whose hours have begun since the latest restore point. A failed run adds none, so no turn is missed. */
async function hasDamageInTurn(backup: Backup, stored: StoredFiles, isNew: (folder: string) => boolean): Promise<boolean> {
  const { storage, cipher, numbers } = backup.contents;
  const [lastHour, hour] = [Math.floor(backup.points.at(-1)!.mark.sentAtMs / HOUR_MS), Math.floor(Date.now() / HOUR_MS)];
  if (hour <= lastHour) return false;
  const isDue = (slot: number): boolean => (hour + CYCLE - (slot % CYCLE)) % CYCLE < hour - lastHour;
  for (const number of numbers.filter((one, index) => index === 0 || isDue(one))) {
    const [found] = (await readNumbered(storage, cipher, [number])).all;
    for (const { folder, files } of found?.point.nodes.filter((part) => isNew(part.folder)) ?? []) {
      const due = number === numbers[0] ? files.filter(({ name }) => isDue(crc32(`${folder}/${name}`))) : files;
      if ((await stored.checkContents({ folder, files: due })) !== null) return true;
    }
  }
  return false;
}

/** A chain is useless from its first damaged file on. */
async function survey(points: readonly RestorePoint[], check: (part: ChainPart) => Promise<string | null>): Promise<Damage> {
  const byFolder = new Map<string, string>();
  const listed = new Map<string, number>();
  const periods: { readonly fromMs: number; toMs: number }[] = [];
  let isLatestLost = false;
  for (const point of points) {
    for (const part of point.nodes.filter(({ folder }) => !byFolder.has(folder))) {
      const { folder, files, chainSize } = part;
      listed.set(folder, (listed.get(folder) ?? 0) + files.length);
      const isUnlisted = listed.get(folder)! < (chainSize?.fileCount ?? 0);
      const damage = isUnlisted ? `a restore point that lists files of ${folder} is missing` : await check(part);
      if (damage !== null) byFolder.set(folder, damage);
    }
    const usable = point.nodes.filter(({ isComplete, folder }) => isComplete && !byFolder.has(folder));
    const isLost = point.nodes.some(({ folder }) => byFolder.has(folder)) && missingReplicas(point)(usable) !== null;
    if (isLost && !isLatestLost) periods.push({ fromMs: point.mark.sentAtMs, toMs: 0 });
    if (isLost) periods.at(-1)!.toMs = point.mark.sentAtMs;
    isLatestLost = isLost;
  }
  const lostTimes = periods.map(({ fromMs, toMs }) => [...new Set([fromMs, toMs])].map(timeOf).join(' to '));
  return { byFolder, lostTimes, isLatestLost };
}
