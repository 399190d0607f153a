import fs from 'node:fs';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { LogOutput } from './log-output.js';

let written: string;
/** The number of bytes that the reader still accepts. Further writes fail. */
let room: number;
let failure: string;
beforeEach(() => {
  [written, room, failure] = ['', Infinity, 'EAGAIN'];
  vi.spyOn(fs, 'writeSync').mockImplementation(((_descriptor: number, bytes: Buffer) => {
    if (room === 0) throw Object.assign(new Error(failure), { code: failure });
    const taken = bytes.subarray(0, room);
    room -= taken.length;
    written += String(taken);
    return taken.length;
  }) as never);
});
afterEach(() => void vi.restoreAllMocks());

it('a full pipe gets all lines whole, once its reader goes on', () => {
  const output = new LogOutput();
  room = 7;
  for (const line of ['first\n', 'sécond\n']) output.write(line);
  expect(written).toBe('first\ns');
  room = Infinity;
  output.write('third\n');
  expect(written).toBe('first\nsécond\nthird\n');
});

it('a full disk loses lines, and no more', () => {
  const output = new LogOutput();
  [room, failure] = [0, 'ENOSPC'];
  output.write('lost\n');
  room = Infinity;
  output.write('kept\n');
  expect(written).toBe('kept\n');
});
