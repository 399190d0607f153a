import { afterEach, expect, it, vi } from 'vitest';
import { commandTo } from './command-to.js';

afterEach(() => void vi.unstubAllEnvs());

it('names the scripts of a checkout, and the command of an installed package', () => {
  vi.stubEnv('TRIPTYCH_COMMAND', '');
  expect([commandTo('start'), commandTo('cluster', 'upgrade', '--back')]).toEqual([
    'npm start',
    'npm run cluster -- upgrade --back',
  ]);
  vi.stubEnv('TRIPTYCH_COMMAND', 'npx triptych');
  expect([commandTo('start'), commandTo('cluster', 'upgrade', '--back')]).toEqual([
    'npx triptych start',
    'npx triptych cluster upgrade --back',
  ]);
});
