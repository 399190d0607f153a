/**
 * Reads the restore points of a backup, skipping damaged ones. Later restore points still depend on the files that a damaged one
 * listed. The reader therefore finds those files by listing the chain's folder, and adds them to the next restore point.
 */
import path from 'node:path';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { chunksOf } from '@app/list-store';
import type { ArchiveCipher } from '@app/store/adapters';
import { orFail } from '@app/terminal';
import type { BackupReader } from '../storage/backup-storage.js';
import { decodeRestorePoint, isIgnored, RestorePointDamaged, type ChainPart, type RestorePoint } from './restore-point.js';

const POINT_FILE = /^moment-(\d{6,})\.json$/;
/** The number of restore point files that are read concurrently. */
export const READS_AT_ONCE = 16;

/** A restore point with the number in its file name. */
export interface NumberedPoint {
  readonly number: number;
  readonly point: RestorePoint;
}

export interface DamagedPoint {
  readonly number: number;
  readonly damage: RestorePointDamaged;
}

export interface FoundPoints {
  /** Both lists are sorted oldest first. */
  readonly all: readonly NumberedPoint[];
  readonly damaged: readonly DamagedPoint[];
}

export const digitsOf = (number: number): string => String(number).padStart(6, '0');
export const fileOf = (number: number): string => `moment-${digitsOf(number)}.json`;

/** Returns the index of the oldest valid restore point. Earlier ones were left by an interrupted pruning. */
export function oldestIn(all: readonly NumberedPoint[]): number {
  const index = all.findLastIndex(({ point }) => point.isOldest);
  return Math.max(0, index);
}

/**
 * Reads all restore points. `points` are those that can be restored, oldest first: none that has been pruned, and none of another cluster.
 * @throws CommandError like `readNumbered`
 */
export async function readHistory(
  backup: BackupReader,
  cipher: ArchiveCipher | null,
): Promise<FoundPoints & { points: RestorePoint[] }> {
  const { all, damaged } = await readNumbered(backup, cipher, await listPointNumbers(backup));
  const points: RestorePoint[] = [];
  const ignored = new Map<string, [number, number]>();
  for (const { number, point } of (await withLostFiles(backup, cipher, all, damaged)).slice(oldestIn(all)).toReversed()) {
    if (isIgnored(number, [...ignored.values()])) continue;
    points.push(point);
    for (const range of point.ignored ?? []) ignored.set(range.join(), range);
  }
  return { all, damaged, points: points.reverse() };
}

/** Lists the files of a chain up to the last one that `part` names, by their sizes before encryption. Later files are an interrupted run's. */
export function filesUpTo(
  { folder, files }: ChainPart,
  listing: ReadonlyMap<string, number>,
  cipher: ArchiveCipher | null,
): ChainPart['files'] {
  return [...listing]
    .map(([name, bytes]) => ({ name: name.slice(folder.length + 1), sizeBytes: cipher?.plainBytes(bytes) ?? bytes }))
    .filter(({ name }) => /^(?:log|checkpoint)-\d{16}$/.test(name) && name <= (files.at(-1)?.name ?? '~'));
}

/** Lists the numbers of all restore points, in ascending order. Throws a CommandError if the backup cannot be listed. */
export async function listPointNumbers(backup: BackupReader): Promise<number[]> {
  const files = await orFail(backup.location, () => backup.list('moment-'));
  return [...files.keys()]
    .flatMap((name) => POINT_FILE.exec(name)?.[1] ?? [])
    .map(Number)
    .sort((a, b) => a - b);
}

/**
 * Reads the given restore points as they were written.
 * @throws CommandError if the backup cannot be read, does not match the key, or has a newer format
 */
export async function readNumbered(
  backup: BackupReader,
  cipher: ArchiveCipher | null,
  numbers: readonly number[],
): Promise<FoundPoints> {
  const all: NumberedPoint[] = [];
  const damaged: DamagedPoint[] = [];
  for (const chunk of chunksOf(numbers, READS_AT_ONCE)) {
    await nextIteration(); // Lets signal handlers run.
    const some = chunk.map((number) => ({ number, file: `${backup.location}/${fileOf(number)}` }));
    const contents = await Promise.all(some.map(({ number, file }) => orFail(file, () => backup.read(fileOf(number)))));
    for (const [index, { number, file }] of some.entries()) {
      const bytes = contents[index];
      try {
        // A concurrent run may have pruned the file.
        if (bytes) all.push({ number, point: decodeRestorePoint(file, Buffer.from(bytes).toString(), cipher) });
      } catch (error) {
        if (!(error instanceof RestorePointDamaged)) throw error;
        damaged.push({ number, damage: error });
      }
    }
  }
  return { all, damaged };
}

/** Returns the numbers that are missing between the given restore points. */
export const gapsIn = (all: readonly NumberedPoint[]): number[] =>
  all.flatMap(({ number }, at) =>
    Array.from({ length: (all[at + 1]?.number ?? 0) - number - 1 }, (_, more) => number + 1 + more),
  );

/** Adds to each chain the files that damaged or missing restore points had listed. */
export async function withLostFiles(
  backup: BackupReader,
  cipher: ArchiveCipher | null,
  all: readonly NumberedPoint[],
  damaged: readonly DamagedPoint[],
): Promise<readonly NumberedPoint[]> {
  const lost = [...damaged.map(({ number }) => number), ...gapsIn(all)];
  if (lost.length === 0) return all;
  /** For each folder, the number of the last restore point that used it, and the name of the folder's last known file. */
  const latest = new Map<string, { readonly number: number; readonly name: string }>();
  const repaired: NumberedPoint[] = [];
  for (const { number, point } of all) {
    const nodes: ChainPart[] = [];
    for (const part of point.nodes) {
      const before = latest.get(part.folder) ?? { number: runOf(part.folder) - 1, name: '' };
      // The oldest restore point lists all files of its chains.
      const isLacking = point.isOldest !== true && lost.some((one) => one > before.number && one < number);
      const files = isLacking ? [...(await filesBetween(backup, cipher, part, before.name)), ...part.files] : part.files;
      latest.set(part.folder, { number, name: files.at(-1)?.name ?? before.name });
      nodes.push({ ...part, files });
    }
    repaired.push({ number, point: { ...point, nodes } });
  }
  return repaired;
}

/**
 * Lists the files of a chain that precede a part.
 * @param after the name of the last known file; empty to list from the start of the chain
 */
async function filesBetween(
  backup: BackupReader,
  cipher: ArchiveCipher | null,
  { folder, files: [next], sinceLsn }: ChainPart,
  after: string,
): Promise<ChainPart['files']> {
  const stored = await orFail(`${backup.location}/${folder}`, () => backup.list(`${folder}/`));
  const present = [...stored]
    .map(([name, bytes]) => ({ name: path.posix.basename(name), sizeBytes: cipher?.plainBytes(bytes) ?? bytes }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  const segments = present.filter(
    ({ name }) => /^log-\d{16}$/.test(name) && name > after && (next === undefined || name < next.name),
  );
  if (after !== '') return segments;
  const checkpoint = present.findLast(
    ({ name }) => /^checkpoint-\d{16}$/.test(name) && Number(name.slice('checkpoint-'.length)) <= sinceLsn,
  );
  return checkpoint === undefined ? segments : [checkpoint, ...segments];
}

/** Returns the number of the run that began a chain. */
export const runOf = (folder: string): number => Number(/\d+$/.exec(folder)?.[0] ?? 0);
