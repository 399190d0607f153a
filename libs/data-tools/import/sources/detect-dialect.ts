/** Reads a whole file in each dialect, and chooses one only if all that fit give the same result. No single cell decides. */
import { createHash } from 'node:crypto';
import type { Header } from './csv-header.js';
import { type Cell, type CsvRecord, CsvScanner } from './csv-records.js';
import { type DialectName, DIALECTS } from './dialects.js';
import { quoted, SourceError } from './source-error.js';
import { type TextFile, WrongEncoding } from './text-file.js';

interface Comparison {
  readonly file: TextFile;
  readonly header: Header<string>;
  /** Returns what the import takes from a row. */
  readonly resultOf: (cells: readonly Cell[], dialect: DialectName) => readonly Cell[];
  /** Later rows are not examined. */
  readonly rowsMax: number;
  /** Whether the user has chosen these dialects, so that the first of those that fit equally well is right. */
  readonly isChosen: boolean;
}

/** All dialects agree on a record that has no backslash, quote, NULL, bare return or empty cell. */
const DISPUTED = /[\\"]|NULL|\r(?!\n)|(?:^|[,;|\t])(?:[,;|\t\r\n]|$)/;

class Reading {
  /** A fit is loose if the file is readable, but the dialect's program would have written it differently. */
  fit: 'exact' | 'loose' | 'none' = 'exact';

  constructor(
    readonly name: DialectName,
    private readonly comparison: Comparison,
  ) {}

  /** Yields the rows on which dialects can disagree, and determines `fit`. */
  async *rows(): AsyncGenerator<{ readonly record: CsvRecord; readonly result: string }, undefined> {
    const { file, header, resultOf, rowsMax } = this.comparison;
    const scanner = new CsvScanner(file, header.separator, this.name);
    let count = 0;
    try {
      scan: for await (const records of scanner.batches()) {
        for (const record of records) {
          const { cells, line, written } = record;
          if (line === header.line && cells.some((cell, at) => (cell ?? '') !== header.cells[at])) this.fit = 'none';
          if (this.fit === 'none' || count++ > rowsMax) break scan;
          if (line <= header.line) scanner.nulls.clear();
          if (line <= header.line) continue;
          // Plain TSV has one spelling of NULL, and no empty text.
          if (this.name === 'tsv' && scanner.nulls.size > 1) this.fit = 'loose';
          if (cells.length !== header.cells.length || scanner.strayQuoteLine === line) this.fit = 'loose';
          if (DISPUTED.test(written)) yield { record, result: JSON.stringify([line, resultOf(cells, this.name)]) };
        }
      }
      // Without its word for NULL, this dialect is plain CSV.
      if (this.name === 'csv-null' && scanner.nulls.size === 0) this.fit = 'none';
    } catch (error) {
      if (!(error instanceof SourceError) || error instanceof WrongEncoding) throw error;
      this.fit = 'none';
    }
  }
}

/**
 * Returns the first dialect if the file is damaged, so that reading it reports the damage.
 * @throws SourceError if two dialects fit equally well, and give different results
 */
export async function detectDialect(names: readonly DialectName[], comparison: Comparison): Promise<DialectName> {
  if (names.length === 1) return names[0]!;
  const digests = new Map<Reading, string>();
  const { header, resultOf, isChosen } = comparison;
  const { separator } = header;
  // With commas or semicolons, a file is standard CSV unless it has a backslash or NULL.
  let mayLackQuotes = '\t|'.includes(separator);
  let isDisputed = false;
  const hasMarks = ({ cells, written }: CsvRecord): boolean =>
    written.includes('="') && resultOf(cells, 'csv').join() !== resultOf(cells, 'tsv').join();
  for (const name of names) {
    if (!DIALECTS[name].hasQuotes && !mayLackQuotes) continue;
    const [reading, digest] = [new Reading(name, comparison), createHash('sha256')];
    for await (const { record, result } of reading.rows()) {
      digest.update(result);
      mayLackQuotes ||= name === 'csv' && record.written.includes('\\');
      isDisputed ||= mayLackQuotes || /\\|NULL/.test(record.written) || hasMarks(record);
    }
    isDisputed ||= reading.fit === 'none';
    if (!isDisputed) return name;
    // A stray quote is damage, not evidence of an unusual delimiter.
    if (name === 'csv' && reading.fit === 'none') mayLackQuotes = separator === '\t';
    digests.set(reading, digest.digest('hex'));
  }
  const { exact, loose = [] } = Object.groupBy(digests.keys(), ({ fit }) => fit);
  if (isChosen) return (exact ?? loose)[0]?.name ?? names[0]!;
  if (exact === undefined && loose[0]?.name !== names[0]) return names[0]!;
  const groups = [...Map.groupBy(exact ?? loose, (reading) => digests.get(reading)).values()];
  if (groups.length === 1) return groups[0]![0]!.name;
  const choices = (exact ?? loose).map(({ name }) => `--dialect ${name}`).join(' or ');
  const { line, written } = await firstDifference(groups.map(([reading]) => reading!));
  const cause = `the meaning of the quotes, backslashes or missing values in ${quoted(written)} depends on the format`;
  throw new SourceError(`${comparison.file.name}, line ${line}: ${cause}: add ${choices} (a spreadsheet writes csv)`);
}

async function firstDifference(readings: readonly Reading[]): Promise<CsvRecord> {
  const all = readings.map((reading) => reading.rows());
  for (;;) {
    const rows = await Promise.all(all.map(async (one) => (await one.next()).value));
    if (rows.every((row) => row !== undefined && row.result === rows[0]!.result)) continue;
    await Promise.all(all.map((one) => one.return(undefined)));
    return rows.find((row) => row !== undefined)!.record;
  }
}
