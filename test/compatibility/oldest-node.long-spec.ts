/**
 * Runs the tests of the code that calls Node and the operating system on the oldest Node that a store node or a gateway accepts.
 * The types of Node describe a later version, so the compiler does not notice a missing field.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { NODE_PACKAGES } from '../../scripts/pinned-node.mjs';
import { installProject } from '../support/installed-package.js';

const OLDEST_NODE = '24.0.0';
const FOLDERS = ['libs/platform', 'libs/wire/src/adapters', 'libs/store/src/adapters', 'apps/favorites-service/src/health'];

it(`the adapters pass their tests on Node ${OLDEST_NODE}`, async () => {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-oldest-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const { name } = NODE_PACKAGES[`${process.platform}-${process.arch}` as keyof typeof NODE_PACKAGES];
  const installed = await installProject(directory, 'module', ['--no-bin-links', `${name}@${OLDEST_NODE}`]);
  const node = path.join(installed.project, 'node_modules', name, 'bin/node');
  const vitest = ['node_modules/vitest/vitest.mjs', 'run', '--maxWorkers=1', ...FOLDERS];
  expect(await installed.run('sh', '-c', 'cd "$0" && exec "$@"', process.cwd(), node, ...vitest)).toMatch(/Tests +\d+ passed/);
});
