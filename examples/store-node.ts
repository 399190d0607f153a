/**
 * Uses the store without a gateway: starts a node with a custom table, writes an item, reads it back, and stops. Run it from a
 * clone with `node scripts/run.mjs examples/store-node`.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { answerHelp } from '@app/terminal';
import { startNode } from '@app/store/server';
import { firstValueFrom } from 'rxjs';

answerHelp('Usage: node scripts/run.mjs examples/store-node\nStarts a store node in a temporary directory, writes and reads.');

const directory = mkdtempSync(path.join(tmpdir(), 'store-node-'));
const running = await startNode({
  zone: 'zone-a',
  directory,
  tables: [{ name: 'notes', siblings: 'latest', maxItemsPerRow: 1_000 }],
});
const { node, context } = running;

// A write takes two calls, which makes it safe to retry. `prepare` changes nothing and returns a delta, and `commit` applies it.
const row = { table: 'notes', row: 'ann' };
const add = { kind: 'add', value: Buffer.from('two litres') } as const;
const { delta } = await firstValueFrom(node.prepare({ ...row, item: 'milk', operation: add }, context()));
if (delta !== null) await firstValueFrom(node.commit({ ...row, delta }, context()));
console.log('wrote milk: two litres');

const { items } = await firstValueFrom(node.list({ ...row, limit: 10 }, context()));
for (const { item, value } of items) console.log(`read ${item}: ${Buffer.from(value).toString()}`);

await running.stop();
rmSync(directory, { recursive: true });
