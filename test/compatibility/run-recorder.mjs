/** Runs record-release.ts. The recorder loads the gateway's sources, so it must compile them as the tests do. */
import { fileURLToPath } from 'node:url';
import { createVitest } from 'vitest/node';

const vitest = await createVitest('test', { watch: false });
try {
  await vitest.import(fileURLToPath(new URL('record-release.ts', import.meta.url)));
} finally {
  await vitest.close();
}
