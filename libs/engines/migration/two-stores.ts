/**
 * A gateway's ListStore during a migration. One store serves devices, and the other receives the writes that the plan specifies.
 * Session state and list positions from the other store are dropped or translated. This is safe because both stores have every
 * acknowledged write before a cutover, so a QUORUM read sees them all.
 */
import {
  type AddAllRequest,
  type CallContext,
  type CountRequest,
  type GetRequest,
  type ListRequest,
  type RowKey,
  TriptychError,
  type WatchRequest,
} from '@app/contracts';
import {
  type AddAllReply,
  type ClearReply,
  type LimitedClearRequest,
  type GetReply,
  type ItemCount,
  type ListReply,
  type ListStore,
  type ListStoreRequest,
  type OwnerIndex,
  type Retention,
  type RowEvent,
  type WriteAllReply,
  type WriteAllRequest,
  type WriteReply,
  type WriteRequest,
  wrapOwnerIndex,
} from '@app/list-store';
import type { Clock } from '@app/time';
import {
  concatMap,
  defer,
  distinctUntilChanged,
  EMPTY,
  filter,
  finalize,
  map,
  merge,
  Observable,
  of,
  startWith,
  switchMap,
  take,
  tap,
} from 'rxjs';
import { CallsByPlan } from './calls-by-plan.js';
import { withLastWrites } from './last-writes.js';
import { listAcrossCutover } from './list-across-cutover.js';
import { type MigrationPlan, type MigrationPorts, type MigrationSide, otherSide } from './migration-plan.js';
import { withoutForeignSession } from './foreign-data.js';
import type { ShadowCalls } from './shadow-calls.js';
import { clearInOne, dualClear, dualWriteAll, writeAllInOne } from './dual-batch.js';
import { dualEvict, evictInOne } from './dual-eviction.js';
import { dualWrite } from './dual-write.js';
import { writeOne } from './write-one.js';

export interface TwoStoresPorts extends MigrationPorts {
  readonly clock: Clock;
  /** Called before each write. It may change the plan to hold the write. */
  readonly beforeWrite?: () => void;
}

export class TwoStores implements ListStore {
  readonly #writes: CallsByPlan;

  constructor(
    private readonly ports: TwoStoresPorts,
    private readonly shadow: Pick<ShadowCalls, 'write' | 'writeAll' | 'clear' | 'addAll' | 'read' | 'areWritesSettled'>,
  ) {
    this.#writes = new CallsByPlan(ports.plan);
  }

