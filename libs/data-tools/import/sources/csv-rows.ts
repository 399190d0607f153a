/**
 * Reads the fields of a CSV file. Strips the marks that spreadsheets and databases put around values, and reports these changes.
 */
import { ID_PATTERN } from '@app/contracts';
import { columnsOf, type Field } from './columns.js';
import { escapesOf } from './csv-escapes.js';
import { findHeader, givenHeader, type Header, type HeaderRule } from './csv-header.js';
import { type CsvRecord, csvChunks } from './csv-records.js';
import { looksLikeDate } from './date-order.js';
import {
  asksForDate,
  type Escapes,
  type FieldRow,
  type FieldRows,
  type TableOptions,
  unknownDates,
  within,
} from './field-rows.js';
import { bare, isEmpty, isPlaceholder } from './film-record.js';
import { quoted, SourceError } from './source-error.js';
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
  const { header, columns: named } = options;
  const {
    columns,
    cells,
    separator,
    line: headerLine,
  } = await (header === undefined ? findHeader(file, named, LISTS) : givenHeader(file, header, named, LISTS));
  const fields = Object.entries(columns) as [Field, number][];
  const used = fields.map(([, at]) => at);
  const others = columns.date === undefined && asksForDate(options) ? [...cells.keys()].filter((at) => !used.includes(at)) : [];
  const isHeaderName = headerNames(options.exactIds === true ? [] : cells);
  const notes = new Map<string, string>();
  let detected: Promise<Escapes> | undefined;
  const detect = async (): Promise<Escapes> => {
    const escapes = await (detected ??= escapesOf(file, separator, used));
    if (escapes === 'backslash') notes.set('escapes', 'backslashes are escapes, as cqlsh writes them');
    return escapes;
  };
  const cleaned = (field: Field, text: string, line: number): string => {
    const value = clean(field, text, options.exactIds === true);
    const note = value === text ? undefined : noteOn(field, text);
    if (note !== undefined && !notes.has(note)) notes.set(note, `${note} (line ${line}: ${quoted(text)})`);
    return value;
  };
  const names = cells.map(bare);
  function* rowsOf(records: Iterable<CsvRecord>): Generator<FieldRow> {
    for (const { cells: row, line, hasLineEnd } of records) {
      // Concatenated files repeat their header.
      if (line <= headerLine || used.every((at) => bare(nameOf(row[at] ?? '')) === names[at])) continue;
      const texts: Partial<Record<Field, string>> = {};
      within(file, line, () => {
        for (const [field, at] of fields) texts[field] = cleaned(field, textOf(row[at] ?? ''), line);
        if (row.length > cells.length || !isEmpty(texts)) checkWidth({ cells: row, hasLineEnd }, { cells, separator }, used);
        if (isHeaderName(texts.user) && isHeaderName(texts.film)) {
          throw new SourceError(
            'this looks like a header with a different column order: import the concatenated files separately',
          );
        }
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
      for await (const records of csvChunks(file, { separator, escapes: options.escapes ?? detect })) yield rowsOf(records);
    },
  };
}

/**
 * @param used the indexes of the imported columns
 * @throws SourceError if the row has more values than the header, or is the incomplete end of a truncated file
 */
export function checkWidth(
  { cells: row, hasLineEnd }: Omit<CsvRecord, 'line'>,
  { cells, separator }: Pick<Header<string>, 'cells' | 'separator'>,
  used: readonly number[],
): void {
  if (row.length > cells.length && row.slice(cells.length).some((cell) => cell.trim() !== '')) {
    const help = `put values that contain ${quoted(separator)} in quotes`;
    throw new SourceError(`${row.length} values, but the header has ${cells.length} names: ${help}`);
  }
  if (!hasLineEnd && row.length < cells.length && used.some((at) => at >= row.length - 1)) {
    const cause = `its last row has only ${row.length} of ${cells.length} values`;
    throw new SourceError(`the file seems to be truncated: ${cause}. If it is complete, end it with a line break`);
  }
}

function headerNames(cells: readonly string[]): (text?: string) => boolean {
  const names = new Set(cells.map((cell) => bare(cell).toLowerCase()));
  return (text = '') => text !== '' && names.has(text.toLowerCase());
}

const isId = (field: Field): boolean => field === 'user' || field === 'film';

/** Removes padding, and the markers in `="007"` and `'007` that stop a spreadsheet from reformatting an id. */
function clean(field: Field, text: string, exactIds: boolean): string {
  const content = bare(text);
  if (field === 'device' && isPlaceholder(content)) return '';
  const isMarked = isId(field) && !exactIds && (content[0] === '=' || content[0] === "'");
  return isMarked ? content.replace(/^="(.*)"$/, '$1').replace(/^'/, '') : content;
}

/** Returns the note to print for a text that `clean` has changed, or undefined if the change needs no note. */
function noteOn(field: Field, text: string): string | undefined {
  const content = bare(text);
  if (field === 'device' && isPlaceholder(content)) return 'placeholders in the device column are ignored';
  return isId(field) && content !== '' ? 'spaces and spreadsheet marks around ids are removed' : undefined;
}
