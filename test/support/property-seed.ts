/** Seeds every property, so that a commit always gives the same result. The long suite explores other cases on each commit. */
import * as fc from 'fast-check';

const isLong = Boolean(process.env['TRIPTYCH_PROPERTY_FACTOR']);
fc.configureGlobal({ seed: isLong ? (await import('./commit-under-test.js')).COMMIT.seed : 1 });
