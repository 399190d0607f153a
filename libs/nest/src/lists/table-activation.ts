/**
 * Activates the tables of declared lists at startup, by reading an unused row until the read succeeds. The built-in engine
 * activates these tables on first use, which requires every store node to be up. A zone might be down when the first user request
 * arrives. During a migration, both stores need the tables, because dual writes and the cutover use both.
 *
 * It then checks that no list replaces another (list-identity.ts), records the limits of the lists, publishes their declarations for
 * commands such as `import`, and registers them for export and erasure. A list's first write would register it too, but would then
 * need a quorum of the system table, whatever its own consistency level. Indexes are declared in both stores, so that they are
 * built before a cutover.
 */
import { Inject, Injectable, type OnApplicationBootstrap, type OnModuleDestroy } from '@nestjs/common';
import { concat, concatMap, defer, EMPTY, lastValueFrom, merge, mergeMap, type Observable, retry, Subscription } from 'rxjs';
import { pause } from '@app/circuit';
import { type CallContext, DECLARED_LIST_TABLES, serviceContext, type TriptychError } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import { publishList, registryOf } from '@app/privacy';
import { isLimited, noticeOf, listIdOf, recordLimits, widest } from '@app/retention';
import { describeList, type ListDeclaration, listRow } from '@app/services';
import type { Clock } from '@app/time';
import { StoreConnection } from '../store/store-connection.js';
import { CLOCK, LOG, type Log } from '../tokens.js';
import { declareIndex } from './declare-index.js';
import { identityOf } from './list-identity.js';
import { servedLimits } from './list-limits.js';

const UNUSED_ROW = { table: DECLARED_LIST_TABLES.set, row: 'activation' };
const TIMEOUT_MS = 2_000;
/** The built-in engine can take two seconds to say why it cannot declare an index. */
const INDEX_TIMEOUT_MS = 5_000;
const RETRY_MS = 500;
const CONFLICT_RETRY_MS = 2_000;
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

  /** @throws TriptychError if a list replaces another. A process that is not connected yet stays unready instead. */
  async onApplicationBootstrap(): Promise<void> {
    const { connection } = this;
    const { store, migration } = connection;
    const identities = this.#lists.map((list) => identityOf(connection, list));
    if (connection.obstacle() === null)
      await Promise.allSettled(identities.map((identity) => lastValueFrom(identity.confirm(() => this.#context()))));
    for (const { conflict } of identities) if (conflict !== null) throw conflict;
    // Readiness waits for these checks, so they must not wait for the activation.
    for (const list of this.#lists) this.#reading.add(this.#whenConfirmed(list, true).subscribe());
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
    const index = (list: ListDeclaration): Observable<unknown> =>
      list.list.indexed
        ? declareIndex(store.ownerIndex!, list, { clock, log, context: () => this.#context(INDEX_TIMEOUT_MS) })
        : EMPTY;
    const activated$ = defer(() => store.list({ ...UNUSED_ROW, limit: 1, level: 'ONE' }, this.#context())).pipe(
      retry({ delay }),
      concatMap(() => this.#lists),
      mergeMap((list) => this.#whenConfirmed(list).pipe(concatMap(() => merge(this.#publish(list), index(list))))),
    );
    this.#reading.add(activated$.subscribe());
  }

  /** Keeps checking, so that `lists drop` needs no restart. */
  #whenConfirmed(list: ListDeclaration, warns = false): Observable<unknown> {
    const identity = identityOf(this.connection, list);
    let hasWarned = false;
    const delay = (error: unknown): Observable<unknown> => {
      if (error !== identity.conflict) return pause(this.clock, RETRY_MS);
      if (warns && !hasWarned) this.log.warn({ list: list.name }, identity.conflict!.message);
      hasWarned = true;
      return pause(this.clock, CONFLICT_RETRY_MS);
    };
    return identity.confirm(() => this.#context()).pipe(retry({ delay }));
  }

  /** Runs until it is unsubscribed. */
  #publish(list: ListDeclaration): Observable<unknown> {
    const { connection, clock, log } = this;
    const { store } = connection;
    const [key, context] = [listRow(list, UNUSED_ROW.row), (): CallContext => this.#context()];
    const unlessDenied = ({ code, message }: TriptychError): Observable<unknown> => {
      if (code !== 'ACCESS_DENIED') return pause(clock, RETRY_MS);
      log.warn({ reason: message }, 'cannot use a declared list: create a credential that names it');
      return EMPTY;
    };
    const registered$ = registryOf(store).register(key, context);
    const limits = servedLimits(connection, clock, list);
    if (limits === null) {
      const own = isLimited(list.list) ? [widest([list.list])] : [];
      const published$ = publishList(store, describeList(list), context, noticeOf([list.list], clock.wallMs()));
      return concat(recordLimits(store, listIdOf(key)!, own, context), registered$, published$).pipe(
        retry({ delay: unlessDenied }),
      );
    }
    let hasWarned = false;
    const onFailure = (err: unknown): void => {
      if (hasWarned || (err as TriptychError).code !== 'ACCESS_DENIED') return;
      hasWarned = true;
      log.warn({ list: list.name, err }, 'cannot record the limits of a list; will retry');
    };
    // A reader writes no rows. If it registered a new list, the writer's limit would count as a change.
    const checked$ = defer(() => (limits.isReadOnly ? store.list({ ...key, limit: 1, level: 'ONE' }, context()) : registered$));
    return limits
      .keep(onFailure)
      .pipe(mergeMap((_, count) => (count === 0 ? checked$.pipe(retry({ delay: unlessDenied })) : EMPTY)));
  }

  #context(timeoutMs = TIMEOUT_MS): CallContext {
    return serviceContext('lists', this.clock.monotonicMs() + timeoutMs);
  }
}
