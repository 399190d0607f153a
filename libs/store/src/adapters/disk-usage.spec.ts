import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { diskUsageOf } from './disk-usage.js';

it('each worker of a host measures its own files, and then those of the others', () => {
  const first = fs.mkdtempSync(join(tmpdir(), 'triptych-usage-'));
  onTestFinished(() => fs.rmSync(first, { recursive: true }));
  const second = join(first, 'workers/a1-w2');
  for (const directory of [second, `${second}.set-aside-1`]) fs.mkdirSync(directory, { recursive: true });
  const sizes = { 'live.table': 100, 'checkpoint-1': 20, 'checkpoint-2': 30, 'copy.table-1': 5, 'workers/a1-w2/live.table': 7 };
  for (const [name, bytes] of Object.entries(sizes)) fs.writeFileSync(join(first, name), Buffer.alloc(bytes));
  const nodes = [
    { tableBytes: 100, reusableBytes: 25, checkpointBytes: 30 },
    { tableBytes: 7, reusableBytes: 0, checkpointBytes: 0 },
  ];
  expect([diskUsageOf(`${first}/`)!.nodes, diskUsageOf(second)!.nodes]).toEqual([nodes, nodes.toReversed()]);
  expect(diskUsageOf(join(first, 'missing'))).toBeNull();
});
