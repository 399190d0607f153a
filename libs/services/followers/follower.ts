/** Runs one process's share of a follower. Separate loops renew its lease, read the feed, and start resyncs. */
import { createHash } from 'node:crypto';
import {
  catchError,
  concat,
  concatMap,
  defer,
  EMPTY,
  finalize,
  from,
  ignoreElements,
  map,
  merge,
  mergeAll,
  type Observable,
  repeat,
  Subscription,
  takeWhile,
  tap,
} from 'rxjs';
import { pause } from '@app/circuit';
import { type CallContext, type FollowedList, followedName, type FollowerLag, progressRow, serviceContext } from '@app/contracts';
import type { ChangeFeed, FeedPage, FeedRequest, ListStore } from '@app/list-store';
import { Deliveries, type DeliveryPorts } from './deliveries.js';
import { HeldPart } from './held-part.js';
import { Lease } from './lease.js';
import { type PassPorts, recall, resync } from './passes.js';

/** The store that serves the list, and that keeps the follower's progress. */
export interface FollowerSource {
  readonly store: Pick<ListStore, 'list' | 'write'>;
  readonly feed: ChangeFeed;
}

export interface FollowerPorts<State> extends DeliveryPorts<State> {
  readonly name: string;
  readonly application: string | null;
  readonly list: FollowedList;
  /** Returns another store after a cutover. */
  readonly source: () => FollowerSource;
  /** Emits the owners that the handler has data for, and that the store may never have had (F47). */
  readonly knownOwners: () => Observable<readonly string[]>;
}

/** The time under one lease. */
interface Term extends FollowerSource {
  readonly storeId: string;
  readonly lease: Lease;
  parts: HeldPart[];
}

const RENEW_MS = 2_000;
const UNSETTLED_RENEW_MS = 250;
const POLL_MS = 200;
const CATCH_UP_POLL_MS = 20;
const CALL_TIMEOUT_MS = 3_000;
const DRAIN_MS = 5_000;
const RESYNC_CHECK_MS = 60_000;

export class Follower<State> {
  readonly #deliveries: Deliveries<State>;
  readonly #passes: PassPorts;
  readonly #loops = new Subscription();
  #term: Term | null = null;
  #isCatchingUp = false;

  constructor(private readonly ports: FollowerPorts<State>) {
    this.#deliveries = new Deliveries(ports);
    this.#passes = { ...ports, deliveries: this.#deliveries };
  }

