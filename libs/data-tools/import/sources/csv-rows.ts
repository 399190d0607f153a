/**
 * Reads the fields of a CSV file. Strips the marks that spreadsheets and databases put around values, and reports these changes.
 */
import { ID_PATTERN } from '@app/contracts';
import { columnsOf, type Field } from './columns.js';
import { type CsvRule, openCsv, unmarkedId } from './csv-reader.js';
import { looksLikeDate } from './date-order.js';
import { type FieldRows, SKIPPED } from './field-rows.js';
import type { FileOptions } from './file-options.js';
import { bare, isMissing, isPlaceholder } from './item-record.js';
import { isImported } from './other-columns.js';
import { quoted } from './source-error.js';
import type { TextFile } from './text-file.js';

const LISTS: CsvRule<Field> = {
  needed: ['user', 'film'],
  examples: { column: '--column user=Customer --column film=Title_ID', header: 'user,film,date' },
  advice: "For one person's list from IMDb, Letterboxd or Netflix, add --user NAME.",
  columnsOf,
  meaningOf: (cell) => (isMissing(cell) ? null : cell),
  isText: (field) => field === 'device',
  isData: (cells, { user, film, date }) =>
    [user!, film!].every((at) => ID_PATTERN.test(cells[at]!.trim())) && (date === undefined || looksLikeDate(cells[date]!)),
};

/** @throws SourceError if the columns cannot be identified */
export async function csvTable(file: TextFile, options: FileOptions): Promise<FieldRows> {
  const table = await openCsv(file, options, options.columns ?? {}, LISTS);
  const { columns, cells: names } = table;
  const fields = Object.entries(columns) as [Field, number][];
  const notes = new Map<string, string>();
  const cleaned = (field: Field, text: string, line: number): string => {
    const noted = (value: string, note: string): string => {
      if (value !== text && !notes.has(note)) notes.set(note, `${note} (line ${line}: ${quoted(text)})`);
      return value;
    };
    const content = bare(text);
    if (field === 'device' && isPlaceholder(content)) return noted('', 'placeholders in the device column are ignored');
    if (field !== 'user' && field !== 'film') return content;
    return noted(unmarkedId(content, options), 'spaces and spreadsheet marks around ids are removed');
  };
  return {
    names: Object.fromEntries(fields.map(([field, at]) => [field, names[at]!])),
    notes: () => [...table.notes, ...notes.values()],
    batches: () =>
      table.batches((cells, line) => {
        const texts: Partial<Record<Field, string>> = {};
        for (const [field, at] of fields) texts[field] = cleaned(field, cells[at] ?? '', line);
        return fields.length === names.length || isImported(names, cells, columns, options) ? { texts, line } : SKIPPED;
      }),
  };
}
