import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ArchiveFolder } from './archive-folder.js';

it('syncs a large file every MiB, so that a log on the same disk never waits for all of it', () => {
  const directory = fs.mkdtempSync(path.join(tmpdir(), 'archive-folder-'));
  const syncedAtMib: number[] = [];
  const sync = vi
    .spyOn(fs, 'fdatasyncSync')
    .mockImplementation((file) => void syncedAtMib.push(fs.fstatSync(file).size / 2 ** 20));
  onTestFinished(() => {
    sync.mockRestore();
    fs.rmSync(directory, { recursive: true });
  });
  new ArchiveFolder(directory).write('checkpoint', new Array<Uint8Array>(13).fill(new Uint8Array(256 * 1024)));
  expect(syncedAtMib).toEqual([1, 2, 3]);
});
