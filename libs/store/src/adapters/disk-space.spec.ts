import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { isOutOfSpace } from './disk-space.js';

let directory: string;
beforeEach(() => void (directory = fs.mkdtempSync(join(tmpdir(), 'triptych-space-'))));
afterEach(() => {
  vi.restoreAllMocks();
  fs.rmSync(directory, { recursive: true });
});

it('a trial write detects a quota, and leaves nothing behind', () => {
  expect(isOutOfSpace(directory)).toBe(false);
  expect(fs.readdirSync(directory)).toEqual([]);
  vi.spyOn(fs, 'writeFileSync').mockImplementation(() => {
    throw Object.assign(new Error('disk quota exceeded'), { code: 'EDQUOT' });
  });
  expect(isOutOfSpace(directory)).toBe(true);
});
