import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { LIVE_FILE, LmdbTables } from './lmdb-table.js';

it.runIf(process.platform === 'linux')('a lookup that misses the page cache does not read the neighbouring pages', () => {
  const directory = mkdtempSync(join(tmpdir(), 'triptych-read-ahead-'));
  const table = new LmdbTables(directory).create();
  onTestFinished(async () => {
    await new Promise((resolve) => table.close(null, resolve));
    rmSync(directory, { recursive: true });
  });
  const mappings = readFileSync('/proc/self/smaps', 'utf8');
  const mapping = mappings.split(`${basename(directory)}/${LIVE_FILE}\n`)[1]!;
  // The kernel shows MADV_RANDOM as `rr`.
  expect(/^VmFlags:(.*)$/m.exec(mapping)![1]!.split(' ')).toContain('rr');
});
