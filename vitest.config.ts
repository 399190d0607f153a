/** A file's suffix selects its kind of test, and `--mode` selects the kind that runs. scripts/test.mjs builds the suites from them. */
import { readFileSync } from 'node:fs';
import { defaultExclude, defineConfig, type TestUserConfig } from 'vitest/config';
import { earlyFilesFirst } from './test/support/file-order.js';
import { skippedFiles } from './test/support/rotation.js';
import { testConfig } from './test/support/test-config.js';

const MINUTE_MS = 60_000;
const hasMoreRuns = Boolean(process.env.TRIPTYCH_PROPERTY_FACTOR);

/** These tests need the build. */
const WITH_PROCESSES: TestUserConfig = {
  exclude: [...defaultExclude, ...skippedFiles()],
  // The warm-up nearly doubles the cost of starting a process. drain.e2e-spec.ts and test/system/overload turn it on.
  env: { TRIPTYCH_WARM_UP: 'off' },
  globalSetup: ['test/support/run-directory.ts'],
  setupFiles: ['test/support/watch-requests.ts'],
};

/** Vitest starts small files last, so a small but slow file would keep one core busy while the other has nothing to do. */
const slowFilesFirst = (slow: RegExp): TestUserConfig['sequence'] => ({ sequencer: earlyFilesFirst((file) => slow.test(file)) });

export const MODES: Readonly<Record<string, TestUserConfig>> = {
  /** The default: in-process tests, mostly in virtual time. */
  test: {
    include: ['{apps,libs,test,bench}/**/*.spec.ts'],
    // One per core of CI. A third worker makes the suite slower, because each worker loads and compiles all modules again.
    maxWorkers: 2,
    // Loading the modules again for each file would take a fifth of the run.
    isolate: false,
    sequence: slowFilesFirst(/\/test\/simulation\/store\//),
    setupFiles: [...(hasMoreRuns ? ['test/support/property-factor.ts'] : []), 'test/support/property-seed.ts'],
    // Long enough for a busy machine: a timeout should mean that a test hangs.
    testTimeout: (hasMoreRuns ? 10 : 2) * MINUTE_MS,
    hookTimeout: 2 * MINUTE_MS,
  },
  /** End-to-end tests with real processes, sockets and disks. */
  e2e: {
    ...WITH_PROCESSES,
    include: ['{apps,libs,test}/**/*.e2e-spec.ts'],
    // One worker runs all files, so that they can share a cluster. Its users run last, so that it is never idle.
    fileParallelism: false,
    isolate: false,
    sequence: { sequencer: earlyFilesFirst((file) => !readFileSync(file, 'utf8').includes('sharedCluster')) },
    testTimeout: 2 * MINUTE_MS,
    hookTimeout: 2 * MINUTE_MS,
  },
  /** The long tests of `npm run test:long`, and those that only `npm run test:release` runs. */
  long: {
    ...WITH_PROCESSES,
    include: ['{apps,libs,test,bench}/**/*.{long,release}-spec.ts'],
    // Most of these tests spend about half of their time waiting for their processes.
    maxWorkers: 2,
    // drill-regions is not among them, because its clusters and those of drill-all together overload two cores.
    sequence: slowFilesFirst(/\/(drill-all|mutants|later-seeds)\.long-spec/),
    // For tests marked `concurrent`: one for each core of CI.
    maxConcurrency: 2,
    testTimeout: 30 * MINUTE_MS,
    hookTimeout: 10 * MINUTE_MS,
  },
  /** Speed measurements. They need an idle machine, so they run before a release but not in CI. */
  load: {
    include: ['{apps,libs,test,bench}/**/*.load-spec.ts'],
    globalSetup: ['test/support/run-directory.ts'],
    fileParallelism: false,
    testTimeout: 10 * MINUTE_MS,
    hookTimeout: 10 * MINUTE_MS,
  },
};

export default defineConfig(({ mode }) => {
  if (!Object.hasOwn(MODES, mode)) throw new Error(`--mode must be one of ${Object.keys(MODES).join(', ')}`);
  return testConfig(MODES[mode]);
});
