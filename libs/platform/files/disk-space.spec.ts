import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, it, onTestFinished, vi } from 'vitest';
import { diskSpaceOf } from './disk-space.js';

it('agrees with df', () => {
  const [, line] = execFileSync('df', ['-Pk', tmpdir()], { encoding: 'utf8' }).split('\n');
  const availableKib = Number(/(\d+) +\d+%/.exec(line!)![1]);
  // Other programs write meanwhile.
  expect(Math.abs(diskSpaceOf(tmpdir()).freeBytes / 1024 / availableKib - 1)).toBeLessThan(0.5);
});

it('counts free blocks in fragments, not in the size that transfers like best', () => {
  const statfs = vi.spyOn(fs, 'statfsSync').mockReturnValue({ bavail: 1_000, bsize: 1_048_576, frsize: 4_096 } as never);
  onTestFinished(() => statfs.mockRestore());
  expect(diskSpaceOf(tmpdir()).freeBytes).toBe(4_096_000);
});
