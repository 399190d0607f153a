/** `restore --undo-removals`: finds the items that existed at some point in a time range but were gone at its end. */
import type { Item, RowKey } from '@app/contracts';
import { waitUntil } from '@app/runtime';
import type { Output } from '@app/terminal';
import { RemovedItems, type RestoredRows } from '@app/store/adapters';
import { readKey } from '../format/backup-key.js';
import type { BackupErasures } from './backup-erasures.js';
import type { BackupSource } from './choose-restore-point.js';
import { goesBackTo, missingReplicas, timeOf, type ChainPart, type RestorePoint } from '../format/restore-point.js';
import { pointNumbersOf } from '../format/restore-point-files.js';
import type { RestoredState } from './logged-evictions.js';
import type { RowToFill } from './put-back.js';
import { inSlices, withBackup, type ReadBackup } from './read-backup.js';
import { readNumbered } from '../format/read-restore-points.js';
import { readerOf } from '../storage/storage-at.js';
import { type RowSelection, selectRows } from './row-selection.js';

export interface RemovalWindow extends Pick<
  BackupSource,
  'backup' | 'keyFile' | 'erasures' | 'erasuresOfOrigin' | 'onIncomplete' | 'checkOrigin'
> {
  /** In ms since 1970. */
  readonly fromMs: number;
  readonly toMs: number;
  /** Given the rows at the end of the range, returns those to consider. Default: all. */
  readonly select?: (rows: RestoredRows) => Promise<RowSelection>;
  /** Selects the rows whose removals are never undone. Default: none. */
  readonly isSkipped?: (key: RowKey) => boolean;
}

export interface Removals {
  readonly rows: AsyncGenerator<RowToFill>;
  /**
   * Describes the first period for which the backup lacks logs; null if there is none. Items that were both added and removed in
   * that period are not found.
   */
  readonly gap: string | null;
  readonly selected: RowSelection;
  /** The state at the start of the range. */
  readonly restored: RestoredState;
  readonly applied: BackupErasures;
  /** The erased users whose items are not put back. Complete once `rows` has been read. */
  readonly leftOut: ReadonlySet<string>;
}

/** The longest wait for the next run of a continuous backup. Beyond this, running `backup` by hand is quicker. */
const WAIT_MAX_MS = 120_000;
const POLL_MS = 500;

/** @throws CommandError if the backup cannot be read at one of the times; any error from `use` */
export async function withRemovals(
  window: RemovalWindow,
  output: Output,
  use: (removals: Removals) => Promise<void>,
): Promise<void> {
  await awaitContinuousBackup(window, output);
  const exactly = { isExact: true, timeOption: '--undo-removals' };
  await withBackup({ ...window, ...exactly, atMs: window.toMs }, output, async (after, later) => {
    const selected = await (window.select?.(after) ?? selectRows(after, {}));
    const { backup, keyFile, onIncomplete, fromMs: atMs } = window;
    const erasures = later.applied.sources.map((source) => ({ ...source, isLatestPoint: true as const }));
    return withBackup({ backup, keyFile, onIncomplete, erasures, ...exactly, atMs }, output, async (before, earlier) => {
      const written = new RemovedItems(before, after, selected.tables);
      const gap = await searchLogs(written, earlier.point, later, output.warn);
      const { erased } = earlier.applied;
      const { leftOut } = erased;
      const found = { rows: written.rows, items: (key: RowKey) => erased.without(key, written.items(key), later.applied.erased) };
      const restored = { rows: before, backup: earlier, isSelected: selected.has };
      await use({
        rows: removedBetween(before, after, found, selected, window.isSkipped),
        selected,
        gap,
        restored,
        applied: later.applied,
        leftOut,
      });
    });
  });
}

/**
 * Waits for a continuous backup to reach the end of the time range, if it is expected to do so soon. Stops waiting when the
 * backup is overdue.
 */
