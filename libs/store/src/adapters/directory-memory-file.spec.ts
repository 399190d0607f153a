import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { directoryMemoryIn } from './directory-memory-file.js';
import { writeRestorePoint } from './restore-point-file.js';

const DIRECTORY = { generation: 2, id: '0123456789abcdef' };

function scene(name = 'last-store') {
  const root = mkdtempSync(path.join(tmpdir(), 'directory-memory-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const file = path.join(root, name);
  const failures: unknown[] = [];
  return { root, file, failures, open: () => directoryMemoryIn(file, root, (error) => failures.push(error)) };
}

it('[W16] the next start knows the directory, unless a restore has filled a new one', () => {
  const { root, open } = scene();
  expect(open().last).toBeNull();
  open().save(DIRECTORY);
  expect(open().last).toEqual(DIRECTORY);
  writeRestorePoint(root, 'cluster films at noon');
  expect(open().last).toBeNull();
});

it('[W16] a damaged file still shows that the node had a directory', () => {
  const { file, open } = scene();
  writeFileSync(file, '\0\0');
  expect(open().last).toMatchObject({ generation: 0 });
});

it('a file that cannot be written is reported, and does not stop the node', () => {
  const { failures, open } = scene('missing/last-store');
  open().save(DIRECTORY);
  expect(failures).toMatchObject([{ code: 'ENOENT' }]);
});
