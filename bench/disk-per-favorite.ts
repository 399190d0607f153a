/** Measures the disk space of a favorite in one replica: all blocks of its directory after a checkpoint. */
import { readdirSync, statSync } from 'node:fs';
import path from 'node:path';
import type { Bench } from './bench.js';
import { VALUE } from '../test/costs/films.js';
import { fillStore } from './filled-stores.js';
import type { Finding } from './report.js';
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
    how: [
      `One replica with ${favorites.toLocaleString('en')} favorites in lists of ${SHORT_LIST}: random films of 100,000, added days apart,`,
      `each with its zone and device (${VALUE.length} bytes). They are written without requests, through the node's row store and engine.`,
      'A checkpoint holds every record once, compressed.',
      'The directory holds the live table, the last two checkpoints, and the log since the older one.',
    ].join('\n'),
    goals: [
      {
        what: 'disk per favorite: each record once, compressed, headers and order included',
        value: each(recordBytes),
        atMost: 250,
        unit: 'bytes',
      },
      { what: 'disk per favorite: the whole directory of a replica', value: each(all), atMost: 250, unit: 'bytes' },
    ],
    table: [
      ['part', 'bytes per favorite'],
      ['every record once, compressed (the newest checkpoint)', each(recordBytes)],
      ...Object.entries(bytes).map(([kind, total]) => [kind, each(total)]),
      ['total', each(all)],
    ],
  };
}
