import type { Item } from '@app/contracts';
import { storedValue } from '@app/privacy';
import { CommandError, type Output } from '@app/terminal';
import type { BackupSource } from './choose-restore-point.js';
import { shownInBackup } from './list-limits.js';
import { withBackup } from './read-backup.js';
import { hasOwner, type RowFilter, selectRows } from './row-selection.js';

/**
 * Prints the selected rows of a backup, one item per line. Rows are sorted by name, and items keep their order within a row:
 *
 *     {"row":"ann","item":"alien-1979","writtenAt":"2026-12-24T18:00:00.000Z","value":{"zone":"zone-a","device":null}}
 */
export function exportTable(filter: string | RowFilter, source: BackupSource, output: Output): Promise<void> {
  return withBackup(source, output, async (rows, { applied, atMs }) => {
    const itemsOf = shownInBackup(rows, atMs);
    const { table, list, owner }: RowFilter = typeof filter === 'string' ? { table: filter } : filter;
    const selected = await selectRows(rows, { table, lists: list === undefined ? undefined : [list], owner });
    if (owner && !hasOwner(rows, owner)) throw new CommandError(`the backup has no list of ${owner.id} at that time`);
    for (const line of applied.lines(selected.among(applied.erased.leftOut))) output.warn(line);
    const progress = output.progress({ label: 'exporting', unit: 'lists', total: await selected.count() });
    let done = 0;
    try {
      for await (const key of selected.keys()) {
        for (const item of itemsOf(key)) output.print(exportedLine(key.row, item));
        progress.update({ done: ++done });
      }
    } finally {
      progress.end();
    }
  });
}

export const exportedLine = (row: string, { item, writtenAtMs, value }: Item): string =>
  JSON.stringify({ row, item, writtenAt: new Date(writtenAtMs).toISOString(), value: storedValue(value) });
