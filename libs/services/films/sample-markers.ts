/** The items of the row `loaded`, which decide whether `triptych start` loads the sample films. */

/** Change this when the sample films change, so that clusters whose catalog nobody has edited load them again. */
export const SAMPLES_EDITION = 'samples-3';

/** Set by the first edit, or by a start without samples. It applies to every edition. */
const DECLINED = 'no-samples';

/** Any of these means that there is nothing to load. An earlier release loaded the same films as `movies-3`. */
export const SAMPLES_SETTLED = [SAMPLES_EDITION, 'movies-3', DECLINED];

/** Includes the editions of earlier releases, which would otherwise load their samples after a rollback. */
export const NO_SAMPLES = [DECLINED, 'movies-2', 'movies-3'];
