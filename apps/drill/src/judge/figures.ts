/** The measurements of a run, by name. A value is null if there was nothing to measure. */
export type Figures = Readonly<Record<string, number | null>>;

/** Best-case and worst-case values of uncertain measurements. Measurements that are not listed are exact. */
export type Bounds = Readonly<Record<string, Bound>>;

export interface Bound {
  readonly best: number | null;
  readonly worst: number | null;
}
