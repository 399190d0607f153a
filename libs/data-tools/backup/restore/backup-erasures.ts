/**
 * Keeps erased users out of everything that is read from a backup. Their items are removed from the backup's working copy, and
 * the records of their erasures are added to it, before any row is printed or reaches a cluster.
 */
import path from 'node:path';
import { rmSync } from 'node:fs';
import { STORED_TABLES } from '@app/contracts';
import { ErasedInBackup, type Erasure, erasuresIn, isErasureRow, LatestErasures, partsOfSubject } from '@app/privacy';
import { RestoredRows } from '@app/store/adapters';
import { counted } from '@app/terminal';
import { timeOf, type RestorePoint } from '../format/restore-point.js';
import type { ErasureSource, OpenedBackup } from './choose-restore-point.js';

/** How many restore points to try, if the latest ones are damaged. */
const NEWER_POINTS_MAX = 3;

export class BackupErasures {
  private constructor(
    readonly erased: ErasedInBackup,
    /** All sources, including the restored state itself. */
    readonly sources: readonly ErasureSource[],
    private readonly knowsLaterErasures: boolean,
  ) {}

  /**
   * Applies the erasures of the backup, of its latest restore point and of its other sources to `rows`.
   * @param scratch a temporary directory, which is removed afterwards
   */
  static async apply(rows: RestoredRows, opened: OpenedBackup, scratch: string, warn: (line: string) => void) {
    const given = opened.erasures;
    const newer = given.some(({ isLatestPoint }) => isLatestPoint) ? [] : await readNewer(opened, scratch, warn);
    const others = [...newer, ...given];
    const sources = [{ name: `the backup as of ${timeOf(opened.atMs)}`, erasures: erasuresIn(rows) }, ...others];
    const erased = new ErasedInBackup(
      rows,
      opened.atMs,
      others.values().flatMap(({ erasures }) => erasures),
      others.values().flatMap(({ erasures, isFile, isOtherCluster }) => (isFile || isOtherCluster ? [] : erasures)),
    );
    await rows.edit(erased.edits());
    return new BackupErasures(erased, sources, opened.knowsLaterErasures);
  }

  /** Returns the lines that describe what was done. There are none if no source knows of any erasure. */
  lines(leftOut: ReadonlySet<string> = this.erased.leftOut): string[] {
    if (this.erased.isEmpty) return [];
    const counts = this.sources.map(({ name, erasures }) => `${LatestErasures.from(erasures).size} from ${name}`);
    const records = `Erasure records: ${counts.join(', ')}.`;
    // A count of zero would suggest that the data includes no erased user.
    if (leftOut.size === 0 && !this.knowsLaterErasures) return [records];
    const kinds = Map.groupBy(Array.from(leftOut, partsOfSubject), ({ isGroup, list }) =>
      list ? 'list' : isGroup ? 'group' : 'user',
    );
    const subjects = Array.from(kinds, ([kind, { length }]) => counted(length, `erased ${kind}`)).join(' and ');
    return [records, `Left out the data of ${subjects || '0 erased users'}.`];
  }
}

/** Reads the erasures of the latest readable restore point, unless that point is being restored. */
async function readNewer(opened: OpenedBackup, scratch: string, warn: (line: string) => void): Promise<ErasureSource[]> {
  const newer = opened.points.slice(opened.points.indexOf(opened.point) + 1);
  for (const point of newer.slice(-NEWER_POINTS_MAX).reverse()) {
    const name = `the restore point ${timeOf(point.mark.sentAtMs)}`;
    try {
      return [{ name, erasures: await erasuresAt(point, opened, scratch), isLatestPoint: true }];
    } catch (error) {
      warn(
        `cannot read the erasure records of ${name}, so users who were erased by then may be included: ${(error as Error).message}`,
      );
      if (!opened.knowsLaterErasures) opened.onIncomplete?.();
    } finally {
      rmSync(scratch, { recursive: true, force: true });
    }
  }
  return [];
}

async function erasuresAt(point: RestorePoint, opened: OpenedBackup, directory: string): Promise<Iterable<Erasure>> {
  const { chainsIn, leaveOut: onDamaged } = await opened.at(point);
  const chains = chainsIn(path.join(directory, 'fetched'));
  const rows = await RestoredRows.open({ tables: STORED_TABLES, chains, directory, onDamaged, only: isErasureRow });
  try {
    return erasuresIn(rows);
  } finally {
    await rows.close();
  }
}
