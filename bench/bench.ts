import type { BenchSize } from './bench-size.js';

/** What all parts of the benchmark share. */
export interface Bench {
  readonly size: BenchSize;
  /** The repository. */
  readonly root: string;
  /** The directory of the built programs. */
  readonly programs: string;
  /** The programs of another build to include in the comparison, or null. */
  readonly against: string | null;
  /** The data directory of this run. */
  readonly directory: string;
  readonly log: (line: string) => void;
}