async function awaitContinuousBackup({ backup, keyFile, toMs }: RemovalWindow, output: Output): Promise<void> {
  const [files, cipher] = [readerOf(backup), keyFile ? await readKey(keyFile) : null];
  const readLast = async (): Promise<RestorePoint | undefined> =>
    (await readNumbered(files, cipher, (await pointNumbersOf(files)).slice(-1))).all[0]?.point;
  const isLacking = (last: RestorePoint | undefined): boolean => last !== undefined && last.mark.sentAtMs < toMs;
  const last = await readLast();
  if (last?.everyMs === undefined || !isLacking(last)) return;
  const { everyMs, mark } = last;
  // Allow three intervals: the next run may start too early to cover `toMs`, and the run after it may take a whole interval to
  // finish.
  const leftMs = Math.min(mark.sentAtMs + 3 * everyMs - Date.now(), 1.5 * WAIT_MAX_MS);
  if (leftMs <= 0 || toMs > Date.now() + everyMs || mark.sentAtMs + everyMs - Date.now() > WAIT_MAX_MS) return;
  output.warn(`waiting for the continuous backup to reach ${timeOf(toMs)} ...`);
  await waitUntil(async () => !isLacking(await readLast()), { intervalMs: POLL_MS, timeoutMs: leftMs, onTimeout: () => {} });
}

/** Searches the nodes' logs between the two times, and returns `Removals.gap`. */
async function searchLogs(
  written: RemovedItems,
  first: RestorePoint,
  later: ReadBackup,
  warn: (line: string) => void,
): Promise<string | null> {
  const { points, point, atMs } = later;
  const from = Math.max(
    0,
    points.findIndex(({ mark }) => mark.id === first.mark.id),
  );
  const to = points.indexOf(point) + (atMs > point.mark.sentAtMs ? 1 : 0);
  // The segment that contains a mark may also contain later writes.
  const parts = points[from]!.nodes.map((part) => ({ ...part, files: part.files.slice(-1) })).concat(
    points.slice(from + 1, to + 1).flatMap(({ nodes }) => nodes),
  );
  const unreadable = new Set<string>();
  for (const [folder, own] of Map.groupBy(parts, (part) => part.folder)) {
    const names = own.flatMap(({ files }) => files.map(({ name }) => name));
    await written.search(later.place({ folder, names }, later.scratch)).catch((error: unknown) => {
      warn(`skipping the log in ${folder}: ${(error as Error).message}`);
      unreadable.add(folder);
    });
  }
  return firstGap(points, from, to, unreadable);
}

/**
 * Finds the first two consecutive restore points between which the backup has complete logs for too few nodes. Returns a
 * description of that period, or null if there is none.
 */
function firstGap(points: readonly RestorePoint[], from: number, to: number, unreadable: ReadonlySet<string>): string | null {
  const lastParts = new Map<string, ChainPart>();
  for (const [index, point] of points.slice(0, to + 1).entries()) {
    if (index > from) {
      const logged = point.nodes.filter((part) => goesBackTo(part, lastParts.get(part.node)) && !unreadable.has(part.folder));
      const previous = points[index - 1]!;
      if ([previous, point].every((ring) => missingReplicas(ring)(logged) !== null))
        return `between ${timeOf(previous.mark.sentAtMs)} and ${timeOf(point.mark.sentAtMs)}`;
    }
    for (const part of point.nodes) lastParts.set(part.node, part);
  }
  return null;
}

async function* removedBetween(
  before: RestoredRows,
  after: RestoredRows,
  written: Pick<RemovedItems, 'rows' | 'items'>,
  selected: RowSelection,
  isSkipped: RemovalWindow['isSkipped'],
): AsyncGenerator<RowToFill> {
  const keys = function* (): Generator<RowKey> {
    for (const table of selected.tables) for (const key of before.rowsOf(table)) if (written.items(key).length === 0) yield key;
    for (const key of written.rows) if (written.items(key).length > 0) yield key;
  };
  for await (const key of inSlices(keys())) {
    if (!selected.has(key) || isSkipped?.(key)) continue;
    const left = after.items(key);
    const removed = new Map([...before.items(key), ...written.items(key)].map((item) => [item.item, item]));
    for (const { item } of left) removed.delete(item);
    if (removed.size > 0) yield { key, items: [...left, ...removed.values()].sort(byPlace), wanted: new Set(removed.keys()) };
  }
}

const byPlace = (a: Item, b: Item): number => ((a.position === b.position ? a.item < b.item : a.position < b.position) ? -1 : 1);
