import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { readOrCreateKey } from './backup-key.js';

it('makes a new key file durable, with the directories that it creates', async () => {
  const root = fs.mkdtempSync(path.join(tmpdir(), 'triptych-key-'));
  const { fsyncSync } = fs;
  const synced: number[] = [];
  const spy = vi.spyOn(fs, 'fsyncSync').mockImplementation((descriptor) => {
    synced.push(fs.fstatSync(descriptor).ino);
    fsyncSync(descriptor);
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    spy.mockRestore();
    syncBuiltinESMExports();
    fs.rmSync(root, { recursive: true });
  });
  await readOrCreateKey(path.join(root, 'a', 'b', 'key'), () => {});
  expect(synced.slice(-3)).toEqual(['a/b', 'a', ''].map((directory) => fs.statSync(path.join(root, directory)).ino));
});
