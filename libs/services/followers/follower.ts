/** Runs one process's share of a follower. Separate loops renew its lease, read the feed, start resyncs, and learn the time. */
import {
  catchError,
  concat,
  concatMap,
  defer,
  EMPTY,
  filter,
  finalize,
  forkJoin,
  from,
  ignoreElements,
  map,
  merge,
  mergeAll,
  mergeMap,
  type Observable,
  of,
  repeat,
  ReplaySubject,
  Subject,
  Subscription,
  take,
  takeUntil,
  tap,
} from 'rxjs';
import { pause } from '@app/circuit';
import {
  type CallContext,
  type FollowedList,
  followedName,
  FOLLOWER_DRAIN_MS,
  FOLLOWER_NEWCOMER_MS,
  FOLLOWER_PRINCIPAL,
  LEASE_CALL_TIMEOUT_MS,
  LEASE_RENEW_MS,
  LEASE_UNSETTLED_RENEW_MS,
  progressRow,
  serviceContext,
} from '@app/contracts';
import { type ChangeFeed, type FeedPage, type FeedRequest, type ListStore, progressPrefix, readList } from '@app/list-store';
import { AgreedTime } from '@app/retention';
import { type Batch, Deliveries, type DeliveryPorts } from './deliveries.js';
import { HeldPart } from './held-part.js';
import { KnownOwners } from './known-owners.js';
import { Lease } from './lease.js';
import { deliverScanned, type PassPorts, recall, resync } from './passes.js';

/** The store that serves the list, and that keeps the follower's progress. */
export interface FollowerSource {
  readonly store: Pick<ListStore, 'list' | 'write' | 'retention'>;
  readonly feed: ChangeFeed;
}

export interface FollowerPorts<State> extends DeliveryPorts<State> {
  readonly name: string;
  readonly application: string | null;
  readonly list: FollowedList;
  /** Identifies how `read` decodes values. A part with an unreadable value is delivered again when this changes. */
  readonly schema?: string;
  /** Returns another store after a cutover. */
  readonly source: () => FollowerSource;
  /** During a migration, returns the store that is not serving. */
  readonly standby?: (() => FollowerSource | undefined) | undefined;
  /** Emits the owners that the handler has data for, and that the store may never have had (F47) or has no items for (F49). */
  readonly knownOwners: () => Observable<readonly string[]>;
}

/** The time under one lease. */
interface Term extends FollowerSource {
  readonly storeId: string;
  readonly lease: Lease;
  parts: HeldPart[];
}

const POLL_MS = 200;
const CATCH_UP_POLL_MS = 20;
/** A list that has not changed for this long is no longer polled. Until then, polls are cheaper than a waiting call for each change. */
const QUIET_AFTER_MS = 1_000;
/** Reads of a quiet list make up for a lost hint, and advance the date of the saved progress. */
const QUIET_POLL_MS = 10_000;
const RESYNC_CHECK_MS = 2_000;
const TIME_CHECK_MS = 10_000;
const STANDBY_CHECK_MS = 10_000;

const isQuiet = ({ changed, scanned, more, currentAtMs }: FeedPage<unknown>): boolean =>
  changed.length + scanned.length === 0 && !more && currentAtMs !== undefined;

export class Follower<State> {
  readonly #deliveries: Deliveries<State>;
  readonly #passes: PassPorts;
  readonly #loops = new Subscription();
  readonly #stopping$ = new ReplaySubject<null>();
  /** Completes after the renewal that is in progress at the stop, whose writes could otherwise overtake the last ones. */
  readonly #renewals$ = new ReplaySubject<never>();
  /** Emits after each attempt to renew the lease, which may have changed the parts. */
  readonly #renewed$ = new Subject<void>();
  #term: Term | null = null;
  /** When a poll last found that the follower had work. */
  #busyAtMs = 0;
  /** The parts of the last poll, if the feed was current and had nothing to report. */
  #quietParts: readonly HeldPart[] | null = null;
  #isCatchingUp = false;
  #isStopping = false;
  #startedAtMs = 0;
  /** The agreed time minus the monotonic time. */
  #timeOffsetMs: number | undefined;

