/** Both users of the cache directory, for a uid without a passwd entry and without HOME. */
import { expect, it, vi } from 'vitest';
import { cacheDirectory } from '../../../../scripts/fetched-node.mjs';
import { jarsDirectory } from './jars.js';

vi.mock('node:os', async (original) => ({
  ...(await original<object>()),
  homedir: (): never => {
    throw new Error('uv_os_homedir returned ENOENT');
  },
}));

it.each([jarsDirectory, cacheDirectory])('a user without a home directory is told to set TRIPTYCH_CACHE (%#)', (directoryOf) => {
  expect(() => directoryOf({})).toThrow('this user has no home directory: choose a cache directory with TRIPTYCH_CACHE');
  expect(directoryOf({ TRIPTYCH_CACHE: '/var/triptych' })).toMatch(/^\/var\/triptych/);
});
