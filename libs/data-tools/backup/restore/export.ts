import type { Item } from '@app/contracts';
import { storedValue } from '@app/privacy';
import type { Output } from '@app/terminal';
import type { BackupSource } from './choose-restore-point.js';
import { countRows, inTurns, withBackup } from './read-backup.js';

/**
 * Prints a table of a backup, one item per line. Rows are sorted by name, and items keep their order within a row:
 *
 *     {"row":"ann","item":"alien-1979","writtenAt":"2026-12-24T18:00:00.000Z","value":{"zone":"zone-a","device":null}}
 */
export function exportTable(table: string, source: BackupSource, output: Output): Promise<void> {
  return withBackup(source, output, async (rows, { applied }) => {
    for (const line of applied.lines()) output.warn(line);
    const progress = output.progress({ label: 'exporting', unit: 'lists', total: await countRows(rows, table) });
    let done = 0;
    try {
      for await (const key of inTurns(rows.rowsOf(table))) {
        for (const item of rows.items(key)) output.print(lineOf(key.row, item));
        progress.update({ done: ++done });
      }
    } finally {
      progress.end();
    }
  });
}

const lineOf = (row: string, { item, writtenAtMs, value }: Item): string =>
  JSON.stringify({ row, item, writtenAt: new Date(writtenAtMs).toISOString(), value: storedValue(value) });
