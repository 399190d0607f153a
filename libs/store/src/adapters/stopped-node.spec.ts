import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { FILM_TABLES } from '@app/contracts';
import { systemClock } from '@app/time';
import { expect, it, onTestFinished } from 'vitest';
import { actorIdFrom } from '../core/causality/dot.js';
import { digestKeyOf, RowHasher } from '../core/row/row-header.js';
import { keysOf } from '../node/rows/row-records.js';
import { RowStore } from '../node/rows/row-store.js';
import { openLmdbEngine } from './lmdb-engine.js';
import { LmdbTables } from './lmdb-table.js';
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

const filmsIn = (directory: string, owner = OWNER): Promise<string[]> =>
  readStoppedNode(directory, owner, FILM_TABLES, (rows) => rows.items(ANN).map(({ item }) => item));
const dataOf = (directory: string): string[] =>
  ['identity.json', 'live.table'].map((name) => fs.readFileSync(path.join(directory, name), 'hex'));

it('reads the table of a cleanly stopped node in place, and leaves it unchanged', async () => {
  const directory = await stoppedNode();
  const before = dataOf(directory);
  // A copy would be recovered from this log.
  fs.rmSync(path.join(directory, 'log-0000000000000001'));
  expect(await filmsIn(directory)).toEqual(['alien']);
  expect(dataOf(directory)).toEqual(before);
  await expect(filmsIn(directory, { ...OWNER, nodeId: 'b1' })).rejects.toThrow('it belongs to node a1');
});

it.each(['damaged', 'stale after an unclean stop'])('recovers a copy if the table is %s', async (flaw) => {
  const directory = await stoppedNode();
  const table = new LmdbTables(directory).openLive(1);
  const everything = { start: Uint8Array.of(0), end: Uint8Array.of(0xff) };
  const keys: Uint8Array[] = [];
  table.scan(everything, (key) => void keys.push(Uint8Array.from(key)));
  table.apply(
    flaw === 'damaged' ? [{ key: keysOf(ANN).header(), value: new Uint8Array(9) }] : keys.map((key) => ({ key, value: null })),
  );
  await new Promise((resolve) => table.close(1, resolve));
  const identity = path.join(directory, 'identity.json');
  if (flaw !== 'damaged')
    fs.writeFileSync(identity, JSON.stringify({ ...JSON.parse(fs.readFileSync(identity, 'utf8')), cleanStopLsn: null }));
  const before = dataOf(directory);
  expect(await filmsIn(directory)).toEqual(['alien']);
  expect(dataOf(directory)).toEqual(before);
});
