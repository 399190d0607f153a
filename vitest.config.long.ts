import { testConfig } from './vitest.config.base.js';

/** The long tests. Part of `npm run test:long`; they need the build. */
export default testConfig({
  include: ['{apps,libs,test,bench}/**/*.long-spec.ts'],
  // These tests start hundreds of processes. drain.e2e-spec.ts and test/overload cover the warm-up.
  env: { TRIPTYCH_WARM_UP: 'off' },
  fileParallelism: false,
  // For tests marked `concurrent`: one for each core of CI.
  maxConcurrency: 2,
  testTimeout: 30 * 60_000,
  hookTimeout: 10 * 60_000,
});
