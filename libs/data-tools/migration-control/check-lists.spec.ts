import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { plainOutput } from '@app/terminal';
import { SimClock } from '@app/time';
import { NEVER } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import { checkLists } from './check-lists.js';
import type { ListTarget } from './job.js';

it('a check that is stopped ends at once, and does not say that the lists are equal', async () => {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-check-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const silent: ListTarget = { list: () => NEVER, scan: () => NEVER, write: () => NEVER, addAll: () => NEVER };
  const ending = new AbortController();
  const said: string[] = [];
  const ports = {
    clock: new SimClock(),
    pace: { workers: 2 },
    signal: ending.signal,
    output: plainOutput((line) => said.push(line)),
  };
  const checking = checkLists(silent, silent, { report: path.join(directory, 'differences.jsonl'), repair: true }, ports);
  ending.abort('SIGTERM');
  await expect(checking).rejects.toBe('SIGTERM');
  expect(said).toEqual([]);
});
