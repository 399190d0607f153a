import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { STORED_TABLES } from '@app/contracts';
import { systemClock } from '@app/time';
import { expect, it, onTestFinished } from 'vitest';
import { errorWith } from '../../../contracts/src/testing/error-with.js';
import { actorIdFrom } from '../core/causality/dot.js';
import { digestKeyOf, RowHasher } from '../core/row/row-header.js';
import { RowStore } from '../node/rows/row-store.js';
import { openLmdbEngine } from './lmdb-engine.js';
import { LIVE_FILE } from './lmdb-table.js';
import { readStoppedNode } from './stopped-node.js';

const OWNER = { clusterId: 'c', nodeId: 'a1' };
const ANN = { table: 'favorites', row: 'ann' };

/** Returns the directory of a node that has one film and stopped cleanly. */
async function stoppedNode(): Promise<string> {
  const directory = fs.mkdtempSync(path.join(tmpdir(), 'stopped-node-'));
  onTestFinished(() => fs.rmSync(directory, { recursive: true }));
  const { engine } = openLmdbEngine({ ...OWNER, directory, clock: systemClock });
  const rows = new RowStore(
    engine,
    new RowHasher(digestKeyOf(OWNER.clusterId)),
    () => 'latest',
    () => {},
  );
  const dot = { actor: actorIdFrom(new Uint8Array(8)), counter: 1 };
  const version = { facet: 'cell', position: 'T1', value: new Uint8Array(0) } as const;
  await new Promise((resolve) => rows.apply(ANN, { item: 'alien', dot, hlc: 1, supersedes: [], version }, resolve));
  await new Promise((resolve) => engine.close(resolve));
  return directory;
}

const FAVORITES = STORED_TABLES.find(({ name }) => name === ANN.table)!;
const filmsIn = (directory: string, owner = OWNER, key = ANN): Promise<string[]> =>
  readStoppedNode(directory, owner, FAVORITES, (rows) => rows.items(key).map(({ item }) => item));
const dataOf = (directory: string): string[] =>
  fs.readdirSync(directory).map((name) => fs.readFileSync(path.join(directory, name), 'hex'));

it.each<[string, (table: Buffer) => Buffer]>([
  ['intact', (table) => table],
  ['cut short', (table) => table.subarray(0, 8_192)],
  ['overwritten', (table) => table.fill(0x55)],
])('reads a cleanly stopped node whose table is %s, and leaves it unchanged', async (_, change) => {
  const directory = await stoppedNode();
  const table = path.join(directory, LIVE_FILE);
  fs.writeFileSync(table, change(fs.readFileSync(table)));
  const before = dataOf(directory);
  expect(await filmsIn(directory)).toEqual(['alien']);
  expect(dataOf(directory)).toEqual(before);
});

it('rejects the directory of another node, and a row of a table that it did not recover', async () => {
  const directory = await stoppedNode();
  await expect(filmsIn(directory, { ...OWNER, nodeId: 'b1' })).rejects.toThrow(
    errorWith('STORE_FAILED', 'other-node', 'node a1'),
  );
  await expect(filmsIn(directory, OWNER, { ...ANN, table: 'bookmarks' })).rejects.toThrow('only one table was recovered');
});
