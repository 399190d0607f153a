/**
 * Checks a backup before a run extends it. The usual check is cheap: it adds up the files of the latest chains, and rereads the files
 * whose turn it is. Any sign of new damage leads to a check of every file, because only that shows which times can still be restored.
 */
import { crc32 } from 'node:zlib';
import type { ArchiveCipher } from '@app/store/adapters';
import type { Backup } from '../format/backup.js';
import { listPointNumbers, oldestIn, readNumbered, withLostFiles } from '../format/read-restore-points.js';
import type { RestorePoint } from '../format/restore-point.js';
import type { BackupReader } from '../storage/backup-storage.js';
import { StoredFiles } from './stored-files.js';
import { beginsChain, type Damage, survey } from './survey.js';

export const HOUR_MS = 3_600_000;
/**
 * The hours in which every restore point has one turn. The oldest one lists the files of whole chains, so each of its files has a turn of
 * its own. A file that pruning moves there is therefore reread within two cycles.
 */
const CYCLE = 14 * 24;
/** A check must not keep a run from adding its restore point. */
const REREAD_MAX_MS = HOUR_MS / 2;

export interface CheckRequest {
  /** The hours since 1970, on this machine's clock. */
  readonly hour: number;
  /** The result of `corruptFilesOf`. With it, damage that an earlier run has reported counts too. */
  readonly corrupt?: readonly string[] | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** Rereads every file. This needs no lock, so other runs continue meanwhile. */
export async function corruptFilesOf(
  storage: BackupReader,
  cipher: ArchiveCipher | null,
  signal?: AbortSignal,
): Promise<string[]> {
  const stored = new StoredFiles(storage, cipher, { untilMs: Infinity, signal });
  for (const { nodes } of (await readAll(storage, cipher)).points) for (const part of nodes) await stored.reread(part);
  return [...stored.corrupt];
}

/** Returns null if there is no new damage. */
export async function findDamage(backup: Backup, { hour, corrupt, signal }: CheckRequest): Promise<Damage | null> {
  const latest = backup.points.at(-1);
  if (latest === undefined) return null;
  const { storage, cipher } = backup.contents;
  const stored = new StoredFiles(storage, cipher, { untilMs: performance.now() + REREAD_MAX_MS, signal });
  const isNew = (folder: string): boolean => corrupt !== undefined || latest.damagedFolders?.includes(folder) !== true;
  for (const file of corrupt ?? []) stored.corrupt.add(file);
  if (corrupt === undefined && (await passesTurn(backup, stored, hour, isNew)) && (await addsUp(backup, stored, isNew)))
    return null;
  const { points, unreadable } = await readAll(storage, cipher);
  // The files of an interrupted run can make the sums differ.
  const found = await survey(points, stored);
  if (corrupt !== undefined) return found.byFolder.size + unreadable.length === 0 ? null : { ...found, unreadable };
  if (![...found.byFolder.keys()].some(isNew)) return null;
  for (const { nodes } of points.toReversed()) for (const part of nodes) await stored.reread(part);
  return survey(points, stored);
}

async function readAll(
  storage: BackupReader,
  cipher: ArchiveCipher | null,
): Promise<{ points: RestorePoint[]; unreadable: string[] }> {
  const { all, damaged } = await readNumbered(storage, cipher, await listPointNumbers(storage));
  const points = (await withLostFiles(storage, cipher, all, damaged)).slice(oldestIn(all)).map(({ point }) => point);
  return { points, unreadable: damaged.map(({ damage }) => damage.message) };
}

/** A restore point is the only list of the files that its run has added, so none may be missing. */
const hasNoGap = (numbers: readonly number[]): boolean => numbers.at(-1)! - numbers[0]! < numbers.length;

async function addsUp(backup: Backup, stored: StoredFiles, isNew: (folder: string) => boolean): Promise<boolean> {
  for (const { node } of backup.points.at(-1)!.members) {
    const last = await backup.lastPartOf(node);
    if (last !== null && isNew(last.part.folder) && !(await stored.addsUpTo(last.part))) return false;
  }
  return hasNoGap(backup.contents.numbers);
}

/** Rereads the files whose hours have begun since the last check. A failed run records none, so no turn is missed. */
async function passesTurn(
  backup: Backup,
  stored: StoredFiles,
  hour: number,
  isNew: (folder: string) => boolean,
): Promise<boolean> {
  const { storage, cipher, numbers } = backup.contents;
  const { mark, checkedHour = Math.floor(mark.sentAtMs / HOUR_MS) } = backup.points.at(-1)!;
  const isDue = (slot: number): boolean => (hour + CYCLE - (slot % CYCLE)) % CYCLE < hour - checkedHour;
  // In a large backup, `numbers` comes from an index, and listing the files is too slow for every run.
  let isWhole = hour <= checkedHour || hasNoGap(await listPointNumbers(storage));
  for (const number of numbers.filter((one, index) => index === 0 || isDue(one))) {
    const [found] = (await readNumbered(storage, cipher, [number])).all;
    const isFirst = number === numbers[0];
    for (const { folder, files } of found?.point.nodes.filter((part) => isNew(part.folder)) ?? []) {
      const due = { folder, files: isFirst ? files.filter(({ name }) => isDue(crc32(`${folder}/${name}`))) : files };
      await stored.reread(due);
      isWhole &&= (!isFirst || beginsChain(files)) && (await stored.firstDamage(due)) === null;
    }
  }
  return isWhole;
}
