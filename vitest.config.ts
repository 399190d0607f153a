import { earlyFilesFirst } from './test/support/file-order.js';
import { testConfig } from './vitest.config.base.js';

/** Files that are slow although they are small. Started last, they would keep one core busy while the other has nothing to do. */
const SLOW = /\/test\/simulation\/store\//;

/** Unit tests, mostly in virtual time. Part of `npm test`. */
export default testConfig({
  include: ['{apps,libs,test,bench}/**/*.spec.ts'],
  // One per core of CI. A third worker makes the suite slower, because each worker loads and compiles all modules again.
  maxWorkers: 2,
  // Loading the modules again for each file would take a fifth of the run.
  isolate: false,
  sequence: { sequencer: earlyFilesFirst((file) => SLOW.test(file)) },
  setupFiles: [
    ...(process.env.TRIPTYCH_PROPERTY_FACTOR ? ['test/support/property-factor.ts'] : []),
    'test/support/property-seed.ts',
  ],
  // Long enough for a busy machine: a timeout should mean that a test hangs.
  testTimeout: process.env.TRIPTYCH_PROPERTY_FACTOR ? 10 * 60_000 : 120_000,
  hookTimeout: 120_000,
});
