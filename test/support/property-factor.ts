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
  const more = <P extends { numRuns?: number }>(parameters?: P) => ({
    ...parameters,
    numRuns: (parameters?.numRuns ?? DEFAULT_RUNS) * factor,
  });
  const scaled: Pick<typeof FastCheck, 'assert' | 'check'> = {
    assert: ((property: never, parameters?: object) => real.assert(property, more(parameters))) as typeof real.assert,
    check: ((property: never, parameters?: object) => real.check(property, more(parameters))) as typeof real.check,
  };
  return { ...real, ...scaled, default: { ...real.default, ...scaled } };
});
