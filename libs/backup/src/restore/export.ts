/**
 * `npm run -s cluster -- export TABLE --from DIR [--at TIME]`: prints a table of a backup, an item on each line:
 *
 *     {"row":"ann","item":"alien-1979","writtenAt":"2026-12-24T18:00:00.000Z","value":{"zone":"zone-a","device":null}}
 *
 * Rows come by name, and the items of a row in its order.
 */
import { FILM_TABLES, type Item } from '@app/contracts';
import { CommandError } from '@app/terminal';
import { inTurns } from './in-turns.js';
import { withBackup, type BackupRead } from './read-backup.js';

export async function exportTable(table: string, from: BackupRead, print: (line: string) => void): Promise<void> {
  requireTable(table);
  await withBackup(from, async (rows) => {
    for await (const key of inTurns(rows.rowsOf(table))) for (const item of rows.items(key)) print(lineOf(key.row, item));
  });
}

/** @throws CommandError if there is no such table */
export function requireTable(table: string): void {
  const names = FILM_TABLES.map(({ name }) => name as string);
  if (!names.includes(table))
    throw new CommandError(`there is no table ${JSON.stringify(table)}: choose one of ${names.join(', ')}`);
}

const lineOf = (row: string, { item, writtenAtMs, value }: Item): string =>
  JSON.stringify({ row, item, writtenAt: new Date(writtenAtMs).toISOString(), value: valueOf(Buffer.from(value)) });

/** Values are JSON, in most tables after a version byte. Anything else is given as base64. */
function valueOf(bytes: Buffer): unknown {
  if (bytes.length === 0) return null;
  try {
    return JSON.parse((bytes[0]! < 0x20 ? bytes.subarray(1) : bytes).toString()) as unknown;
  } catch {
    return { base64: bytes.toString('base64') };
  }
}