  constructor(private readonly ports: FollowerPorts<State>) {
    this.#deliveries = new Deliveries(ports);
    this.#passes = { ...ports, deliveries: this.#deliveries, known: new KnownOwners(ports), agreedMs: this.#agreedMs };
  }

  start(): void {
    const { clock, source } = this.ports;
    const time = new AgreedTime({ clocks: (context) => source().store.retention?.clocks(context) ?? [] }, clock);
    this.#startedAtMs = clock.monotonicMs();
    const renewals$ = this.#repeated(
      () => this.#renew().pipe(finalize(() => this.#renewed$.next())),
      () => (this.#term?.lease.isSettled ? LEASE_RENEW_MS : LEASE_UNSETTLED_RENEW_MS),
    );
    const others$ = merge(
      this.#attempt(() => this.#poll()).pipe(repeat({ delay: () => this.#untilNextPoll() })),
      this.#repeated(
        () => this.#resync(),
        () => RESYNC_CHECK_MS,
      ),
      this.#repeated(
        () => this.#learnTime(time),
        () => (this.#timeOffsetMs === undefined ? LEASE_RENEW_MS : TIME_CHECK_MS),
      ),
      this.ports.standby === undefined
        ? EMPTY
        : this.#repeated(
            () => this.#leaveStandby(),
            () => STANDBY_CHECK_MS,
          ),
    );
    this.#loops.add(renewals$.subscribe(this.#renewals$));
    this.#loops.add(others$.pipe(takeUntil(this.#stopping$)).subscribe());
  }

  /**
   * Starts no further delivery, and hands each part over as soon as its calls have ended. Keeps the lease meanwhile, for at most
   * 20 seconds. Unsubscribing stops at once.
   */
  stop(): Observable<never> {
    const { clock } = this.ports;
    const deliveries = this.#deliveries;
    const step$ = concat(
      this.#attempt(() => this.#renew()),
      pause(clock, LEASE_UNSETTLED_RENEW_MS).pipe(ignoreElements()),
    );
    const drained$ = defer(() => (deliveries.running === 0 ? of('drained') : step$)).pipe(repeat(), take(1));
    return defer(() => {
      if (this.#term === null) return EMPTY;
      this.#isStopping = true;
      for (const part of this.#term.parts) part.drain();
      this.#stopping$.next(null);
      return concat(
        concat(this.#renewals$, drained$).pipe(takeUntil(pause(clock, FOLLOWER_DRAIN_MS)), ignoreElements()),
        defer(() => this.#save(this.#term!)),
        defer(() => this.#term!.lease.release()),
      );
    }).pipe(
      finalize(() => {
        this.#loops.unsubscribe();
        deliveries.stop();
      }),
    );
  }

  readonly #context = (): CallContext =>
    serviceContext(FOLLOWER_PRINCIPAL, this.ports.clock.monotonicMs() + LEASE_CALL_TIMEOUT_MS);

  readonly #agreedMs = (): number | undefined =>
    this.#timeOffsetMs === undefined ? undefined : Math.round(this.ports.clock.monotonicMs() + this.#timeOffsetMs);

  #attempt(step: () => Observable<unknown>): Observable<never> {
    const { clock, onFailure } = this.ports;
    return defer(step).pipe(
      catchError((error: unknown) => {
        onFailure(error);
        return pause(clock, POLL_MS);
      }),
      ignoreElements(),
    );
  }

  /** Completes after the step that is in progress at the stop. */
  #repeated(step: () => Observable<unknown>, delayMs: () => number): Observable<never> {
    return this.#attempt(step).pipe(repeat({ delay: () => pause(this.ports.clock, delayMs()).pipe(takeUntil(this.#stopping$)) }));
  }

  /** Only schedules need the time, so they just wait while it is unknown. */
  #learnTime(time: AgreedTime): Observable<unknown> {
    return time.read().pipe(
      tap(({ earliestMs, latestMs, isConfirmed }) => {
        if (isConfirmed && earliestMs === latestMs) this.#timeOffsetMs = earliestMs - this.ports.clock.monotonicMs();
      }),
      catchError(() => EMPTY),
    );
  }

  /**
   * Removes the progress from the store that is not serving, where its lag would grow forever. The claims stay, because this process
   * may have missed a cutover. Their holders then save their progress again. That store may be down, which is no failure.
   */
  #leaveStandby(): Observable<unknown> {
    const { name, application, list, standby } = this.ports;
    const { store, feed } = standby?.() ?? {};
    const storeId = feed?.storeId();
    if (!store || !storeId || this.#term?.store === store || this.#openParts.length === 0) return EMPTY;
    const row = progressRow(followedName(list), application);
    return readList(store, row, this.#context).pipe(
      mergeAll(),
      filter(({ item }) => item.startsWith(`${progressPrefix(name, list, storeId)}part.`)),
      mergeMap(({ item }) => store.write({ ...row, item, operation: { kind: 'remove' }, level: 'QUORUM' }, this.#context())),
      catchError(() => EMPTY),
    );
  }

  #renew(): Observable<unknown> {
    const source = this.ports.source();
    const storeId = source.feed.storeId();
    if (storeId === null) return EMPTY;
    if (this.#term?.store !== source.store || this.#term.storeId !== storeId) this.#term?.lease.end();
    const term = this.#term?.lease.isValid ? this.#term : (this.#term = this.#newTerm(source, storeId));
    const drained = term.parts.filter(({ isDrained }) => isDrained);
    const renewal$ = defer(() => {
      for (const held of drained) {
        held.isGivenUp = true;
        term.lease.giveUp(held.part);
      }
      term.parts = term.parts.filter(({ isGivenUp }) => !isGivenUp);
      return term.lease.renew();
    });
    return concat(this.#save(term), renewal$.pipe(mergeMap(() => this.#takeParts(term))));
  }

  #newTerm(source: FollowerSource, storeId: string): Term {
    const { name, application, list, clock, random, onFailure } = this.ports;
    const row = progressRow(followedName(list), application);
    const lease = new Lease({
      store: source.store,
      row,
      prefix: progressPrefix(name, list, storeId),
      clock,
      random,
      context: this.#context,
      onFailure,
      state: () => (this.#isStopping ? 'leaving' : this.#deliveries.isFailing ? 'failing' : 'healthy'),
      isNewcomer: () => clock.monotonicMs() - this.#startedAtMs < FOLLOWER_NEWCOMER_MS,
      agreedMs: this.#agreedMs,
    });
    return { ...source, storeId, lease, parts: [] };
  }

  #save({ lease, parts }: Term): Observable<never> {
    return lease.isValid ? merge(...parts.map((part) => part.save())) : EMPTY;
  }

  /** Saves the progress of the new parts, which opens them. */
  #takeParts(term: Term): Observable<never> {
    const { lease, parts, feed } = term;
    const { clock, schema = '' } = this.ports;
    const ports = { lease, clock, schema, agreedMs: this.#agreedMs, isResumable: feed.isResumable };
    for (const held of parts) held.isGivenUp = !lease.held.includes(held.part);
    term.parts = lease.held.map((part) => parts.find((held) => held.part === part) ?? new HeldPart(part, ports));
    for (const held of term.parts) if (!lease.wanted.includes(held.part)) held.drain();
    return merge(...term.parts.filter(({ isFlagged }) => !isFlagged).map((held) => held.save()));
  }

  #poll(): Observable<unknown> {
    const { clock } = this.ports;
    const held = this.#openParts;
    this.#isCatchingUp = false;
    this.#quietParts = null;
    for (const part of held)
      part.repeatIfDue(
        (owners, batch) => this.#deliverScanned(part, owners, batch),
        () => this.#recall(part),
      );
    if (held.length === 0 || !this.#deliveries.wantsChanges) return EMPTY;
    const nowMs = clock.monotonicMs();
    const parts = held.map(({ part, read, delivered: { currentAtMs } }) => ({
      part,
      position: read.position,
      lagMs: currentAtMs === undefined ? undefined : Math.round(nowMs - currentAtMs),
    }));
    const mayScan = this.#deliveries.wantsScans && this.#passes.known.wantsScans;
    return this.#read(this.#term!, parts, mayScan).pipe(
      tap((pages) => {
        for (const [at, page] of pages.entries()) {
          const part = held[at]!;
          if (page.startsOver && part.part === 0) this.#recall(part);
          const batch = part.advance(page);
          this.#deliveries.add(page.changed, batch, true);
          this.#deliverScanned(part, page, batch);
        }
        this.#isCatchingUp = mayScan && pages.some(({ more }) => more);
        if (pages.every(isQuiet)) this.#quietParts = held;
      }),
    );
  }

  get #openParts(): HeldPart[] {
    return this.#term?.parts.filter(({ isOpen }) => isOpen) ?? [];
  }

  /** Emits when it is time to read the feed again. */
  #untilNextPoll(): Observable<unknown> {
    const { name, list, clock } = this.ports;
    const [held, feed] = [this.#quietParts ?? [], this.#term?.feed];
    const mayWait = (): boolean => {
      const open = this.#openParts;
      return open.length === held.length && open.every((part, at) => part === held[at] && part.isCaughtUp);
    };
    const pause$ = pause(clock, this.#isCatchingUp ? CATCH_UP_POLL_MS : POLL_MS);
    if (!mayWait()) this.#busyAtMs = clock.monotonicMs();
    if (feed?.wait === undefined || clock.monotonicMs() - this.#busyAtMs < QUIET_AFTER_MS) return pause$;
    const parts = held.map(({ part, read }) => ({ part, position: read.position, lagMs: undefined }));
    const woken$ = merge(
      held.length === 0 ? EMPTY : feed.wait({ ...list, follower: name, parts }),
      this.#renewed$.pipe(filter(() => !mayWait())),
      pause(clock, QUIET_POLL_MS),
    );
    return forkJoin([pause$, woken$.pipe(take(1))]);
  }

  #recall(part: HeldPart): void {
    this.#loops.add(recall(part, this.ports.knownOwners, this.#passes).subscribe());
  }

  #deliverScanned(part: HeldPart, owners: Parameters<typeof deliverScanned>[0], batch: Batch): void {
    this.#loops.add(deliverScanned(owners, batch, part.knownSinceMs, this.#passes).subscribe());
  }

  #resync(): Observable<unknown> {
    const term = this.#term;
    if (term === null) return EMPTY;
    this.#passes.known.dropIfUnused();
    const { table, suffix } = this.ports.list;
    const partOf = (owner: string): number => term.feed.partOf?.({ table, row: owner + suffix }) ?? 0;
    const pagesOf =
      ({ part }: HeldPart) =>
      (position: unknown) =>
        this.#read(term, [{ part, position, lagMs: undefined }], true).pipe(mergeAll());
    return from(term.parts).pipe(
      concatMap((part) =>
        part.needsResync ? resync(part, pagesOf(part), (owner) => partOf(owner) === part.part, this.#passes) : EMPTY,
      ),
    );
  }

  /** Emits pages with owners in place of rows. */
  #read({ feed }: Term, parts: FeedRequest<unknown>['parts'], mayScan: boolean): Observable<FeedPage<unknown>[]> {
    const { name, list } = this.ports;
    const ownerOf = (row: string): string => row.slice(0, row.length - list.suffix.length);
    return feed
      .read({ ...list, follower: name, parts, mayScan }, this.#context())
      .pipe(
        map((pages) =>
          pages.map((page) => ({
            ...page,
            changed: page.changed.map(ownerOf),
            scanned: page.scanned.map(ownerOf),
            empty: page.empty.map(ownerOf),
          })),
        ),
      );
  }
}
