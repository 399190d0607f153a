/**
 * Checks a backup before a run extends it. The usual check is cheap: it sums up the names and sizes in the latest chains, and rereads the files
 * that are due. Any sign of new damage leads to a check of every file, because only that shows which times can still be restored.
 */
import { crc32 } from 'node:zlib';
import type { ArchiveCipher } from '@app/store/adapters';
import type { Backup } from '../format/backup.js';
import { fileOf, gapsIn, readHistory, readNumbered } from '../format/read-restore-points.js';
import type { ChainPart, RestorePoint } from '../format/restore-point.js';
import type { BackupReader } from '../storage/backup-storage.js';
import { StoredFiles } from './stored-files.js';
import { beginsChain, type Damage, survey } from './survey.js';

export const HOUR_MS = 3_600_000;
/**
 * The hours in which every restore point is read once. The oldest one lists the files of whole chains, so each of its files has an hour of
 * its own. A file that pruning moves there is therefore reread within two cycles.
 */
const CYCLE = 14 * 24;
/** A check must not keep a run from adding its restore point. */
const REREAD_MAX_MS = HOUR_MS / 2;

export interface CheckRequest {
  /** The hours since 1970, by the store nodes' time. */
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
  const stored = new StoredFiles(storage, cipher, signal);
  for (const { nodes } of (await readAll(storage, cipher)).points) for (const part of nodes) await stored.reread(part);
  return [...stored.corrupt];
}

export interface CheckResult {
  /** Null if there is no new damage. */
  readonly damage: Damage | null;
  /** The hour up to which files have been reread. */
  readonly checkedHour: number;
}

export async function findDamage(backup: Backup, { hour, corrupt, signal }: CheckRequest): Promise<CheckResult> {
  const latest = backup.points.at(-1);
  if (latest === undefined) return { damage: null, checkedHour: hour };
  const { storage, cipher } = backup.contents;
  const stored = new StoredFiles(storage, cipher, signal);
  const untilMs = performance.now() + REREAD_MAX_MS;
  const hasTime = (): boolean => performance.now() < untilMs;
  if (corrupt !== undefined) {
    for (const file of corrupt) stored.corrupt.add(file);
    const { points, unreadable } = await readAll(storage, cipher);
    const found = await survey(points, stored);
    return { damage: found.byFolder.size + unreadable.length === 0 ? null : { ...found, unreadable }, checkedHour: hour };
  }
  const isNew = (folder: string): boolean => latest.damagedFolders?.includes(folder) !== true;
  const { isWhole, checkedHour } = await rereadDue(backup, stored, { hour, isNew, hasTime });
  if (isWhole && (await addsUp(backup, stored, isNew))) return { damage: null, checkedHour };
  const { points } = await readAll(storage, cipher);
  // The sums also differ if 0.4.0 has written the latest restore point.
  if (![...(await survey(points, stored)).byFolder.keys()].some(isNew)) return { damage: null, checkedHour };
  for (const { nodes } of points.toReversed()) for (const part of nodes) if (hasTime()) await stored.reread(part);
  return { damage: await survey(points, stored), checkedHour };
}

async function readAll(
  storage: BackupReader,
  cipher: ArchiveCipher | null,
): Promise<{ points: RestorePoint[]; unreadable: string[] }> {
  const { all, damaged, points } = await readHistory(storage, cipher);
  const missing = gapsIn(all).filter((number) => !damaged.some((one) => one.number === number));
  const unreadable = [
    ...damaged.map(({ damage }) => damage.message),
    ...missing.map((number) => `${storage.location}/${fileOf(number)} is missing`),
  ];
  return { points, unreadable };
}

async function addsUp(backup: Backup, stored: StoredFiles, isNew: (folder: string) => boolean): Promise<boolean> {
  for (const { node } of backup.points.at(-1)!.members) {
    const last = await backup.lastPartOf(node);
    if (last !== null && isNew(last.part.folder) && !(await stored.addsUpTo(last.part))) return false;
  }
  return true;
}

interface Schedule {
  readonly hour: number;
  readonly isNew: (folder: string) => boolean;
  readonly hasTime: () => boolean;
}

/** Rereads the files whose hours have begun since the last check. The next run continues where this one fails or runs out of time. */
async function rereadDue(
  backup: Backup,
  stored: StoredFiles,
  { hour, isNew, hasTime }: Schedule,
): Promise<{ isWhole: boolean; checkedHour: number }> {
  const { storage, cipher, numbers } = backup.contents;
  const partsOf = async (some: readonly number[]): Promise<ChainPart[]> =>
    (await readNumbered(storage, cipher, some)).all.flatMap(({ point }) => point.nodes.filter(({ folder }) => isNew(folder)));
  const { mark, checkedHour: lastHour = Math.floor(mark.sentAtMs / HOUR_MS) } = backup.points.at(-1)!;
  const oldest = await partsOf(numbers.slice(0, 1));
  let isWhole = oldest.every(({ files }) => beginsChain(files));
  let checkedHour = Math.min(hour, Math.max(lastHour, hour - CYCLE));
  while (checkedHour < hour && hasTime()) {
    const slot = ++checkedHour % CYCLE;
    const dueFiles = ({ folder, files }: ChainPart): Pick<ChainPart, 'folder' | 'files'> => ({
      folder,
      files: files.filter(({ name }) => crc32(`${folder}/${name}`) % CYCLE === slot),
    });
    for (const due of [...oldest.map(dueFiles), ...(await partsOf(numbers.slice(1).filter((one) => one % CYCLE === slot)))]) {
      await stored.reread(due);
      isWhole &&= (await stored.firstDamage(due)) === null;
    }
  }
  return { isWhole, checkedHour };
}
