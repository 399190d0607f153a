import { testConfig } from './vitest.config.base.js';

/** Speed measurements: `npm run test:load`. They need an idle machine, so they run before a release but not in CI. */
export default testConfig({
  include: ['{apps,libs,test,bench}/**/*.load-spec.ts'],
  globalSetup: ['test/support/run-directory.ts'],
  fileParallelism: false,
  testTimeout: 10 * 60_000,
  hookTimeout: 10 * 60_000,
});
