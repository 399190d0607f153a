/**
 * Tells evictions from other removals, which look the same in a row (F31). An item counts as evicted if it was beyond the current
 * `keepNewest` when it was removed, so what a shorter limit removed can still be restored.
 */
import type { RowKey } from '@app/contracts';
import { withinLimits } from '@app/retention';
import { type RestoredRows, RowReplay } from '@app/store/adapters';
import type { ReadBackup } from './read-backup.js';

/** The state of a backup from which items are put back. */
export interface RestoredState {
  readonly rows: RestoredRows;
  readonly backup: ReadBackup;
  readonly isSelected: (key: RowKey) => boolean;
}

export type WasEvicted = (key: RowKey, item: string) => boolean;

const idOf = ({ table, row }: RowKey, item: string): string => `${table}\0${row}\0${item}`;

/** Searches the logs from the restored state to the latest restore point. */
export async function loggedEvictions(
  { rows, backup, isSelected }: RestoredState,
  keepNewestOf: (key: RowKey) => number | undefined,
  nowMs: number,
  warn: (line: string) => void,
): Promise<WasEvicted> {
  const { point, points } = backup;
  // The segment that contains a mark may also contain later writes.
  const first = point.nodes.map((part) => ({ ...part, files: part.files.slice(-1) }));
  const later = points.slice(points.indexOf(point) + 1).flatMap(({ nodes }) => nodes);
  const isLimited = (key: RowKey): boolean => isSelected(key) && keepNewestOf(key) !== undefined;
  // A replica that catches up applies writes in another order, so the majority decides.
  const votes = new Map<string, number>();
  for (const parts of Map.groupBy([...first, ...later], ({ node, directory }) => `${node} ${directory}`).values()) {
    const own = new Map<string, number>();
    const log = new RowReplay(first.includes(parts[0]!) ? rows : null, isLimited, (key, removed, held) => {
      const kept = new Set(withinLimits(held, [{ keepNewest: keepNewestOf(key) }], nowMs));
      for (const one of removed) own.set(idOf(key, one.item), kept.has(one) ? -1 : 1);
    });
    for (const [folder, chain] of Map.groupBy(parts, (part) => part.folder)) {
      const names = chain.flatMap(({ files }) => files.map(({ name }) => name)).filter((name) => name.startsWith('log-'));
      await log
        .replay(backup.place({ folder, names }, backup.scratch))
        .catch((error: Error) => warn(`skipping the log in ${folder}: ${error.message}`));
    }
    for (const [id, vote] of own) votes.set(id, (votes.get(id) ?? 0) + vote);
  }
  return (key, item) => (votes.get(idOf(key, item)) ?? 0) > 0;
}
