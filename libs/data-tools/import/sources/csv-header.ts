/** Finds the separator and the columns of a CSV file. */
import { CsvScanner } from './csv-records.js';
import { type CsvOptions, type DialectName, dialectsFor } from './dialects.js';
import { within } from './field-rows.js';
import { quoted, SourceError } from './source-error.js';
import { type TextFile, WrongEncoding } from './text-file.js';
import type { ColumnsOf, NamesOf } from './vocabulary.js';

export interface Header<F extends string> {
  readonly columns: ColumnsOf<F>;
  readonly cells: readonly string[];
  readonly separator: string;
  /** The header's line number, or 0 if the file has no header. */
  readonly line: number;
}

/** Describes the header of one kind of file. */
export interface HeaderRule<F extends string> {
  /** The fields that every file must have, for messages. */
  readonly needed: readonly F[];
  /** Examples of `--column` and of the value of `--header`, for messages. */
  readonly examples: { readonly column: string; readonly header: string };
  /** A sentence for the error about a missing header. */
  readonly advice?: string;
  /**
   * Returns null if the cells are not a header.
   * @throws SourceError if two columns match the same field
   */
  columnsOf(cells: readonly string[], named: NamesOf<F>): ColumnsOf<F> | null;
  /** Returns whether a row is the title of a preamble, in which another header and one row of values follow. */
  isPreamble?(cells: readonly string[]): boolean;
  /** Returns whether a row above the header holds data, as opposed to a title or a remark. */
  isData(cells: readonly string[], columns: ColumnsOf<F>): boolean;
}

/** No row near the start of the file has the required columns. */
export class NoHeader extends SourceError {}

const SEPARATORS = [',', ';', '\t', '|'];
/** Allows for titles and remarks above the header. */
const HEADER_WITHIN_ROWS = 30;
/** A second limit on the search for the header. Unlike the row limit, it also counts blank lines. */
const HEADER_WITHIN_LINES = 100_000;

interface FirstRecords {
  readonly separator: string;
  readonly records: { readonly cells: readonly string[]; readonly line: number }[];
  /** The error that ended parsing. It matters only if this separator turns out to be the right one. */
  readonly error: SourceError | null;
}

async function firstRecords(file: TextFile, separator: string, dialect: DialectName, count: number): Promise<FirstRecords> {
  const records: FirstRecords['records'] = [];
  try {
    scan: for await (const batch of new CsvScanner(file, separator, dialect).batches(HEADER_WITHIN_LINES))
      for (const { cells, line } of batch)
        if (records.push({ line, cells: cells.map((cell) => cell ?? '') }) === count) break scan;
    return { separator, records, error: null };
  } catch (error) {
    if (!(error instanceof SourceError) || error instanceof WrongEncoding) throw error;
    return { separator, records, error };
  }
}

/**
 * Finds the header row, using the separator that yields the most known column names.
 * @throws SourceError if the columns cannot be identified
 */
export async function headerOf<F extends string>(
  file: TextFile,
  options: CsvOptions,
  named: NamesOf<F>,
  rule: HeaderRule<F>,
): Promise<Header<F>> {
  const { header, dialect = 'csv' } = options;
  if (header !== undefined) return givenHeader(file, { ...options, header }, named, rule);
  const tries = await Promise.all(SEPARATORS.map((separator) => firstRecords(file, separator, dialect, HEADER_WITHIN_ROWS)));
  const found = tries.flatMap((first) => headerIn(file, first, named, rule) ?? []);
  const best = found.toSorted((a, b) => Object.keys(b.columns).length - Object.keys(a.columns).length)[0];
  if (best !== undefined) return best;
  const first = tries.find(({ records }) => records.length > 0);
  if (first === undefined) throw tries[0]!.error ?? new SourceError(`${file.name} is empty`);
  for (const { cells, line } of rule.needed.length > 1 ? tries.flatMap(({ records }) => records) : []) {
    const lacking = rule.needed.find((field) => cells.length > 1 && rule.columnsOf([...cells, field], named));
    if (lacking === undefined) continue;
    const help = `choose among ${cells.slice(0, 20).map(quoted).join(', ')} with --column ${lacking}=NAME. ${rule.advice ?? ''}`;
    throw new NoHeader(`${file.name}, line ${line}: the header has no column for the ${lacking}: ${help.trim()}`);
  }
  const needed = [...new Set([...rule.needed, ...Object.keys(named)])].join(', ');
  const asked = Object.entries(named)
    .map(([field, name]) => ` --column ${field} names ${quoted(name as string)}.`)
    .join('');
  throw new NoHeader(
    `${file.name} has no header with columns for ${needed}. ` +
      `It begins with ${quoted(first.records[0]!.cells.join(first.separator))}.${asked} ${rule.advice === undefined ? '' : `${rule.advice} `}` +
      `Specify the column names, such as ${rule.examples.column}, ` +
      `or list all columns if the file has no header: --header ${rule.examples.header}`,
  );
}

