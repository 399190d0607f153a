/** Decides whether the backslashes in a CSV file are escapes, by parsing the file both ways. */
import { type CsvRecord, csvRecords } from './csv-records.js';
import type { Escapes } from './field-rows.js';
import { quoted, SourceError } from './source-error.js';
import { nameOf, type TextFile } from './text-file.js';

/** The default timestamp format of cqlsh's `COPY TO`. */
const CQLSH_TIMESTAMP = /^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d(?:\.\d+)?[+-]\d{4}$/;

/**
 * @param used the indexes of the imported columns
 * @param lastLine later records are not examined
 * @throws SourceError if the file is valid both ways but the results differ in an imported column, unless the file was evidently
 *   written by cqlsh
 */
export async function escapesOf(
  file: TextFile,
  separator: string,
  used: readonly number[],
  lastLine = Infinity,
): Promise<Escapes> {
  const [plainRecords, escapedRecords] = [
    csvRecords(file, { separator, escapes: 'none' }, lastLine),
    csvRecords(file, { separator, escapes: 'backslash' }, lastLine),
  ];
  let ambiguity: SourceError | undefined;
  let isFromCqlsh = false;
  try {
    for (;;) {
      const [plain, escaped] = [await nextOf(plainRecords), await nextOf(escapedRecords)];
      if (escaped === 'invalid') return 'none';
      if (plain === 'invalid') return 'backslash';
      if (plain === 'end' || escaped === 'end') break;
      if (plain.cells.some((cell) => cell.includes('\\"'))) return 'backslash';
      isFromCqlsh ||= plain.cells.some((cell) => CQLSH_TIMESTAMP.test(cell));
      const at = used.find((place) => plain.cells[place] !== escaped.cells[place]);
      if (at === undefined) continue;
      const value = quoted(nameOf(plain.cells[at] ?? ''));
      const cause = `the backslash in ${value} can be an escape, as cqlsh writes it, or ordinary text`;
      ambiguity ??= new SourceError(
        `${file.name}, line ${plain.line}: ${cause}: choose with --escapes backslash or --escapes none`,
      );
    }
  } finally {
    await Promise.all([plainRecords.return(null), escapedRecords.return(null)]);
  }
  if (ambiguity === undefined) return 'none';
  if (isFromCqlsh) return 'backslash';
  throw ambiguity;
}

async function nextOf(records: AsyncGenerator<CsvRecord>): Promise<CsvRecord | 'end' | 'invalid'> {
  try {
    const next = await records.next();
    return next.done === true ? 'end' : next.value;
  } catch (error) {
    if (error instanceof SourceError) return 'invalid';
    throw error;
  }
}
