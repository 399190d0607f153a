/** Finds the separator and the columns of a CSV file. */
import { ID_PATTERN } from '@app/contracts';
import { type Columns, columnsOf, type NamedColumns } from './columns.js';
import { type CsvRecord, csvRecords } from './csv-records.js';
import { looksLikeDate } from './date-order.js';
import { type Escapes, within } from './field-rows.js';
import { quoted, SourceError } from './source-error.js';
import { nameOf, type TextFile } from './text-file.js';

export interface Header {
  readonly columns: Columns;
  readonly cells: readonly string[];
  readonly separator: string;
  /** The header's line number, or 0 if the file has no header. */
  readonly line: number;
}

const SEPARATORS = [',', ';', '\t', '|'];
/** Allows for titles and remarks above the header. */
const HEADER_WITHIN_ROWS = 30;
/** A second limit on the search for the header. Unlike the row limit, it also counts blank lines. */
const HEADER_WITHIN_LINES = 100_000;

interface FirstRecords {
  readonly separator: string;
  readonly records: readonly CsvRecord[];
  /** The error that ended parsing. It matters only if this separator turns out to be the right one. */
  readonly error: SourceError | null;
}

async function firstRecords(file: TextFile, separator: string, escapes: Escapes, count: number): Promise<FirstRecords> {
  const records: CsvRecord[] = [];
  try {
    for await (const record of csvRecords(file, { separator, escapes }, HEADER_WITHIN_LINES)) {
      if (records.push({ ...record, cells: record.cells.map(nameOf) }) === count) break;
    }
    return { separator, records, error: null };
  } catch (error) {
    if (!(error instanceof SourceError)) throw error;
    return { separator, records, error };
  }
}

/**
 * Finds the header row, using the separator that yields the most known column names.
 * @throws SourceError
 */
export async function findHeader(file: TextFile, named: NamedColumns): Promise<Header> {
  const tries = await Promise.all(SEPARATORS.map((separator) => firstRecords(file, separator, 'none', HEADER_WITHIN_ROWS)));
  const found = tries.flatMap((first) => headerIn(file, first, named) ?? []);
  const best = found.toSorted((a, b) => Object.keys(b.columns).length - Object.keys(a.columns).length)[0];
  if (best !== undefined) return best;
  const first = tries.find(({ records }) => records.length > 0);
  if (first === undefined) throw tries[0]!.error ?? new SourceError(`${file.name} is empty`);
  const needed = Object.keys({ user: 0, film: 0, ...named }).join(', ');
  const asked = Object.entries(named)
    .map(([field, name]) => ` --column ${field} names ${quoted(name)}.`)
    .join('');
  throw new SourceError(
    `${file.name} has no header with columns for ${needed}. ` +
      `It begins with ${quoted(first.records[0]!.cells.join(first.separator))}.${asked} ` +
      'Specify the column names, such as --column user=Customer --column film=Title_ID, ' +
      'or list all columns if the file has no header: --header user,film,date',
  );
}

function headerIn(file: TextFile, { records, separator }: FirstRecords, named: NamedColumns): Header | null {
  for (const [index, { cells, line }] of records.entries()) {
    const columns = within(file, line, () => columnsOf(cells, named));
    if (columns === null) continue;
    const lost = records.slice(0, index).find((above) => above.cells.length === cells.length && isFilm(above.cells, columns));
    if (lost === undefined) return { columns, cells, separator, line };
    const text = quoted(lost.cells.join(separator));
    throw new SourceError(
      `${file.name}, line ${lost.line}: ${text} looks like a film, but is above the header in line ${line}: move or delete it`,
    );
  }
  return null;
}

const isFilm = (cells: readonly string[], { user, film, date }: Columns): boolean =>
  [user!, film!].every((at) => ID_PATTERN.test(cells[at]!.trim())) && (date === undefined || looksLikeDate(cells[date]!));

/**
 * Applies `--header`, using the separator that splits the first row into one value per name.
 * @throws SourceError
 */
export async function givenHeader(file: TextFile, header: readonly string[], named: NamedColumns): Promise<Header> {
  const columns = columnsOf(header, named);
  if (columns === null) {
    const needed = Object.values({ user: 'user', film: 'film', ...named }).join(' and ');
    throw new SourceError(`--header ${quoted(header.join(','))} needs the columns ${needed}`);
  }
  const dialects = (['none', 'backslash'] as const).flatMap((escapes) => SEPARATORS.map((separator) => ({ separator, escapes })));
  const tries = await Promise.all(dialects.map(({ separator, escapes }) => firstRecords(file, separator, escapes, 1)));
  const fitting = tries.find(({ records }) => records[0]?.cells.length === header.length);
  if (fitting === undefined) {
    throw (
      tries[0]!.error ??
      new SourceError(`${file.name} does not begin with ${header.length} values, one for each name in --header`)
    );
  }
  const { cells, line } = fitting.records[0]!;
  const isRepeated = Object.values(columns).every((at) => cells[at]!.trim() === header[at]!.trim());
  if (!isRepeated && within(file, line, () => columnsOf(cells, {})) !== null) {
    const text = quoted(cells.join(fitting.separator));
    throw new SourceError(`${file.name}, line ${line}: ${text} is a header: delete it, or use --column instead of --header`);
  }
  return { columns, cells: header, separator: fitting.separator, line: 0 };
}
