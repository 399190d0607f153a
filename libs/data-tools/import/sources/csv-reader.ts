/** Reads the rows below the header of a CSV file. Imports of lists, of the catalog and of a personal list all use this reader. */
import { type Header, headerOf, type HeaderRule } from './csv-header.js';
import { type Cell, type CsvRecord, CsvScanner } from './csv-records.js';
import { detectDialect } from './detect-dialect.js';
import { type CsvOptions, type DialectName, dialectsFor } from './dialects.js';
import { within } from './field-rows.js';
import { bare, type RecordOptions } from './item-record.js';
import { quoted, SourceError } from './source-error.js';
import type { TextFile } from './text-file.js';
import type { NamesOf } from './vocabulary.js';

export interface CsvRule<F extends string> extends HeaderRule<F> {
  /** Whether the columns without a field are imported too. */
  readonly importsAll?: true;
  /** Limits the detection of the dialect. */
  readonly rowsMax?: number;
  readonly isOwn?: (names: readonly string[]) => boolean;
  /** Whether a field is free text, which a spreadsheet may have marked as in `="007"`. */
  isText?(field: F): boolean;
  /** Returns the same value for all cells that are imported alike, such as NULL and an empty text in a column of numbers. */
  meaningOf(cell: Cell, field: F | undefined): Cell;
}

export interface CsvTable<F extends string> extends Header<F> {
  readonly notes: readonly string[];
  /**
   * Like `CsvScanner.batches`, without the repeated headers of concatenated files.
   * @param convert receives one cell for each column, and returns null to skip the row
   */
  batches<Row>(convert: (cells: readonly Cell[], line: number) => Row | null): AsyncGenerator<Iterable<Row>>;
}

const TEXT_FORMULA = /^="((?:[^"]|"")*)"$/;

/** @throws SourceError if the columns or the dialect cannot be identified */
export async function openCsv<F extends string>(
  file: TextFile,
  options: CsvOptions,
  named: NamesOf<F>,
  rule: CsvRule<F>,
): Promise<CsvTable<F>> {
  const header = await headerOf(file, options, named, rule);
  const { cells: names, columns, separator } = header;
  const fields = new Map(Object.entries(columns).map(([field, at]) => [at as number, field as F]));
  const imported = [...(rule.importsAll ? names : fields).keys()];
  const identifying = rule.importsAll ? imported : rule.needed.map((field) => columns[field]!);
  const repeatsHeader = headerTest(names, imported, identifying, options.exactIds === true);
  const isOwn = options.dialect === undefined && options.escapes !== 'backslash' && rule.isOwn?.(names.map(bare));
  const texts = new Set([...fields].flatMap(([at, field]) => (rule.isText?.(field) ? at : [])));
  /** In any other dialect, the marks are part of the text. */
  const cellAt = (cells: readonly Cell[], at: number, dialect: DialectName): Cell => {
    const marked = dialect === 'csv' && texts.has(at) && TEXT_FORMULA.exec(cells[at] ?? '');
    return marked ? marked[1]!.replaceAll('""', '"') || undefined : cells[at];
  };
  const resultOf = (cells: readonly Cell[], dialect: DialectName): Cell[] =>
    imported.map((at) => rule.meaningOf(cellAt(cells, at, dialect), fields.get(at)));
  const comparison = { file, header, resultOf, rowsMax: rule.rowsMax ?? Infinity, isChosen: options.dialect !== undefined };
  const dialect = isOwn ? 'csv' : await detectDialect(dialectsFor(separator, options), comparison);

  function cellsOf({ cells, line, written }: CsvRecord): Cell[] | null {
    if (line <= header.line || repeatsHeader(cells)) return null;
    if (cells.slice(names.length).some((cell) => cell?.trim())) {
      const help = `put values that contain ${quoted(separator)} in quotes`;
      throw new SourceError(`${cells.length} values, but the header has ${names.length} names: ${help}`);
    }
    const values = names.map((_, at) => cellAt(cells, at, dialect));
    if (imported.every((at) => bare(values[at] ?? '') === '')) return null;
    if (cells.length >= names.length || /[\r\n]$/.test(written) || imported.every((at) => at < cells.length - 1)) return values;
    const cause = `its last row has only ${cells.length} of ${names.length} values`;
    throw new SourceError(`the file seems to be truncated: ${cause}. If it is complete, end it with a line break`);
  }
  return {
    ...header,
    notes: dialect === 'csv' ? [] : [`dialect: ${dialect}`],
    async *batches(convert) {
      function* rowsOf(records: Iterable<CsvRecord>) {
        for (const record of records) {
          const cells = within(file, record.line, () => cellsOf(record));
          const row = cells && within(file, record.line, () => convert(cells, record.line));
          if (row !== null) yield row;
        }
      }
      for await (const records of new CsvScanner(file, separator, dialect).batches()) yield rowsOf(records);
    },
  };
}

/** Returns a test for a repeated header, which throws a SourceError if the `identifying` columns have other names of the header. */
function headerTest(header: readonly string[], imported: readonly number[], identifying: readonly number[], isExact: boolean) {
  // In a single column, "Name" can be a title.
  const keyOf = isExact || header.length === 1 ? bare : (name: string): string => withoutTextMarks(bare(name)).toLowerCase();
  const names = header.map(keyOf);
  return (cells: readonly Cell[]): boolean => {
    const keyAt = (at: number): string => keyOf(cells[at] ?? '');
    if (!names.includes(keyAt(identifying[0]!))) return false;
    if (imported.every((at) => keyAt(at) === names[at])) return true;
    const keys = identifying.map(keyAt);
    if (isExact || keys.every((key) => key === '') || !isAmong(keys, names)) return false;
    throw new SourceError('this looks like a header with a different column order: import the concatenated files separately');
  };
}

/** Removes the marks in `="007"` and `'007` that stop a spreadsheet from reformatting a value. */
export const withoutTextMarks = (text: string): string =>
  text[0] === '=' || text[0] === "'" ? text.replace(/^="(.*)"$/, '$1').replace(/^'/, '') : text;

/** An id that is encoded can be any text, so its apostrophe is a mark only before a number. */
export const unmarkedId = (text: string, { exactIds, encodeIds }: Pick<RecordOptions, 'exactIds' | 'encodeIds'>): string =>
  exactIds || (encodeIds && /^'.*\D/s.test(text)) ? text : withoutTextMarks(text);

/** Returns whether `all` contains each key at least as often as `keys` does. */
function isAmong(keys: readonly string[], all: readonly string[]): boolean {
  const available = Map.groupBy(all, (name) => name);
  return keys.every((key) => available.get(key)?.pop() !== undefined);
}
