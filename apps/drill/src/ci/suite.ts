/** The result of a drill or of a capacity search, in the form from which the JUnit file and the Markdown summary are written. */
import type { DrillEnvironment } from '../report/drill-environment.js';

export interface Suite {
  readonly name: string;
  /** `not measured`, `interrupted` and `not run` are errors in JUnit, so that the JUnit file passes only if the exit code is 0. */
  readonly outcome: 'passed' | 'failed' | 'not measured' | 'interrupted' | 'not run';
  /** The paragraph that opens the report. */
  readonly paragraph?: string | undefined;
  /** Sentences that explain the outcome. */
  readonly reasons: readonly string[];
  readonly checks: readonly Check[];
  /** Further results. The first row of a table is its header. */
  readonly tables?: readonly { readonly title: string; readonly rows: readonly (readonly string[])[] }[];
  readonly durationS?: number;
  readonly environment?: DrillEnvironment;
}

/** What an unfinished suite has measured so far. */
export type PartialResults = Pick<Suite, 'reasons' | 'tables'>;

export interface Check {
  readonly name: string;
  readonly result: 'pass' | 'missed' | 'open';
  readonly measured: string;
  readonly target: string;
  readonly reason?: string | undefined;
}
