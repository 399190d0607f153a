/**
 * Multiplies the number of runs of every property by TRIPTYCH_PROPERTY_FACTOR. vitest.config.ts loads this file if the variable
 * is set, as it is in the long suite.
 */
import type * as FastCheck from 'fast-check';
import { vi } from 'vitest';

const DEFAULT_RUNS = 100;

vi.mock('fast-check', async (original) => {
  const real = await original<typeof FastCheck>();
  const factor = Number(process.env['TRIPTYCH_PROPERTY_FACTOR']);
  const assert: typeof real.assert = (property, parameters) =>
    real.assert(property, { ...parameters, numRuns: (parameters?.numRuns ?? DEFAULT_RUNS) * factor });
  return { ...real, assert };
});
