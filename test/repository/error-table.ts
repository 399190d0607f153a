/** Compares the table of docs/reference/errors.md with the error codes in the source, in both directions. */

export interface ErrorRow {
  readonly applied: string;
  readonly breaker: string;
  readonly status: number;
}

/** The rows by error code, and one line for each malformed row. */
export function readErrorTable(markdown: string): { rows: Map<string, ErrorRow>; faults: string[] } {
  const rows = new Map<string, ErrorRow>();
  const faults: string[] = [];
  for (const line of markdown.split('\n').filter((candidate) => candidate.startsWith('| `'))) {
    const cells = line
      .split('|')
      .slice(1, -1)
      .map((cell) => cell.trim());
    const [code = '', meaning = '', applied = '', breaker = '', status = '', advice = ''] = cells;
    const name = code.replaceAll('`', '');
    if (cells.length !== 6 || meaning === '' || advice === '') faults.push(`${name}: a row has six cells, none empty`);
    if (rows.has(name)) faults.push(`${name}: has two rows`);
    rows.set(name, { applied, breaker, status: Number(status) });
  }
  return { rows, faults };
}

/** One line for each difference between the document and the source. */
export function disagreements(markdown: string, code: Readonly<Record<string, ErrorRow>>): string[] {
  const { rows, faults } = readErrorTable(markdown);
  const undocumented = Object.keys(code)
    .filter((name) => !rows.has(name))
    .map((name) => `${name}: not documented`);
  const different = [...rows].flatMap(([name, row]) => {
    const real = code[name];
    if (real === undefined) return [`${name}: no such code`];
    return (['applied', 'breaker', 'status'] as const)
      .filter((column) => row[column] !== real[column])
      .map((column) => `${name}: ${column} is ${real[column]}, documented as ${row[column]}`);
  });
  return [...faults, ...undocumented, ...different];
}