  start(): void {
    this.#loop(
      () => this.#renew(),
      () => (this.#term?.lease.isSettled ? RENEW_MS : UNSETTLED_RENEW_MS),
    );
    this.#loop(
      () => this.#poll(),
      () => (this.#isCatchingUp ? CATCH_UP_POLL_MS : POLL_MS),
    );
    this.#loop(
      () => this.#resync(),
      () => RESYNC_CHECK_MS,
    );
  }

  /** Waits a few seconds for the deliveries in progress, and hands over to the other processes. Unsubscribing stops at once. */
  stop(): Observable<never> {
    const { clock } = this.ports;
    const deliveries = this.#deliveries;
    return defer(() => {
      const [term, untilMs] = [this.#term, clock.monotonicMs() + DRAIN_MS];
      this.#loops.unsubscribe();
      deliveries.drain();
      if (term === null) return EMPTY;
      const drained$ = pause(clock, CATCH_UP_POLL_MS).pipe(
        repeat(),
        takeWhile(() => deliveries.running > 0 && clock.monotonicMs() < untilMs),
        ignoreElements(),
      );
      return concat(
        deliveries.running > 0 ? drained$ : EMPTY,
        defer(() => this.#save(term)),
        defer(() => (deliveries.running > 0 ? EMPTY : term.lease.release())),
      );
    }).pipe(finalize(() => deliveries.stop()));
  }

  /** Returns the lag of this process's parts if the store is scanned, because no store node then reports it. */
  unreportedLag(): FollowerLag | null {
    const { name: follower, application, list, clock } = this.ports;
    if (this.#term === null || this.#term.feed.isResumable || this.#term.parts.length === 0) return null;
    const currentAtMs = Math.min(...this.#term.parts.map(({ delivered, takenAtMs }) => delivered.currentAtMs ?? takenAtMs));
    return { list: followedName(list), follower, application, lagMs: Math.round(clock.monotonicMs() - currentAtMs) };
  }

  readonly #context = (): CallContext => serviceContext('followers', this.ports.clock.monotonicMs() + CALL_TIMEOUT_MS);

  #loop(step: () => Observable<unknown>, delayMs: () => number): void {
    const { clock, onFailure } = this.ports;
    const step$ = defer(step).pipe(
      catchError((error: unknown) => {
        onFailure(error);
        return pause(clock, POLL_MS);
      }),
    );
    this.#loops.add(step$.pipe(repeat({ delay: () => pause(clock, delayMs()) })).subscribe());
  }

  #renew(): Observable<unknown> {
    const source = this.ports.source();
    const storeId = source.feed.storeId();
    if (storeId === null) return EMPTY;
    if (this.#term?.store !== source.store || this.#term.storeId !== storeId) this.#term?.lease.end();
    const term = this.#term?.lease.isValid ? this.#term : (this.#term = this.#newTerm(source, storeId));
    return concat(this.#save(term), term.lease.renew().pipe(tap(() => this.#takeParts(term))));
  }

  #newTerm(source: FollowerSource, storeId: string): Term {
    const { name, application, list, clock, random, onFailure } = this.ports;
    // Linked regions share the row.
    const scope = createHash('sha256').update(`${list.table}${list.suffix}/${storeId}`).digest('hex').slice(0, 12);
    const row = progressRow(followedName(list), application);
    const lease = new Lease({
      store: source.store,
      row,
      prefix: `${name}.${scope}.`,
      clock,
      random,
      context: this.#context,
      onFailure,
    });
    return { ...source, storeId, lease, parts: [] };
  }

  #save({ feed, lease, parts }: Term): Observable<never> {
    return feed.isResumable && lease.isValid ? merge(...parts.map((part) => part.save())) : EMPTY;
  }

  #takeParts(term: Term): void {
    const { lease, parts } = term;
    for (const held of parts) held.isGivenUp = !lease.held.includes(held.part);
    term.parts = lease.held.map(
      (part) => parts.find((held) => held.part === part) ?? new HeldPart(part, lease, this.ports.clock),
    );
  }

  #poll(): Observable<unknown> {
    const { clock, knownOwners } = this.ports;
    const held = this.#term?.parts.filter(({ isHeld }) => isHeld) ?? [];
    this.#isCatchingUp = false;
    if (held.length === 0 || !this.#deliveries.wantsChanges) return EMPTY;
    const nowMs = clock.monotonicMs();
    const parts = held.map(({ part, read, delivered: { currentAtMs } }) => ({
      part,
      position: read.position,
      lagMs: currentAtMs === undefined ? undefined : Math.round(nowMs - currentAtMs),
    }));
    const mayScan = this.#deliveries.wantsScans;
    return this.#read(this.#term!, parts, mayScan).pipe(
      tap((pages) => {
        for (const [at, page] of pages.entries()) {
          const part = held[at]!;
          if (page.startsOver && part.part === 0) this.#loops.add(recall(part, knownOwners, this.#passes).subscribe());
          const batch = part.advance(page);
          this.#deliveries.add(page.changed, batch, true);
          this.#deliveries.add(page.scanned, batch, false);
        }
        this.#isCatchingUp = mayScan && pages.some(({ more }) => more);
      }),
    );
  }

  #resync(): Observable<unknown> {
    const term = this.#term;
    if (term === null) return EMPTY;
    const pagesOf =
      ({ part }: HeldPart) =>
      (position: unknown) =>
        this.#read(term, [{ part, position, lagMs: undefined }], true).pipe(mergeAll());
    return from(term.parts).pipe(concatMap((part) => (part.needsResync ? resync(part, pagesOf(part), this.#passes) : EMPTY)));
  }

  /** Emits pages with owners in place of rows. */
  #read({ feed }: Term, parts: FeedRequest<unknown>['parts'], mayScan: boolean): Observable<FeedPage<unknown>[]> {
    const { name, list } = this.ports;
    const ownerOf = (row: string): string => row.slice(0, row.length - list.suffix.length);
    return feed
      .read({ ...list, follower: name, parts, mayScan }, this.#context())
      .pipe(
        map((pages) =>
          pages.map((page) => ({ ...page, changed: page.changed.map(ownerOf), scanned: page.scanned.map(ownerOf) })),
        ),
      );
  }
}
