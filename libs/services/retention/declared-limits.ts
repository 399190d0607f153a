/**
 * One process's side of the record (F41): it records the limits that the process declares, and keeps a copy of each list's limits.
 * Store nodes of 0.4.0 deny applications the record. The notice in the list's declaration then stands in for it.
 */
import {
  catchError,
  concatMap,
  defer,
  finalize,
  forkJoin,
  map,
  type Observable,
  of,
  race,
  ReplaySubject,
  share,
  shareReplay,
  tap,
} from 'rxjs';
import { HEAL_EVERY_MS, hintsOf, pause, readOnHints } from '@app/circuit';
import {
  type CallContext,
  type Item,
  LIMIT_RENEW_MS,
  LIMITS_IDLE_REFRESH_MS,
  LIST_DECLARATIONS,
  LIST_LIMITS,
  LIST_REGISTRY,
  type RowKey,
  serviceContext,
  SHARED_LIST_REGISTRY,
  TriptychError,
} from '@app/contracts';
import { readRow } from '@app/list-store';
import type { Clock } from '@app/time';
import { type Notice, noticedLimits, noticeOf } from './limit-notices.js';
import {
  distinct,
  isRenewedIn,
  type LimitsByList,
  listIdOf,
  missingIn,
  recordedIn,
  recordLimits,
  type RecordStore,
} from './limit-record.js';
import type { KnownLimits, LimitSource } from './limit-source.js';
import { covers, isLimited, isOverruled, type ListLimits, sameLimits, widest } from './limits.js';
import { isBelowQuorum, recordIsCurrent } from './trim.js';

export interface Declaration {
  /** Any row of the list. */
  readonly key: RowKey;
  readonly name: string;
  readonly limits: ListLimits;
  /** Publishes the declaration with a notice. Absent if the process only reads the list, and so records nothing. */
  readonly publish?: (notice: Notice, context: () => CallContext) => Observable<unknown>;
}

/** One read of the record. */
interface RecordCopy {
  /** Null if the store denies the read. */
  readonly lists: LimitsByList | null;
  readonly items: readonly Item[];
  readonly isOnQuorum: boolean;
  readonly isCurrent: () => boolean;
}

const POLL_MS = 10_000;
const RETRY_MS = 500;
const TIMEOUT_MS = 2_000;
const NEVER_DELETE = (): boolean => false;

const unconfirmed = (): TriptychError =>
  new TriptychError('STORE_QUORUM_UNAVAILABLE', 'no quorum has confirmed the limits of this list');
const isDenied = (error: unknown): boolean => error instanceof TriptychError && error.reasonCode === 'role-not-allowed';
const unlessDenied = <T>(call$: Observable<T>): Observable<T | null> =>
  call$.pipe(
    catchError((error: unknown) => {
      if (isDenied(error)) return of(null);
      throw error;
    }),
  );

/** The lists of one process. They share their reads of the record. */
export class DeclaredLimits {
  readonly #lists: DeclaredList[] = [];
  #latest: { readonly copy: RecordCopy; readonly atMs: number } | null = null;
  #reading$ = this.#sharedRead();
  readonly hints$: Observable<boolean> = defer(() => hintsOf(this.store, [LIST_LIMITS])).pipe(
    tap(() => this.forget()),
    shareReplay({ bufferSize: 1, refCount: true }),
  );

  constructor(
    readonly store: RecordStore,
    readonly clock: Clock,
  ) {}

  declare(declaration: Declaration): DeclaredList {
    const list = new DeclaredList(this, declaration);
    this.#lists.push(list);
    return list;
  }

