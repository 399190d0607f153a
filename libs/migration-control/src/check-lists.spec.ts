import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { CheckPorts } from '@app/migration';
import { NEVER } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import { checkLists } from './check-lists.js';

it('a check that is stopped ends at once, and does not say that the lists are equal', async () => {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-check-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const silent: CheckPorts['target'] = { list: () => NEVER, scan: () => NEVER, write: () => NEVER, addAll: () => NEVER };
  const ending = new AbortController();
  const said: string[] = [];
  const checking = checkLists({
    source: silent,
    target: silent,
    pace: { perSecond: Infinity, between: null },
    workers: 2,
    report: path.join(directory, 'differences.jsonl'),
    isMending: true,
    ending: ending.signal,
    print: (line) => said.push(line),
  });
  ending.abort('SIGTERM');
  await expect(checking).rejects.toBe('SIGTERM');
  expect(said).toEqual([]);
});
