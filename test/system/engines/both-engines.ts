/** A migration between the built-in engine and Cassandra's store, in virtual time. */
import { BehaviorSubject } from 'rxjs';
import { CassandraListStore } from '@app/cassandra-store';
import { LosingPartitions, MemoryPartitions } from '@app/cassandra-store/testing';
import { DECLARED_LIST_TABLES, STORED_TABLES } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { ListStoreDriver, updateOf, upsertOf } from '@app/list-store/testing';
import { TestCluster } from '@app/store/testing';
import { SeededRandom } from '@app/time';
import { type MigrationPlan, NOT_MIGRATING } from '../../../libs/engines/migration/migration-plan.js';
import { ShadowCalls } from '../../../libs/engines/migration/shadow-calls.js';
import { slowStore } from '../../../libs/engines/migration/testing/slow-store.js';
import { TwoStores } from '../../../libs/engines/migration/two-stores.js';
import { MADE_BY } from '../../../libs/engines/src/list-engine.js';
import { clientOf } from '../../../libs/store/store-client/testing/client-of-cluster.js';

export function migrationFrom(from: keyof typeof MADE_BY) {
  const { store: builtIn, transport, clock } = clientOf(new TestCluster({ seed: 5, settings: { tables: STORED_TABLES } }));
  const [partitions, random] = [new LosingPartitions(new MemoryPartitions()), new SeededRandom(1)];
  const stores = {
    triptych: builtIn,
    cassandra: slowStore(new CassandraListStore({ partitions, clock, random }), clock, random),
  };
  const sideOf = (engine: typeof from) => ({ engine, store: stores[engine], ...MADE_BY[engine] });
  const sides = { old: sideOf(from), new: sideOf(from === 'triptych' ? 'cassandra' : 'triptych') };
  const plan = new BehaviorSubject<MigrationPlan>({ ...NOT_MIGRATING, writesBoth: true });
  const ports = { sides, plan, clock, isIn: (share: number) => share === 1 };
  const loseNextReply = (applied: boolean): void => {
    if (from === 'cassandra') partitions.lost.push(applied);
    else transport.lose = (pattern) => (pattern.startsWith('store.commit') ? applied : null);
  };
  const driverOf = (store: ListStore): ListStoreDriver =>
    Object.assign(new ListStoreDriver({ store, clock, loseNextReply, forgetSteps: () => {} }, []), {
      table: DECLARED_LIST_TABLES.map,
    });
  // The first requests activate the built-in engine's table and features.
  const activating = Object.assign(driverOf(builtIn), { row: 'other' });
  for (const operation of [updateOf({ a: 0 }), updateOf({ a: 0 }), upsertOf({ a: 0 }, {})]) {
    activating.endingOf(activating.write('rice', operation));
    activating.rest();
  }
  const store = new TwoStores(ports, new ShadowCalls(ports));
  const list = driverOf(store);
  return {
    store,
    sides,
    list,
    change: (to: Partial<MigrationPlan>) => plan.next({ ...plan.value, ...to }),
    /** Sends a write whose reply from the old store is lost. */
    lose(...write: Parameters<ListStoreDriver['lose']>) {
      const pending = list.lose(...write);
      transport.lose = () => null;
      list.rest();
      return pending;
    },
    /** Returns the list in each store, without its positions. */
    contents: () =>
      [sides.old, sides.new].map((side) =>
        Object.assign(driverOf(side.store), { table: list.table, options: list.options })
          .itemsInFull()
          .map(({ item, value, writtenAtMs }) => ({ item, value: Buffer.from(value).toString(), writtenAtMs })),
      ),
  };
}
