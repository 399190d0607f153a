/**
 * Sizes that affect only speed, such as those of pages and caches. Simulated data is too small to reach them, so the simulator
 * shrinks them, as FoundationDB's does with its knobs. Nothing else may change them.
 */
let shrink: ((size: number) => number) | null = null;

/** @param least the smallest size with which the caller still makes progress */
export const knob = (size: number, least = 1): number => (shrink === null ? size : Math.max(least, shrink(size)));

/** @param choose must return the same result whenever it is given the same size */
export function withKnobs<T>(choose: (size: number) => number, run: () => T): T {
  shrink = choose;
  try {
    return run();
  } finally {
    shrink = null;
  }
}
