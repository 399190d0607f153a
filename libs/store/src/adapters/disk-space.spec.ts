import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { freeBytesIn, isOutOfSpace } from './disk-space.js';

let directory: string;
beforeEach(() => void (directory = fs.mkdtempSync(join(tmpdir(), 'triptych-space-'))));
afterEach(() => {
  vi.restoreAllMocks();
  fs.rmSync(directory, { recursive: true });
});

it('counts free blocks in fragments, not in the size that transfers like best', () => {
  const mount = { bavail: 1_000, bsize: 1_048_576, frsize: 4_096 };
  vi.spyOn(fs, 'statfsSync').mockReturnValue(mount as never);
  expect(freeBytesIn(directory)).toBe(4_096_000);
});

it('a trial write detects a quota, and leaves nothing behind', () => {
  expect(isOutOfSpace(directory)).toBe(false);
  expect(fs.readdirSync(directory)).toEqual([]);
  vi.spyOn(fs, 'writeFileSync').mockImplementation(() => {
    throw Object.assign(new Error('disk quota exceeded'), { code: 'EDQUOT' });
  });
  expect(isOutOfSpace(directory)).toBe(true);
});
