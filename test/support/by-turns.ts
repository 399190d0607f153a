/** Some long tests take turns, so that three days in a row run them all. TRIPTYCH_ALL_DRILLS=1 runs all at once. */
import { dayOfYear } from '../mutants/selection.js';

/** @param index 0 or more; tests with the same index modulo 3 run on the same days */
export const isTurn = (index: number): boolean =>
  process.env['TRIPTYCH_ALL_DRILLS'] === '1' || index % 3 === dayOfYear(new Date()) % 3;
