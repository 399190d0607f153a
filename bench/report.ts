/** The results of a benchmark run: in full for the terminal and as JSON, and summarized for docs/reference/benchmarks.md. */
import { failuresText } from '../test/support/load/timed-load.js';

const FAILED = 'Failed requests to Triptych';

export interface GoalFigure {
  readonly what: string;
  readonly value: number | null;
  readonly atMost: number;
  /** Empty for a ratio. */
  readonly unit: '' | 'ms' | 's' | 'MB' | 'bytes' | 'adds' | '% of a core';
}

/** The first row contains the headings. */
type Table = readonly (readonly (string | number)[])[];

export interface Finding {
  readonly name: string;
  /** The main results and their method, for the docs. It mentions no goal, date or commit. */
  readonly summary: string;
  readonly summaryTable?: Table;
  /** The method in full. */
  readonly how: string;
  readonly goals: readonly GoalFigure[];
  /** The reason for each request that Triptych failed. Absent if the part sends no HTTP requests. */
  readonly failures?: readonly string[];
  /** The detailed results. */
  readonly table: Table;
}

export interface BenchReport {
  readonly date: string;
  readonly commit: string;
  readonly command: string;
  readonly node: string;
  readonly cpus: number;
  /** The parts that lack a prerequisite. */
  readonly skipped: readonly string[];
  readonly goals: readonly GoalFigure[];
  readonly findings: readonly (Finding & { readonly tookSeconds: number })[];
}

export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  const middle = sorted.length >> 1;
  return sorted.length % 2 === 1 ? sorted[middle]! : (sorted[middle - 1]! + sorted[middle]!) / 2;
}

export function goalTable(goals: readonly GoalFigure[]): string {
  const lines = goals.map(({ what, value, atMost, unit }) => {
    const said = (figure: string): string => (unit === '' ? figure : `${figure} ${unit}`);
    const measured =
      value === null
        ? 'not measured'
        : `${said(unit === '' ? value.toFixed(2) : rounded(value))}${value <= atMost ? '' : ', **missed**'}`;
    return `| ${what} | at most ${said(String(atMost))} | ${measured} |`;
  });
  return ['| measurement | goal | result |', '|---|---|---|', ...lines].join('\n');
}

export const findingText = ({ name, how, table }: Finding): string => `### ${name}\n${how}\n\n${markdownOf(table)}`;

/** Formats a section of the docs. */
export function summaryText({ name, summary, summaryTable, failures }: Finding): string {
  const text = failures === undefined ? summary : `${summary} ${FAILED}: ${failures.length}.`;
  return [`### ${name}`, text, ...(summaryTable === undefined ? [] : [markdownOf(summaryTable)])].join('\n\n');
}

/** Returns a line for each part that claims to have no failed request, but has one. */
export const brokenClaims = (findings: readonly Finding[]): string[] =>
  findings.flatMap(({ name, failures = [] }) => (failures.length === 0 ? [] : `${name}: ${failuresText(failures)}`));

/** Does the same for the sections of the docs. */
export const brokenClaimsOnPage = (page: string): string[] =>
  page.split(/^### /m).flatMap((section) => {
    const count = new RegExp(`${FAILED}: ([1-9]\\d*)`).exec(section)?.[1];
    return count === undefined ? [] : `${section.split('\n', 1)[0]}: ${count}`;
  });

/** A template tag that rounds numbers, and joins the lines into one paragraph. */
export function prose(texts: TemplateStringsArray, ...values: readonly (string | number)[]): string {
  const formatted = values.map((value) => (typeof value === 'number' ? Number(rounded(value)).toLocaleString('en') : value));
  return String.raw({ raw: texts }, ...formatted).replace(/\n\s*/g, ' ');
}

export function markdownOf([heads = [], ...lines]: Table): string {
  const line = (cells: readonly (string | number)[]): string =>
    `| ${cells.map((cell) => (typeof cell === 'number' ? rounded(cell) : cell)).join(' | ')} |`;
  return [line(heads), `|${'---|'.repeat(heads.length)}`, ...lines.map(line)].join('\n');
}

/** Rounds to three significant digits, or to an integer for values of 100 or more. */
const rounded = (value: number): string => (Math.abs(value) >= 100 ? value.toFixed(0) : String(Number(value.toPrecision(3))));
