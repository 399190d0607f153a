/**
 * Reads the fields of a CSV file. Strips the marks that spreadsheets and databases put around values, and reports these changes.
 */
import { ID_PATTERN } from '@app/contracts';
import { columnsOf, type Field } from './columns.js';
import { type HeaderRule, headerOf } from './csv-header.js';
import { CsvReader, withoutTextMarks } from './csv-reader.js';
import type { CsvRecord } from './csv-records.js';
import { looksLikeDate } from './date-order.js';
import { asksForDate, type FieldRow, type FieldRows, type TableOptions, unknownDates, within } from './field-rows.js';
import { bare, isEmpty, isPlaceholder } from './film-record.js';
import { quoted } from './source-error.js';
import { nameOf, type TextFile, textOf } from './text-file.js';

const LISTS: HeaderRule<Field> = {
  needed: ['user', 'film'],
  examples: { column: '--column user=Customer --column film=Title_ID', header: 'user,film,date' },
  advice: "For one person's list from IMDb, Letterboxd or Netflix, add --user NAME.",
  columnsOf,
  isFilm: (cells, { user, film, date }) =>
    [user!, film!].every((at) => ID_PATTERN.test(cells[at]!.trim())) && (date === undefined || looksLikeDate(cells[date]!)),
};

/** @throws SourceError if the columns cannot be identified */
export async function csvTable(file: TextFile, options: TableOptions): Promise<FieldRows> {
  const header = await headerOf(file, options.header, options.columns, LISTS);
  const { columns, cells } = header;
  const fields = Object.entries(columns) as [Field, number][];
  const used = fields.map(([, at]) => at);
  const others = columns.date === undefined && asksForDate(options) ? [...cells.keys()].filter((at) => !used.includes(at)) : [];
  const reader = new CsvReader(file, header, {
    imported: used,
    identifying: [columns.user!, columns.film!],
    isExact: options.exactIds,
    escapes: options.escapes ?? { compared: used },
  });
  const notes = new Map<string, string>();
  const cleaned = (field: Field, text: string, line: number): string => {
    const value = clean(field, text, options.exactIds === true);
    const note = value === text ? undefined : noteOn(field, text);
    if (note !== undefined && !notes.has(note)) notes.set(note, `${note} (line ${line}: ${quoted(text)})`);
    return value;
  };
  function* rowsOf(records: Iterable<CsvRecord>): Generator<FieldRow> {
    for (const record of records) {
      const { cells: row, line } = record;
      const texts: Partial<Record<Field, string>> = {};
      within(file, line, () => {
        for (const [field, at] of fields) texts[field] = cleaned(field, textOf(row[at] ?? ''), line);
        if (row.length > cells.length || !isEmpty(texts)) reader.checkWidth(record);
        const dated = others.find((at) => at < row.length && looksLikeDate(nameOf(row[at]!)));
        if (dated !== undefined && !isEmpty(texts)) throw unknownDates('column', cells[dated]!);
      });
      if (!isEmpty(texts)) yield { texts, line };
    }
  }
  return {
    names: Object.fromEntries(fields.map(([field, at]) => [field, cells[at]!])),
    notes: () => [...notes.values()],
    async *batches() {
      for await (const records of reader.batches()) {
        if (reader.detectedEscapes === 'backslash') notes.set('escapes', 'backslashes are escapes, as cqlsh writes them');
        yield rowsOf(records);
      }
    },
  };
}

const isId = (field: Field): boolean => field === 'user' || field === 'film';

/** Removes padding, and a spreadsheet's marks around an id. */
function clean(field: Field, text: string, exactIds: boolean): string {
  const content = bare(text);
  if (field === 'device' && isPlaceholder(content)) return '';
  return isId(field) && !exactIds ? withoutTextMarks(content) : content;
}

/** Returns the note to print for a text that `clean` has changed, or undefined if the change needs no note. */
function noteOn(field: Field, text: string): string | undefined {
  const content = bare(text);
  if (field === 'device' && isPlaceholder(content)) return 'placeholders in the device column are ignored';
  return isId(field) && content !== '' ? 'spaces and spreadsheet marks around ids are removed' : undefined;
}
