/** Keeps exports and restores from bringing back items that a list's limits have evicted or expired. */
import { lastValueFrom } from 'rxjs';
import { type Item, LIST_DECLARATIONS, LIST_LIMITS, type RowKey } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { AgreedTime, isLimited, limitsIn, limitsOfRow, readLimits, widest, withinLimits } from '@app/retention';
import type { RestoredRows } from '@app/store/adapters';
import { counted, type Output } from '@app/terminal';
import { systemClock } from '@app/time';
import { timeOf } from '../format/restore-point.js';
import { callContext, readList } from './list-changes.js';
import { loggedEvictions, type RestoredState, type WasEvicted } from './logged-evictions.js';
import type { RowToFill } from './put-back.js';

/** Returns a function that gives the items of a row as a read at the backup's time would have. */
export function shownInBackup(rows: RestoredRows, atMs: number): (key: RowKey) => readonly Item[] {
  const lists = limitsIn(rows.items(LIST_LIMITS), rows.items(LIST_DECLARATIONS), atMs);
  return (key) => {
    const limits = limitsOfRow(lists, key);
    return limits === undefined ? rows.items(key) : withinLimits(rows.itemsForLimits(key), limits, atMs);
  };
}

export interface LiveLimits {
  /** Leaves out the items that are beyond the limits. @param rows the backup, if `row` is one of its rows */
  apply(row: RowToFill, rows?: RestoredRows): Promise<RowToFill>;
  report(): void;
}

/** Reads the limits of the running cluster. Those in the backup may be the mistake that the restore undoes. */
export async function liveLimits(store: ListStore, restored: RestoredState, output: Output): Promise<LiveLimits> {
  const time = new AgreedTime(store.retention!, systemClock);
  const lists = await lastValueFrom(readLimits(store, callContext, systemClock.wallMs()));
  const nowMs = [...lists.values()].some((all) => all.every(isLimited)) ? await lastValueFrom(time.now()) : 0;
  const keepNewestOf = (key: RowKey): number | undefined => widest(limitsOfRow(lists, key) ?? []).keepNewest;
  let evictions: Promise<WasEvicted> | undefined;
  let leftOut = 0;
  let mayUndoEvictions = false;
  return {
    async apply(row, rows) {
      const limits = limitsOfRow(lists, row.key);
      if (limits === undefined) return row;
      const then = rows?.itemsForLimits(row.key) ?? row.items;
      const { items: present } = await readList(store, row.key);
      let missing = then.filter(({ item }) => row.wanted.has(item) && !present.has(item));
      if (keepNewestOf(row.key) !== undefined && missing.length > 0) {
        const wasEvicted = await (evictions ??= loggedEvictions(restored, keepNewestOf, nowMs, output.warn));
        missing = missing.filter(({ item }) => !wasEvicted(row.key, item));
      }
      const kept = new Set(withinLimits([...present.values(), ...missing], limits, nowMs).map(({ item }) => item));
      const items = then.filter(({ item }) => kept.has(item));
      const wanted = new Set(items.map(({ item }) => item).filter((item) => row.wanted.has(item)));
      // Without `rows`, the removals are from a period that the backup covers.
      mayUndoEvictions ||=
        rows !== undefined && keepNewestOf(row.key) !== undefined && missing.some(({ item }) => kept.has(item));
      leftOut += row.wanted.size - wanted.size;
      return { ...row, items, wanted };
    },
    report() {
      if (leftOut > 0) output.warn(`left out ${counted(leftOut, 'item')} beyond a list's current keepNewest or expireAfterMs`);
      const latest = timeOf(restored.backup.points.at(-1)!.mark.sentAtMs);
      if (mayUndoEvictions)
        output.warn(`items that keepNewest evicted after ${latest}, the latest restore point, may be included`);
    },
  };
}