function headerIn<F extends string>(
  file: TextFile,
  { records, separator }: FirstRecords,
  named: NamesOf<F>,
  rule: HeaderRule<F>,
): Header<F> | null {
  let header: Header<F> | null = null;
  const preamble = records.findIndex(({ cells }) => rule.isPreamble?.(cells));
  for (const { cells, line } of preamble === -1 ? records : records.toSpliced(preamble, 3)) {
    // A row with one known name may be a title or a remark, such as "Name,Ann". It is the header only if no later row has several.
    if (header !== null && Object.keys(header.columns).length > 1) break;
    const columns = within(file, line, () => rule.columnsOf(cells, named));
    if (columns !== null && (header === null || Object.keys(columns).length > 1)) header = { columns, cells, separator, line };
  }
  if (header === null) return null;
  const { cells, columns, line } = header;
  const lost = records.find(
    (above) => above.line < line && above.cells.length === cells.length && rule.isData(above.cells, columns),
  );
  if (lost === undefined) return header;
  const text = quoted(lost.cells.join(separator));
  throw new SourceError(
    `${file.name}, line ${lost.line}: ${text} looks like data, but is above the header in line ${line}: move or delete it`,
  );
}

/**
 * Applies `--header`, using the separator that splits the first row into one value per name.
 * @throws SourceError
 */
async function givenHeader<F extends string>(
  file: TextFile,
  { header, ...options }: CsvOptions & { readonly header: readonly string[] },
  named: NamesOf<F>,
  rule: HeaderRule<F>,
): Promise<Header<F>> {
  const columns = rule.columnsOf(header, named);
  if (columns === null) {
    const needed = Object.values({ ...Object.fromEntries(rule.needed.map((field) => [field, field])), ...named }).join(' and ');
    throw new SourceError(`--header ${quoted(header.join(','))} needs the columns ${needed}`);
  }
  const readings = SEPARATORS.flatMap((one) => dialectsFor(one, options).map((dialect) => firstRecords(file, one, dialect, 1)));
  const tries = await Promise.all(readings);
  // A text can contain just as many commas, so prefer the separator that comes first.
  const [fitting] = tries
    .filter(({ records }) => records[0]?.cells.length === header.length)
    .sort((a, b) => a.records[0]!.cells[0]!.length - b.records[0]!.cells[0]!.length);
  if (fitting === undefined) {
    throw (
      tries[0]!.error ??
      new SourceError(`${file.name} does not begin with ${header.length} values, one for each name in --header`)
    );
  }
  const { cells, line } = fitting.records[0]!;
  const isRepeated = (Object.values(columns) as number[]).every((at) => cells[at]!.trim() === header[at]!.trim());
  if (!isRepeated && within(file, line, () => rule.columnsOf(cells, {})) !== null) {
    const text = quoted(cells.join(fitting.separator));
    throw new SourceError(`${file.name}, line ${line}: ${text} is a header: delete it, or use --column instead of --header`);
  }
  return { columns, cells: header, separator: fitting.separator, line: 0 };
}
