import { readFileSync } from 'node:fs';
import { defaultExclude } from 'vitest/config';
import { earlyFilesFirst } from './test/support/file-order.js';
import { skippedFiles } from './test/support/rotation.js';
import { testConfig } from './vitest.config.base.js';

/**
 * End-to-end tests with real processes, sockets and disks. They need the build. scripts/test.mjs divides them between the suites.
 */
export default testConfig({
  include: ['{apps,libs,test}/**/*.e2e-spec.ts'],
  exclude: [...defaultExclude, ...skippedFiles()],
  // The warm-up nearly doubles the cost of starting a process. drain.e2e-spec.ts and test/system/overload turn it on.
  env: { TRIPTYCH_WARM_UP: 'off' },
  // One worker runs all files, so that they can share a cluster. Its users run last, so that it is never idle.
  fileParallelism: false,
  isolate: false,
  globalSetup: ['test/support/run-directory.ts'],
  setupFiles: ['test/support/watch-requests.ts'],
  sequence: { sequencer: earlyFilesFirst((file) => !readFileSync(file, 'utf8').includes('sharedCluster')) },
  testTimeout: 120_000,
  hookTimeout: 120_000,
});
