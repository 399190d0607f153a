/**
 * Activates the tables of declared lists at startup, by reading an unused row until the read succeeds. The built-in engine
 * activates these tables on first use, which requires every store node to be up. A zone might be down when the first user request
 * arrives. During a migration, both stores need the tables, because dual writes and the cutover use both.
 *
 * It then registers the lists for export and erasure. A list's first write would do that too, but would then need a quorum of the
 * shared table, whatever its own consistency level. It also publishes the declarations, for commands such as `import`.
 */
import { Inject, Injectable, type OnApplicationBootstrap, type OnModuleDestroy } from '@nestjs/common';
import { concatMap, defer, EMPTY, map, mergeMap, retry, Subscription } from 'rxjs';
import { pause } from '@app/circuit';
import { DECLARED_LIST_TABLES, serviceContext, type TriptychError } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { leaseLimits, publishList, registryOf } from '@app/privacy';
import { limitsIn } from '@app/retention';
import { describeList, type ListDeclaration, listRow } from '@app/services';
import type { Clock } from '@app/time';
import { StoreConnection } from '../store/store-connection.js';
import { CLOCK, LOG, type Log } from '../tokens.js';

const UNUSED_ROW = { table: DECLARED_LIST_TABLES.set, row: 'activation' };
const TIMEOUT_MS = 2_000;
const RETRY_MS = 500;
const WARN_AFTER_FAILURES = 20;
const REMEDIES = {
  triptych: 'make sure that every store node is running and upgraded',
  cassandra: 'if the keyspace lacks their tables, start one gateway with TRIPTYCH_CASSANDRA_SCHEMA=create',
};

@Injectable()
export class TableActivation implements OnApplicationBootstrap, OnModuleDestroy {
  readonly #reading = new Subscription();
  readonly #lists: ListDeclaration[] = [];

  constructor(
    @Inject(StoreConnection) private readonly connection: StoreConnection,
    @Inject(CLOCK) private readonly clock: Clock,
    @Inject(LOG) private readonly log: Log,
  ) {}

  /** Call this before the application starts. */
  include(lists: readonly ListDeclaration[]): void {
    this.#lists.push(...lists);
  }

  onApplicationBootstrap(): void {
    const { store, migration } = this.connection;
    if (migration === undefined) return this.#activate(store, 'declared lists are not available yet; will retry');
    for (const [name, side] of Object.entries(migration.sides)) {
      const problem = `declared lists are not available yet in the ${name} store (${side.engine})`;
      this.#activate(side.store, `${problem}: ${REMEDIES[side.engine]}`);
    }
  }

  onModuleDestroy(): void {
    this.#reading.unsubscribe();
  }

  #activate(store: ListStore, warning: string): void {
    const { clock, log } = this;
    const delay = (err: unknown, failures: number) => {
      if (failures === WARN_AFTER_FAILURES) log.warn({ err }, warning);
      return pause(clock, RETRY_MS);
    };
    const unlessDenied = ({ code, message }: TriptychError) => {
      if (code !== 'ACCESS_DENIED') return pause(clock, RETRY_MS);
      log.warn({ reason: message }, 'cannot use a declared list: create a credential that names it');
      return EMPTY;
    };
    const unlessReadOnly = ({ code }: TriptychError) => (code === 'ACCESS_DENIED' ? EMPTY : pause(clock, RETRY_MS));
    const context = () => serviceContext('lists', clock.monotonicMs() + TIMEOUT_MS);
    const registry = registryOf(this.connection.store);
    const publish = (list: ListDeclaration) => {
      const [described, limits] = [describeList(list), limitsIn(list.list)];
      // No other process shares the store of a test.
      return limits === null && this.connection.servingEngine === undefined
        ? publishList(this.connection.store, described, context)
        : leaseLimits(this.connection.store, described, limits, clock, context);
    };
    const activated$ = defer(() => store.list({ ...UNUSED_ROW, limit: 1, level: 'ONE' }, context())).pipe(
      retry({ delay }),
      concatMap(() => this.#lists),
      concatMap((list) =>
        registry.register(listRow(list, UNUSED_ROW.row), context).pipe(
          retry({ delay: unlessDenied }),
          map(() => list),
        ),
      ),
      mergeMap((list) => publish(list).pipe(retry({ delay: unlessReadOnly }))),
    );
    this.#reading.add(activated$.subscribe());
  }
}