  /** Returns what this process declares for the lists that it may write. */
  declared(): (ListLimits & { readonly list: string })[] {
    return this.#lists.flatMap(({ isReadOnly, declaration: { key, limits } }) =>
      isReadOnly ? [] : { list: listIdOf(key)!, ...limits },
    );
  }

  /** Returns the declarations that wait for `tightenLimits`, because the record keeps more than they do. */
  waiting(): Declaration[] {
    return this.#lists.filter((list) => list.isWaiting).map((list) => list.declaration);
  }

  readonly context = (): CallContext => serviceContext('limits', this.clock.monotonicMs() + TIMEOUT_MS, 'read');

  /** Emits a copy that was read in the last few seconds, and since the last hint. */
  recent(): Observable<RecordCopy> {
    const latest = this.#latest;
    const isRecent = latest?.copy.isOnQuorum && latest.copy.isCurrent() && this.clock.monotonicMs() - latest.atMs < POLL_MS / 2;
    return isRecent ? of(latest.copy) : this.#reading$;
  }

  read(): Observable<RecordCopy> {
    const [isCurrent, atMs, reading$] = [recordIsCurrent(this.clock), this.clock.monotonicMs(), this.#reading$];
    return unlessDenied(readRow(this.store, { ...LIST_LIMITS, level: 'QUORUM', fallback: 'ONE' }, this.context)).pipe(
      map((row) => ({
        lists: row && recordedIn(row.items),
        items: row?.items ?? [],
        isOnQuorum: row === null || !row.replies.some(({ achieved }) => isBelowQuorum(achieved.level)),
        isCurrent,
      })),
      tap((copy) => {
        if (reading$ === this.#reading$) this.#latest = { copy, atMs };
      }),
    );
  }

  /** Call this when the record may have changed. A read that is in flight is then no longer shared. */
  forget(): void {
    [this.#latest, this.#reading$] = [null, this.#sharedRead()];
  }

  #sharedRead(): Observable<RecordCopy> {
    return defer(() => this.read()).pipe(share());
  }
}

export class DeclaredList implements LimitSource {
  /** Set once the store has denied this process a write. */
  isReadOnly: boolean;
  readonly #id: string;
  #known: KnownLimits | null = null;
  /** The list's part of the last record that could be read. */
  #recorded: readonly ListLimits[] = [];
  /** Whether the limits have been recorded at least once, or cannot be. */
  #isSettled: boolean;
  #hasFailed = false;
  #syncedAtMs = -Infinity;
  #renewedAtMs = -Infinity;
  #published: ListLimits | null = null;
  #syncing$: Observable<unknown> | null = null;

  constructor(
    private readonly process: DeclaredLimits,
    readonly declaration: Declaration,
  ) {
    this.#id = listIdOf(declaration.key)!;
    this.#isSettled = this.isReadOnly = declaration.publish === undefined;
  }

  get isWaiting(): boolean {
    return !this.isReadOnly && this.#known !== null && !this.#known.all.every((other) => covers(this.declaration.limits, other));
  }

  /** Keeps the copy and the record up to date, and emits after each success. The list may be registered from then on. */
  keep(onFailure: (error: unknown) => void): Observable<unknown> {
    const { clock, hints$ } = this.process;
    return readOnHints({ hints$, clock, pollMs: POLL_MS, idlePollMs: LIMITS_IDLE_REFRESH_MS, retryMs: RETRY_MS }, () =>
      this.#sync().pipe(tap({ error: onFailure })),
    );
  }

  current(isWrite: boolean, context: CallContext): KnownLimits | Observable<KnownLimits> {
    const [known, { clock }, { limits }] = [this.#known, this.process, this.declaration];
    // The first write would register the list, and a registered list without a record has no limit.
    if (isWrite && !this.#isSettled && isLimited(limits)) return this.#sync().pipe(map(() => this.#known!));
    const ageMs = clock.monotonicMs() - this.#syncedAtMs;
    if (known !== null && ageMs < HEAL_EVERY_MS + POLL_MS) return known;
    const synced$ = this.#sync().pipe(catchError(() => of(null)));
    if (known !== null && (this.#hasFailed || known.mayDelete() || !known.all.every(isLimited))) return known;
    const own = { all: [limits], mayDelete: NEVER_DELETE, isGuess: true } as const;
    if (this.#hasFailed && !isLimited(limits)) return own;
    return race(synced$, pause(clock, Math.min(TIMEOUT_MS, (context.deadlineMs - clock.monotonicMs()) / 2))).pipe(
      map(() => this.#known ?? own),
    );
  }

  /** Starts at once and outlives its caller. */
  #sync(): Observable<unknown> {
    if (this.#syncing$ !== null) return this.#syncing$;
    const synced$ = new ReplaySubject<unknown>();
    this.#syncing$ = synced$;
    this.process
      .recent()
      .pipe(
        concatMap((copy) => this.#apply(copy)),
        tap({ next: () => (this.#hasFailed = false), error: () => (this.#hasFailed = true) }),
        finalize(() => ([this.#syncing$, this.#syncedAtMs] = [null, this.process.clock.monotonicMs()])),
      )
      .subscribe(synced$);
    return synced$;
  }

  #apply(copy: RecordCopy): Observable<unknown> {
    const recorded = copy.lists?.get(this.#id) ?? [];
    if (recorded.length > 0) this.#recorded = recorded;
    if (recorded.length > 0 && (copy.isOnQuorum || this.#known === null)) this.#adopt(recorded, copy);
    if (!copy.isOnQuorum) throw unconfirmed();
    const { limits } = this.declaration;
    const isRenewed = this.process.clock.monotonicMs() - this.#renewedAtMs < LIMIT_RENEW_MS;
    // A notice must be read again to delete by it.
    if (recorded.length === 0) return copy.lists === null && isRenewed && !isLimited(limits) ? of(null) : this.#renew();
    const isPublished = missingIn(recorded, [limits]).length === 0 && sameLimits(this.#published ?? {}, widest(recorded));
    return this.isReadOnly || (isRenewed && isPublished) ? of(null) : this.#renew();
  }

  #adopt(all: readonly ListLimits[], { isOnQuorum, isCurrent }: RecordCopy): void {
    const own = this.isReadOnly && all.length > 0 ? [] : [this.declaration.limits];
    this.#known = { all: distinct([...all, ...own]), mayDelete: isOnQuorum && !this.isReadOnly ? isCurrent : NEVER_DELETE };
  }

  /** The registry is read before the record: a list that is registered by then has recorded its limits, if it has any. */
  #renew(): Observable<unknown> {
    const { process, declaration } = this;
    const [table, name, owner] = this.#id.split('.');
    const lookUp = (row: RowKey, item: string): Observable<Item[]> =>
      unlessDenied(process.store.get({ ...row, items: [item], level: 'QUORUM' }, process.context())).pipe(
        map((reply) => reply?.items.filter((one) => one !== null) ?? []),
      );
    const isCurrent = recordIsCurrent(process.clock);
    // The list's table rejects reads while a restore is pending, which may still register the list.
    const restored$ = this.#isSettled ? of([]) : lookUp(declaration.key, 'any');
    return restored$.pipe(
      concatMap(() =>
        forkJoin([
          lookUp(owner === 'group' ? SHARED_LIST_REGISTRY : LIST_REGISTRY, `${table}.${name}`),
          lookUp(LIST_DECLARATIONS, `${this.#id}.${declaration.name}`),
        ]),
      ),
      concatMap(([registered, declarations]) =>
        process.read().pipe(
          concatMap((copy) => {
            if (!copy.isOnQuorum) throw unconfirmed();
            // A node of 0.4.0 can still deny the read after another has allowed it.
            const recorded = copy.lists === null ? this.#recorded : (copy.lists.get(this.#id) ?? []);
            const isNew = recorded.length + registered.length + declarations.length === 0;
            const noticed = isNew ? [] : noticedLimits(declarations, copy.lists === null ? [] : recorded, process.clock.wallMs());
            return this.#record(copy, recorded, [...recorded, ...noticed]).pipe(
              tap(() => this.#adopt([...recorded, ...noticed], { ...copy, isCurrent })),
            );
          }),
        ),
      ),
    );
  }

  #record(copy: RecordCopy, recorded: readonly ListLimits[], earlier: readonly ListLimits[]): Observable<unknown> {
    const { store, clock, context } = this.process;
    const { limits, publish } = this.declaration;
    if (this.isReadOnly) return of(null);
    const all = [...earlier, limits];
    const isDue = isOverruled(limits, all) && !isRenewedIn(copy.items, this.#id, limits, clock.wallMs());
    const written = copy.lists === null ? [] : distinct([...missingIn(recorded, all), ...(isDue ? [limits] : [])]);
    const recorded$ = unlessDenied(recordLimits(store, this.#id, written, context)).pipe(
      tap(() => written.length > 0 && this.process.forget()),
      // Even an unchanged notice is written: 0.4.0 applies the latest one under any name, and this process can read only its own.
      // Without `isInForce`, others add the notice to the record.
      concatMap((reply) =>
        publish!({ ...noticeOf(all, clock.wallMs()), isInForce: copy.lists !== null && reply !== null }, context),
      ),
    );
    return unlessDenied(recorded$).pipe(
      tap((reply) => {
        [this.#isSettled, this.isReadOnly] = [true, reply === null];
        [this.#renewedAtMs, this.#published] = [clock.monotonicMs(), widest(all)];
      }),
    );
  }
}
