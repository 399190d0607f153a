import path from 'node:path';
import { expect, it } from 'vitest';
import { MODES } from '../../vitest.config.js';
import { filesBelow } from './source-tree.js';

it('every file that looks like a test is run by exactly one mode', () => {
  // The tests of the example application run in its own project; see test/system/applications/because-you-liked.long-spec.ts.
  const files = filesBelow().filter((file) => !/^examples\/(new-app|because-you-liked)\//.test(file));
  const tests = files.filter((file) => /([.-]spec|\.test)\.[cm]?[jt]sx?$/.test(file));
  const globs = Object.values(MODES).flatMap(({ include }) => include!);
  expect(tests).toContain('test/repository/test-files.spec.ts');
  expect(tests.filter((file) => globs.filter((glob) => path.matchesGlob(file, glob)).length !== 1)).toEqual([]);
});
