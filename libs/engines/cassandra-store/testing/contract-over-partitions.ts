/** Runs the ListStore contract suite on any implementation of Partitions, and lists the guarantees that Cassandra cannot give. */
import { STORED_TABLES } from '@app/contracts';
import type { ListStoreHarness } from '@app/list-store/testing';
import { listStoreContract } from '@app/list-store/testing';
import { SeededRandom, SimClock } from '@app/time';
import { CassandraListStore } from '../cassandra-list-store.js';
import type { Partitions } from '../partitions.js';
import type { DecreeLog } from '../decree-log.js';
import { LosingPartitions } from './losing-partitions.js';
import { MemoryDecreeLog } from './memory-decree-log.js';

/** @param open returns empty partitions */
export function contractOverPartitions(
  name: string,
  open: (clock: SimClock) => Partitions,
  openDecrees = (): DecreeLog => new MemoryDecreeLog(),
): void {
  const harnessOf = ({ maxItems }: { readonly maxItems: number }): ListStoreHarness => {
    const clock = new SimClock();
    const partitions = new LosingPartitions(open(clock));
    const tables = STORED_TABLES.map((table) => ({ ...table, maxItemsPerRow: maxItems }));
    const store = new CassandraListStore({ partitions, clock, random: new SeededRandom(1), tables, decrees: openDecrees() });
    return { store, clock, loseNextReply: (applied) => void partitions.lost.push(applied), forgetSteps: () => {} };
  };
  listStoreContract(name, harnessOf, {
    levelsRefused: { LINEARIZABLE: 'ordinary writes take no part in Cassandra’s consensus' },
    notKept: {
      'names replicas': 'Cassandra does not say which replicas responded',
      'resumes watches': 'Cassandra does not show what was removed, so a watcher who comes back is sent the whole list',
    },
  });
}
