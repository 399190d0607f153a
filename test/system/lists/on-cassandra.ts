/** Moves the lists of a test host from memory to Cassandra. Tests still inject delays and lost replies through `fakes.store`. */
import { randomUUID } from 'node:crypto';
import type { TestingModuleBuilder } from '@nestjs/testing';
import { concatMap, defer, type Observable, of } from 'rxjs';
import type { FakeServices } from '@triptych-queue/triptych/nest/testing';
import { stampedSessionMemory } from '@app/cassandra-store';
import { CassandraListStore, LosingPartitions, MemoryDecreeLog, PrefixedPartitions } from '@app/cassandra-store/testing';
import { pause } from '@app/circuit';
import type { CallContext } from '@app/contracts';
import { LIST_STORE_METHODS } from '@app/list-store';
import { StoreConnection } from '@app/nest/store/store-connection';
import { type Clock, systemClock, systemRandom } from '@app/time';
import type { Partitions } from '../../../libs/engines/cassandra-store/partitions.js';
import { connectionTo } from '../../../apps/gateway/src/testing/create-test-gateway.js';

export function useCassandra(shared: Partitions, fakes: FakeServices<Clock>, builder: TestingModuleBuilder): void {
  const partitions = new LosingPartitions(new PrefixedPartitions(shared, randomUUID()));
  // Streams poll, and must do so while a test leaves its virtual time alone.
  const clock: Clock = {
    wallMs: () => fakes.clock.wallMs(),
    monotonicMs: () => fakes.clock.monotonicMs(),
    after: (delayMs, task) => systemClock.after(delayMs, task),
  };
  const store = new CassandraListStore({ partitions, clock, random: systemRandom, decrees: new MemoryDecreeLog() });
  const delay$: Observable<unknown> = defer(() =>
    fakes.store.delayMs === 0 ? of(null) : pause(fakes.clock, fakes.store.delayMs),
  );
  const methods = LIST_STORE_METHODS.map((name) => [
    name,
    (request: never, context: CallContext) => delay$.pipe(concatMap((): Observable<unknown> => store[name](request, context))),
  ]);
  const loseNextReply = (applied: boolean): void => void partitions.lost.push(applied);
  Object.assign(fakes.store, Object.fromEntries(methods), {
    retention: store.retention,
    ownerIndex: store.ownerIndex,
    hints: undefined,
    loseNextReply,
  });
  // The test kit overrides the connection just before it compiles the module.
  const compile = builder.compile.bind(builder);
  builder.compile = () => {
    builder
      .overrideProvider(StoreConnection)
      .useValue(Object.assign(connectionTo(fakes), { sessionMemory: stampedSessionMemory }));
    return compile();
  };
}
