/** The rules by which each program writes a table as text. docs/reference/file-formats.md names the programs. */

export interface Dialect {
  /** Whether a value can be enclosed in quotes. Without `escapes`, a quote inside such a value is doubled. */
  readonly hasQuotes: boolean;
  /** The characters that can follow a backslash, besides a backslash and the separator. Absent if backslashes are text. */
  readonly escapes?: string;
  /** Whether each backslash of an escaped text is escaped again, as by cqlsh on Python 3.10 and later (CASSANDRA-21131). */
  readonly escapesTwice?: true;
  /** The ways to write NULL, always without quotes. */
  readonly nulls: readonly string[];
  /** Whether a value can contain a carriage return that is neither quoted nor escaped. */
  readonly hasBareReturns?: true;
  /** The separators with which the dialect is detected. Default: all. */
  readonly separators?: string;
}

export const DIALECTS = {
  csv: { hasQuotes: true, nulls: ['', '\\N'] },
  tsv: { hasQuotes: false, nulls: ['', '\\N'], separators: '\t' },
  'postgres-csv': { hasQuotes: true, nulls: [''], separators: ',;|' },
  'postgres-text': { hasQuotes: false, escapes: 'bfnrtv', nulls: ['\\N'] },
  cqlsh: { hasQuotes: true, escapes: '"nrtx', escapesTwice: true, nulls: [''] },
  'cqlsh-single': { hasQuotes: true, escapes: '"nrtx', nulls: ['', '\\N'] },
  'mysql-csv': { hasQuotes: true, escapes: '"0\r\n', nulls: ['', '\\N'] },
  'mysql-text': { hasQuotes: false, escapes: '0\r\n', nulls: ['\\N'], hasBareReturns: true },
  'mysql-batch': { hasQuotes: false, escapes: '0nt', nulls: ['NULL'], hasBareReturns: true, separators: '\t' },
  'csv-null': { hasQuotes: true, nulls: ['NULL', '\\N'] },
} satisfies Record<string, Dialect>;

export type DialectName = keyof typeof DIALECTS;
export const DIALECT_NAMES = Object.keys(DIALECTS) as DialectName[];

/** Each field corresponds to the command-line option of the same name. */
export interface CsvOptions {
  readonly header?: readonly string[] | undefined;
  readonly dialect?: DialectName | undefined;
  readonly escapes?: 'none' | 'backslash' | undefined;
  readonly exactIds?: boolean | undefined;
}

/** Returns the dialects that the options allow, most common first. */
export function dialectsFor(separator: string, { dialect, escapes: style }: CsvOptions): DialectName[] {
  // The same cqlsh writes either, depending on the version of Python.
  if (dialect !== undefined) return dialect === 'cqlsh' ? ['cqlsh', 'cqlsh-single'] : [dialect];
  return (style === 'none' ? (['csv', 'tsv'] as const) : DIALECT_NAMES).filter((name) => {
    const { escapes, separators = separator }: Dialect = DIALECTS[name];
    return separators.includes(separator) && (style !== 'backslash' || escapes !== undefined);
  });
}