  /**
   * A view of this store whose writes are never held. Plan changes need it, because it takes a plan change to release held
   * writes.
   */
  readonly unheld: Pick<ListStore, 'list' | 'write'> = {
    list: (request, context) => this.list(request, context),
    write: (request, context) => defer(() => this.#writeUnder(this.ports.plan.value, request, context)),
  };

  readonly retention: Retention = {
    clocks: (context) => this.#serving.store.retention!.clocks(context),
    evict: (request, context) =>
      this.#underPlan(context, ({ serving, writesBoth }) => {
        const sides = this.#sidesFor(true);
        // Without dual writes, the next copy round removes the items from the other store.
        return writesBoth
          ? dualEvict(sides[serving], sides[otherSide(serving)], request, context)
          : evictInOne(sides[serving], request, context);
      }),
  };

  /** After a cutover, the other engine rejects the cursors of earlier pages. */
  readonly ownerIndex: OwnerIndex = wrapOwnerIndex((call) => defer(() => call(this.#serving.store.ownerIndex!)));

  /** Switches stores at a cutover, which is itself a reason to read again. */
  readonly hints = (rows: readonly RowKey[]): Observable<boolean> =>
    this.ports.plan.pipe(
      map(({ serving }) => this.ports.sides[serving]),
      distinctUntilChanged(),
      switchMap(({ store }) => (store.hints?.(rows) ?? EMPTY).pipe(startWith(false))),
    );

  /** True if no write is in flight under an earlier plan. */
  get isSettled(): boolean {
    return this.#writes.areSettled && this.shadow.areWritesSettled;
  }

  write(request: WriteRequest, context: CallContext): Observable<WriteReply> {
    return this.#underPlan(context, (plan) => this.#writeUnder(plan, request, context));
  }

  writeAll(request: WriteAllRequest, context: CallContext): Observable<WriteAllReply> {
    return this.#underPlan(context, ({ serving, writesBoth }) => {
      const sides = this.#sidesFor(request.refreshAtMs !== undefined);
      if (writesBoth) return dualWriteAll(sides[serving], sides[otherSide(serving)], request, context);
      return writeAllInOne(sides[serving], request, context).pipe(tap(({ results }) => this.shadow.writeAll(request, results)));
    });
  }

  /** A limited clear at ALL, as in the sweep of an erasure, covers the other store in every phase. */
  clear(request: LimitedClearRequest, context: CallContext): Observable<ClearReply> {
    return this.#underPlan(context, ({ serving, writesBoth }) => {
      const { sides } = this.ports;
      if (writesBoth || (request.within !== undefined && request.level === 'ALL'))
        return dualClear(sides[serving], sides[otherSide(serving)], request, context);
      return clearInOne(sides[serving], request, context).pipe(tap(() => this.shadow.clear(request)));
    });
  }

  addAll(request: AddAllRequest, context: CallContext): Observable<AddAllReply> {
    return this.#underPlan(context, ({ serving, writesBoth }) => {
      const { sides } = this.ports;
      // Only the serving store decides whether the items are new, and whether they fit.
      const { onlyIfNew: _, ...copy } = { ...request, isCopy: true as const };
      return sides[serving].store.addAll(request, context).pipe(
        concatMap((reply) => {
          if (reply.isSkipped === true) return of(reply);
          if (writesBoth) return sides[otherSide(serving)].store.addAll(copy, context).pipe(map(() => reply));
          this.shadow.addAll(copy);
          return of(reply);
        }),
      );
    });
  }

  list(request: ListRequest & ListStoreRequest, context: CallContext): Observable<ListReply> {
    return defer(() => {
      const side = this.#serving;
      const { since, ...local } = withoutForeignSession(side, request);
      const asked = since !== undefined && side.made(since) ? { ...local, since } : local;
      const { serving, writesBoth } = this.ports.plan.value;
      const other = writesBoth ? this.ports.sides[otherSide(serving)].store : null;
      return listAcrossCutover(side, other, asked, context).pipe(tap((reply) => this.shadow.read(request, reply)));
    });
  }

  get(request: GetRequest & ListStoreRequest, context: CallContext): Observable<GetReply> {
    return defer(() => this.#serving.store.get(withoutForeignSession(this.#serving, request), context));
  }

  count(request: CountRequest, context: CallContext): Observable<ItemCount> {
    return defer(() => this.#serving.store.count(request, context));
  }

  /** Switches stores at a cutover, after which the watcher receives the whole row once. */
  watch(request: WatchRequest, context: CallContext): Observable<RowEvent> {
    const { plan, sides } = this.ports;
    return plan.pipe(
      map(({ serving }) => sides[serving]),
      distinctUntilChanged(),
      switchMap((side, attempt) => {
        const { table, row, seen, atLeast } = request;
        const own = (bytes: Uint8Array | undefined): boolean => attempt === 0 && bytes !== undefined && side.made(bytes);
        return side.store.watch(
          { table, row, ...(own(seen) && { seen: seen! }), ...(own(atLeast) && { atLeast: atLeast! }) },
          context,
        );
      }),
    );
  }

  get #serving(): MigrationSide {
    const { sides, plan } = this.ports;
    return sides[plan.value.serving];
  }

  #sidesFor(hasLimits: boolean): MigrationPorts['sides'] {
    const { sides } = this.ports;
    const dated = (side: MigrationSide): MigrationSide => ({ ...side, store: withLastWrites(side.store) });
    return hasLimits ? { old: dated(sides.old), new: dated(sides.new) } : sides;
  }

  #writeUnder(plan: MigrationPlan, request: WriteRequest, context: CallContext): Observable<WriteReply> {
    const sides = this.#sidesFor(request.refreshAtMs !== undefined);
    if (plan.writesBoth) return dualWrite(sides, plan, request, context);
    const side = sides[plan.serving];
    return writeOne(side, request, context).pipe(tap((reply) => this.shadow.write(request, reply.item)));
  }

  /**
   * Starts a write as soon as writes are not held. The write keeps the plan under which it started, even if the plan changes
   * before the write ends.
   */
  #underPlan<T>(context: CallContext, write: (plan: MigrationPlan) => Observable<T>): Observable<T> {
    return defer(() => {
      this.ports.beforeWrite?.();
      return this.ports.plan.value.holdsWrites ? this.#released(context) : of(this.ports.plan.value);
    }).pipe(concatMap((plan) => write(plan).pipe(finalize(this.#writes.begin(plan)))));
  }

  /** Emits the first plan that does not hold writes, or fails at the deadline. */
  #released({ deadlineMs }: CallContext): Observable<MigrationPlan> {
    const { plan, clock } = this.ports;
    const late$ = new Observable<never>((subscriber) =>
      clock.after(Math.max(0, deadlineMs - clock.monotonicMs()), () =>
        subscriber.error(new TriptychError('STORE_QUORUM_UNAVAILABLE', 'writes are held for a cutover', { needed: 1, alive: 0 })),
      ),
    );
    return merge(plan.pipe(filter(({ holdsWrites }) => !holdsWrites)), late$).pipe(take(1));
  }
}
