/** The results of a benchmark run: in full for the terminal and as JSON, and summarized for docs/reference/benchmarks.md. */
import { failuresText } from './load.js';

export interface Measurement {
  readonly cpuUsPerRequest: number;
  /** CPU per request by role: gateways, stores, server or redis. */
  readonly cpuUsByRole: Readonly<Record<string, number>>;
  readonly requestsPerSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly p999Ms: number;
  /** All loopback traffic, including the load generator's requests and responses. */
  readonly bytesOnWirePerRequest: number;
  readonly requests: number;
  readonly failures: readonly string[];
}

export interface BenchRow {
  readonly name: string;
  readonly rounds: readonly Measurement[];
}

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
  /** The detailed results. */
  readonly table: Table;
}

export interface BenchReport {
  readonly date: string;
  readonly commit: string;
  readonly command: string;
  readonly node: string;
  readonly cpus: number;
  readonly inFlight: number;
  readonly secondsPerRound: number;
  /** The reason for each server or part that was skipped. */
  readonly skipped: readonly string[];
  readonly rows: readonly BenchRow[];
  /** The private memory of the largest process after the run, by server and role. */
  readonly memoryMiB: Readonly<Record<string, Readonly<Record<string, number>>>>;
  readonly goals: readonly GoalFigure[];
  readonly findings: readonly (Finding & { readonly tookSeconds: number })[];
}

export type SideBySide = Pick<BenchReport, 'skipped' | 'rows' | 'memoryMiB'>;

/** An upper limit for the CPU of one row relative to another row of the same run. */
export interface Goal {
  readonly what: string;
  readonly of: string;
  readonly to: string;
  readonly role?: string;
  readonly atMost: number;
}

export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  const middle = sorted.length >> 1;
  return sorted.length % 2 === 1 ? sorted[middle]! : (sorted[middle - 1]! + sorted[middle]!) / 2;
}

type Figure = Exclude<keyof Measurement, 'cpuUsByRole' | 'failures' | 'requests'>;
const of = (row: BenchRow, figure: Figure): number => median(row.rounds.map((round) => round[figure]));
const cpuOf = (row: BenchRow, role?: string): number =>
  median(row.rounds.map((round) => (role === undefined ? round.cpuUsPerRequest : (round.cpuUsByRole[role] ?? NaN))));
const spread = (row: BenchRow): string => {
  const values = row.rounds.map((round) => round.cpuUsPerRequest);
  return `${Math.min(...values).toFixed(0)}-${Math.max(...values).toFixed(0)}`;
};

const failuresOf = (row: BenchRow): string[] => row.rounds.flatMap(({ failures }) => failures);
const requestsOf = (row: BenchRow): number => row.rounds.reduce((sum, { requests }) => sum + requests, 0);

/** A saturated server may reject a few requests. Above this fraction, the results would mostly measure rejections. */
const FAILED_MAX = 0.01;

export const meaningless = (rows: readonly BenchRow[]): string[] =>
  rows
    .filter((row) => failuresOf(row).length > FAILED_MAX * requestsOf(row))
    .map((row) => `${row.name}: too many of ${requestsOf(row)} requests failed: ${failuresText(failuresOf(row))}`);

/** Formats the CPU table. The report's first row is the baseline. */
export function tableOf(report: BenchReport): string {
  const baseline = cpuOf(report.rows[0]!);
  const lines = report.rows.map((row) => {
    const cells = [
      row.name,
      `${cpuOf(row).toFixed(0)} (${spread(row)})`,
      (cpuOf(row) / baseline).toFixed(1),
      of(row, 'requestsPerSecond').toFixed(0),
      ...(['p50Ms', 'p99Ms', 'p999Ms'] as const).map((figure) => of(row, figure).toFixed(1)),
      of(row, 'bytesOnWirePerRequest').toFixed(0),
      `${failuresOf(row).length} of ${requestsOf(row)}`,
    ];
    return `| ${cells.join(' | ')} |`;
  });
  return [
    '| workload | CPU us per request: median (min-max) | relative to hello | requests/s | p50 ms | p99 ms | p99.9 ms | bytes on the wire | failed |',
    '|---|---|---|---|---|---|---|---|---|',
    ...lines,
  ].join('\n');
}

export function ratiosOf(rows: readonly BenchRow[], goals: readonly Goal[]): GoalFigure[] {
  const rowOf = (name: string): BenchRow | undefined => rows.find((row) => row.name === name);
  return goals.map(({ what, of: over, to, role, atMost }) => {
    const [one, other] = [rowOf(over), rowOf(to)];
    return {
      what,
      value: one === undefined || other === undefined ? null : cpuOf(one, role) / cpuOf(other, role),
      atMost,
      unit: '',
    };
  });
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

/** Formats the sections of the docs: one for the CPU table if it was measured, and one for each other part. */
export function summariesOf({ rows, findings }: Pick<BenchReport, 'rows' | 'findings'>): string[] {
  const cpu: Table = [
    ['Workload', 'CPU per request, µs', 'Requests per second', 'p99, ms'],
    ...rows.map((row) => [row.name, cpuOf(row), of(row, 'requestsPerSecond'), of(row, 'p99Ms')]),
  ];
  return [
    ...(rows.length > 0 ? [`### CPU per request\n\n${markdownOf(cpu)}`] : []),
    ...findings.map(({ name, summary, summaryTable }) =>
      [`### ${name}`, summary, ...(summaryTable === undefined ? [] : [markdownOf(summaryTable)])].join('\n\n'),
    ),
  ];
}

/** A template tag that rounds numbers, and joins the lines into one paragraph. */
export function prose(texts: TemplateStringsArray, ...values: readonly (string | number)[]): string {
  const formatted = values.map((value) => (typeof value === 'number' ? Number(rounded(value)).toLocaleString('en') : value));
  return String.raw({ raw: texts }, ...formatted).replace(/\n\s*/g, ' ');
}

function markdownOf([heads = [], ...lines]: Table): string {
  const line = (cells: readonly (string | number)[]): string =>
    `| ${cells.map((cell) => (typeof cell === 'number' ? rounded(cell) : cell)).join(' | ')} |`;
  return [line(heads), `|${'---|'.repeat(heads.length)}`, ...lines.map(line)].join('\n');
}

/** Rounds to three significant digits, or to an integer for values of 100 or more. */
const rounded = (value: number): string => (Math.abs(value) >= 100 ? value.toFixed(0) : String(Number(value.toPrecision(3))));
