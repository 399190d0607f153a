/** Both users of the cache directory, for a uid without a passwd entry and without HOME. */
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import { jarsDirectory } from '../../libs/local-cluster/src/cassandra/jars.js';
import { expect, it, onTestFinished, vi } from 'vitest';
import { cacheDirectory } from '../../scripts/pinned-node.mjs';

it.each([jarsDirectory, cacheDirectory])('a user without a home directory is told to set TRIPTYCH_CACHE (%#)', (directoryOf) => {
  const homedir = vi.spyOn(os, 'homedir').mockImplementation(() => {
    throw new Error('uv_os_homedir returned ENOENT');
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    homedir.mockRestore();
    syncBuiltinESMExports();
  });
  expect(() => directoryOf({})).toThrow('this user has no home directory: choose a cache directory with TRIPTYCH_CACHE');
  expect(directoryOf({ TRIPTYCH_CACHE: '/var/triptych' })).toMatch(/^\/var\/triptych/);
});
