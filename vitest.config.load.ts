import { testConfig } from './vitest.config.base.js';

/** Speed measurements: `npm run test:load`, after `npm run build`. They need an idle machine, so CI does not run them. */
export default testConfig({
  include: ['{apps,libs,test,bench}/**/*.load-spec.ts'],
  fileParallelism: false,
  testTimeout: 10 * 60_000,
  hookTimeout: 10 * 60_000,
});
