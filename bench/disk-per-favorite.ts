/** Measures the disk space per favorite in one replica, counting all blocks in its directory after a checkpoint. */
import { readdirSync, statSync } from 'node:fs';
import path from 'node:path';
import type { Bench } from './bench.js';
import { VALUE } from '../test/costs/films.js';
import { fillStore } from './filled-stores.js';
import { type Finding, prose } from './report.js';
import { SHORT_LIST } from './targets.js';

const BLOCK_BYTES = 512;

export async function diskPerFavorite({ directory: parent, programs, log, size }: Bench): Promise<Finding> {
  const directory = path.join(parent, 'one-replica');
  const users = Math.ceil(size.favorites / SHORT_LIST);
  log(`filling one replica with ${users} lists of ${SHORT_LIST} films`);
  const favorites = await fillStore(
    { programs, log },
    { directory, clusterId: 'bench', nodeId: 'a1', users, films: SHORT_LIST, lists: 'any', ring: null },
  );
  const bytes = { table: 0, checkpoints: 0, log: 0, other: 0 };
  for (const name of readdirSync(directory)) {
    const kind =
      name === 'live.table'
        ? 'table'
        : name.startsWith('checkpoint-')
          ? 'checkpoints'
          : name.startsWith('log-')
            ? 'log'
            : 'other';
    bytes[kind] += statSync(path.join(directory, name)).blocks * BLOCK_BYTES;
  }
  const newest = readdirSync(directory)
    .filter((name) => name.startsWith('checkpoint-'))
    .sort()
    .at(-1)!;
  const recordBytes = statSync(path.join(directory, newest)).size;
  const each = (total: number): number => total / favorites;
  const all = Object.values(bytes).reduce((sum, one) => sum + one, 0);
  return {
    name: 'Disk space',
    summary: prose`A replica with ${favorites} favorites, in lists of ${SHORT_LIST}, uses ${each(all)} bytes per favorite:
      ${each(bytes.table)} for the table, and ${each(bytes.checkpoints)} for two compressed checkpoints.`,
    how: [
      `One replica holds ${favorites.toLocaleString('en')} favorites in lists of ${SHORT_LIST}, written directly through its row store and engine.`,
      `The films are chosen at random from 100,000 and added days apart. Each favorite records its zone and device (${VALUE.length} bytes).`,
      'The data directory contains the live table, the last two checkpoints, and the log since the older checkpoint.',
    ].join('\n'),
    goals: [
      {
        what: 'disk per favorite in one compressed checkpoint, including headers and order',
        value: each(recordBytes),
        atMost: 250,
        unit: 'bytes',
      },
      { what: 'disk per favorite in the whole data directory of a replica', value: each(all), atMost: 250, unit: 'bytes' },
    ],
    table: [
      ['part', 'bytes per favorite'],
      ['newest checkpoint alone (every record, compressed)', each(recordBytes)],
      ...Object.entries(bytes).map(([kind, total]) => [kind, each(total)]),
      ['total', each(all)],
    ],
  };
}
