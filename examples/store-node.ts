/**
 * The store by itself: starts a node with a table of its own, writes an item, reads it back, and stops.
 * From a clone: npm run example
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { answerHelp } from '@app/terminal';
import { startNode } from '@app/store/server';
import { firstValueFrom } from 'rxjs';

answerHelp('Usage: npm run example\nStarts a store node in a temporary directory, writes and reads.');

const directory = mkdtempSync(path.join(tmpdir(), 'store-node-'));
const running = await startNode({
  zone: 'zone-a',
  directory,
  tables: [{ name: 'notes', siblings: 'latest', maxItemsPerRow: 1_000 }],
});
const { node, context } = running;

// A write is two calls, so that it can be retried and still happen once: the first changes nothing, and returns what the second applies.
const row = { table: 'notes', row: 'ann' };
const add = { kind: 'add', value: Buffer.from('two litres') } as const;
const { delta } = await firstValueFrom(node.prepare({ ...row, item: 'milk', operation: add }, context()));
if (delta !== null) await firstValueFrom(node.commit({ ...row, delta }, context()));
console.log('wrote milk: two litres');

const { items } = await firstValueFrom(node.list({ ...row, limit: 10 }, context()));
for (const { item, value } of items) console.log(`read ${item}: ${Buffer.from(value).toString()}`);

await running.stop();
rmSync(directory, { recursive: true });
