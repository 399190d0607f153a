/** Determines which restore points are lost. A chain is useless from its first damaged file on. */
import { type ChainPart, missingReplicas, type RestorePoint, timeOf } from '../format/restore-point.js';
import type { StoredFiles } from './stored-files.js';

export interface Damage {
  /** The description of the first damaged file in each folder. */
  readonly byFolder: ReadonlyMap<string, string>;
  /** The periods that cannot be restored, as text. */
  readonly lostTimes: readonly string[];
  readonly isLatestLost: boolean;
  /** The descriptions of damaged restore points, which later ones do not need. */
  readonly unreadable?: readonly string[];
}

const firstLsnOf = (name: string): number => Number(name.slice('log-'.length));

export const beginsChain = ([first]: ChainPart['files']): boolean =>
  first === undefined || first.name.startsWith('checkpoint-') || firstLsnOf(first.name) <= 1;

/** @param points oldest first */
export async function survey(points: readonly RestorePoint[], stored: StoredFiles): Promise<Damage> {
  const byFolder = new Map<string, string>();
  const ends = new Map<string, { readonly lsn: number; readonly fileCount: number }>();
  const periods: { readonly fromMs: number; toMs: number }[] = [];
  let isLatestLost = false;
  for (const point of points) {
    for (const part of point.nodes.filter(({ folder }) => !byFolder.has(folder))) {
      const { folder, files, throughLsn } = part;
      const end = ends.get(folder);
      const follows = end === undefined || files.length === 0 ? beginsChain(files) : firstLsnOf(files[0]!.name) === end.lsn + 1;
      const fileCount = (end?.fileCount ?? 0) + files.length;
      ends.set(folder, { lsn: throughLsn, fileCount });
      // The files of a lost restore point are those that the folder still has.
      const hasAll = follows && fileCount >= (part.chainSize?.fileCount ?? 0);
      const damage = hasAll ? await stored.firstDamage(part) : `a restore point that lists files of ${folder} is missing`;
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
