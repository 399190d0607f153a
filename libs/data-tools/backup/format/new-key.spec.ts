import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { syncDirectory } from '@app/files';
import { expect, it, onTestFinished, vi } from 'vitest';
import { readOrCreateKey } from './backup-key.js';

vi.mock('@app/files', { spy: true });

it('makes a new key file durable, with the directories that it creates', async () => {
  const root = fs.mkdtempSync(path.join(tmpdir(), 'triptych-key-'));
  onTestFinished(() => fs.rmSync(root, { recursive: true }));
  await readOrCreateKey(path.join(root, 'a', 'b', 'key'), () => {});
  expect(vi.mocked(syncDirectory).mock.calls.map(([directory]) => path.relative(root, directory))).toEqual(['a/b', 'a', '']);
});
