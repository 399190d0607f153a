/** Reads the rows below the header of a CSV file. Imports of lists, of the catalog and of a personal list all use this reader. */
import { escapesOf } from './csv-escapes.js';
import type { Header } from './csv-header.js';
import { type CsvRecord, csvChunks } from './csv-records.js';
import { type Escapes, within } from './field-rows.js';
import { bare } from './film-record.js';
import { quoted, SourceError } from './source-error.js';
import { nameOf, type TextFile } from './text-file.js';

export interface CsvReaderOptions {
  /** The indexes of the imported columns. */
  readonly imported: readonly number[];
  /** The indexes of the imported columns that distinguish a header from data. There must be at least one. */
  readonly identifying: readonly number[];
  /** Whether every row is data unless it repeats the header exactly. Default: false. */
  readonly isExact?: boolean | undefined;
  /** How backslashes are read, or the arguments that `escapesOf` needs to detect the escaping style. */
  readonly escapes: Escapes | { readonly compared: readonly number[]; readonly lastLine?: number };
  /** See `CsvDialect`. */
  readonly isUnquoted?: boolean;
  readonly quotedEmpty?: string;
}

export class CsvReader {
  /** Null until the reader encounters a backslash. Always null if the options specify how to read backslashes. */
  detectedEscapes: Escapes | null = null;
  readonly #names: readonly string[];

  constructor(
    private readonly file: TextFile,
    private readonly header: Header<string>,
    private readonly options: CsvReaderOptions,
  ) {
    this.#names = header.cells.map((cell) => this.#keyOf(cell));
  }

  /**
   * Yields the rows in batches, without the repeated headers of concatenated files. Consume each batch completely before
   * requesting the next.
   * @throws SourceError with the line number, after yielding the preceding rows
   */
  async *batches(): AsyncGenerator<Iterable<CsvRecord>> {
    const { file, header, options } = this;
    const { separator } = header;
    const { escapes: given, isUnquoted = false, quotedEmpty = '' } = options;
    const escapes =
      typeof given === 'string'
        ? given
        : async (): Promise<Escapes> =>
            (this.detectedEscapes ??= await escapesOf(file, separator, given.compared, given.lastLine));
    for await (const records of csvChunks(file, { separator, escapes, isUnquoted, quotedEmpty })) yield this.#rowsOf(records);
  }

  /** @throws SourceError if the row has more values than the header, or is the incomplete end of a truncated file */
  checkWidth({ cells: row, hasLineEnd }: CsvRecord): void {
    const { cells, separator } = this.header;
    if (row.length > cells.length && row.slice(cells.length).some((cell) => cell.trim() !== '')) {
      const help = `put values that contain ${quoted(separator)} in quotes`;
      throw new SourceError(`${row.length} values, but the header has ${cells.length} names: ${help}`);
    }
    if (!hasLineEnd && row.length < cells.length && this.options.imported.some((at) => at >= row.length - 1)) {
      const cause = `its last row has only ${row.length} of ${cells.length} values`;
      throw new SourceError(`the file seems to be truncated: ${cause}. If it is complete, end it with a line break`);
    }
  }

  *#rowsOf(records: Iterable<CsvRecord>): Generator<CsvRecord> {
    for (const record of records) {
      if (record.line <= this.header.line) continue;
      const row = this.options.isUnquoted ? { ...record, cells: record.cells.map(withoutSpreadsheetQuotes) } : record;
      if (!within(this.file, row.line, () => this.#repeatsHeader(row.cells))) yield row;
    }
  }

  /** @throws SourceError if the row has the header's names in other columns */
  #repeatsHeader(cells: readonly string[]): boolean {
    const { imported, identifying, isExact } = this.options;
    const keyAt = (at: number): string => this.#keyOf(nameOf(cells[at] ?? ''));
    if (!this.#names.includes(keyAt(identifying[0]!))) return false;
    if (imported.every((at) => keyAt(at) === this.#names[at])) return true;
    const keys = identifying.map(keyAt);
    if (isExact === true || keys.every((key) => key === '') || !isAmong(keys, this.#names)) return false;
    throw new SourceError('this looks like a header with a different column order: import the concatenated files separately');
  }

  #keyOf(name: string): string {
    // In a single column, "Name" can be a title.
    const isExact = this.options.isExact === true || this.header.cells.length === 1;
    return isExact ? bare(name) : withoutTextMarks(bare(name)).toLowerCase();
  }
}

/** Removes the marks in `="007"` and `'007` that stop a spreadsheet from reformatting a value. */
export const withoutTextMarks = (text: string): string =>
  text[0] === '=' || text[0] === "'" ? text.replace(/^="(.*)"$/, '$1').replace(/^'/, '') : text;

/** Returns whether `all` contains each key at least as often as `keys` does. */
function isAmong(keys: readonly string[], all: readonly string[]): boolean {
  const available = Map.groupBy(all, (name) => name);
  return keys.every((key) => available.get(key)?.pop() !== undefined);
}

/** A spreadsheet that saves an unquoted file again quotes the values that contain a comma or a quote. */
function withoutSpreadsheetQuotes(cell: string): string {
  if (cell.length < 3 || !cell.startsWith('"') || !cell.endsWith('"')) return cell;
  const content = cell.slice(1, -1);
  return /[",]/.test(content) && !content.replaceAll('""', '').includes('"') ? content.replaceAll('""', '"') : cell;
}
