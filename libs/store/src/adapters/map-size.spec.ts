import { mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { MapSize } from './map-size.js';

const GIB = 2 ** 30;

it('the map is 128 GiB unless a limit on the address space leaves less', () => {
  expect(new MapSize(null).bytes).toBe(128 * GIB);
  expect(new MapSize({ limitBytes: 1_000 * GIB, usedBytes: GIB }).bytes).toBe(128 * GIB);
  expect(new MapSize({ limitBytes: 9 * GIB, usedBytes: 0.75 * GIB }).bytes).toBe(4 * GIB);
});

it('a table that is about to outgrow a limited map fails with the limit, and not as damaged', () => {
  const directory = mkdtempSync(path.join(tmpdir(), 'map-size-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = path.join(directory, 'table');
  const map = new MapSize({ limitBytes: 3 * GIB, usedBytes: 0.75 * GIB });
  map.checkRoomFor(file);
  writeFileSync(file, '');
  truncateSync(file, GIB - 100 * 2 ** 20);
  map.checkRoomFor(file);
  truncateSync(file, GIB - 10 * 2 ** 20);
  const failure = { code: 'STORE_FAILED', message: expect.stringMatching(/limited to 3072 MiB.*ulimit -v/) };
  expect(() => map.checkRoomFor(file)).toThrow(expect.objectContaining(failure));
});
