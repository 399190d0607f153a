import { defaultExclude } from 'vitest/config';
import { earlyFilesFirst } from './test/support/file-order.js';
import { skippedFiles } from './test/support/rotation.js';
import { testConfig } from './vitest.config.base.js';

/**
 * Small but slow files. Vitest starts small files last, so these would otherwise run alone while the other worker is idle.
 * drill-regions is not among them, because its clusters and those of drill-all together overload two cores.
 */
const SLOW = /\/(drill-all|mutants|later-seeds)\.long-spec/;

/** The long tests of `npm run test:long`, and those that only `npm run test:release` runs. They need the build. */
export default testConfig({
  include: ['{apps,libs,test,bench}/**/*.{long,release}-spec.ts'],
  exclude: [...defaultExclude, ...skippedFiles()],
  // These tests start hundreds of processes. drain.e2e-spec.ts and test/system/overload cover the warm-up.
  env: { TRIPTYCH_WARM_UP: 'off' },
  globalSetup: ['test/support/run-directory.ts'],
  setupFiles: ['test/support/watch-requests.ts'],
  // Most of these tests spend about half of their time waiting for their processes.
  maxWorkers: 2,
  sequence: { sequencer: earlyFilesFirst((file) => SLOW.test(file)) },
  // For tests marked `concurrent`: one for each core of CI.
  maxConcurrency: 2,
  testTimeout: 30 * 60_000,
  hookTimeout: 10 * 60_000,
});
