/** Runs one process's share of a follower. One loop renews its lease and saves its progress, and another reads the feed. */
import { createHash } from 'node:crypto';
import {
  catchError,
  concat,
  defer,
  EMPTY,
  finalize,
  ignoreElements,
  merge,
  type Observable,
  repeat,
  retry,
  Subscription,
  takeWhile,
  tap,
} from 'rxjs';
import { pause } from '@app/circuit';
import { type CallContext, type FollowedList, type FollowerLag, ID_PATTERN, progressRow, serviceContext } from '@app/contracts';
import type { ChangeFeed, ListStore } from '@app/list-store';
import { type Batch, Deliveries, type DeliveryPorts } from './deliveries.js';
import { HeldPart } from './held-part.js';
import { Lease } from './lease.js';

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
  /** Emits the owners that the handler has data for. They are delivered once for each store, which may never have had them (F47). */
  readonly knownOwners?: (() => Observable<readonly string[]>) | undefined;
}

/** The time under one lease. */
interface Term extends FollowerSource {
  readonly storeId: string;
  readonly lease: Lease;
  parts: HeldPart[];
  recall?: Batch;
}

const RENEW_MS = 2_000;
const UNSETTLED_RENEW_MS = 250;
const POLL_MS = 200;
const CATCH_UP_POLL_MS = 20;
const CALL_TIMEOUT_MS = 3_000;
const DRAIN_MS = 5_000;
/** A part with this many undelivered owners is not read further. */
const BACKLOG_MAX = 10_000;
const SCAN_BELOW = 128;
const RECALLED = 'recalled';

export class Follower<State> {
  readonly #deliveries: Deliveries<State>;
  readonly #loops = new Subscription();
  #term: Term | null = null;
  #isCatchingUp = false;

  constructor(private readonly ports: FollowerPorts<State>) {
    this.#deliveries = new Deliveries(ports);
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
    return { list: list.suffix.slice(1), follower, application, lagMs: Math.round(clock.monotonicMs() - currentAtMs) };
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
    // The row is also in backups and in linked regions, whose clusters have other ids.
    const scope = createHash('sha256').update(`${list.table}${list.suffix}/${storeId}`).digest('hex').slice(0, 12);
    const row = progressRow(list.suffix.slice(1), application);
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

  #save({ feed, lease, parts, recall }: Term): Observable<never> {
    if (!feed.isResumable || !lease.isValid) return EMPTY;
    return merge(
      ...parts.map(({ part, delivered: { position } }) =>
        position === undefined ? EMPTY : lease.save(`part.${part}`, position),
      ),
      recall?.pending === 0 ? lease.save(RECALLED, true) : EMPTY,
    );
  }

  #takeParts(term: Term): void {
    const { lease, parts } = term;
    for (const held of parts) held.isGivenUp = !lease.held.includes(held.part);
    term.parts = lease.held.map(
      (part) =>
        parts.find((held) => held.part === part) ??
        new HeldPart(part, lease, lease.saved(`part.${part}`), this.ports.clock.monotonicMs()),
    );
    const [first] = term.parts;
    if (first?.part === 0 && first !== parts[0] && lease.saved(RECALLED) === undefined) this.#recall(term, first);
  }

  /** The holder of the first part delivers the known owners of all parts. */
  #recall(term: Term, first: HeldPart): void {
    const { knownOwners, clock, onFailure } = this.ports;
    if (knownOwners === undefined) return;
    const source = {
      get isHeld(): boolean {
        return first.isHeld;
      },
      isExclusive: false,
    };
    // The listing itself is pending until it completes.
    const batch: Batch = (term.recall = { pending: 1, source });
    const listed$ = defer(knownOwners).pipe(
      tap((owners) =>
        this.#deliveries.add(
          owners.map(String).filter((owner) => ID_PATTERN.test(owner)),
          batch,
          false,
        ),
      ),
      tap({ complete: () => batch.pending--, error: onFailure }),
      retry({ delay: () => (first.isHeld ? pause(clock, RENEW_MS) : EMPTY) }),
    );
    this.#loops.add(listed$.subscribe());
  }

  #poll(): Observable<unknown> {
    const { name, list, clock } = this.ports;
    const held = this.#term?.parts.filter(({ isHeld, backlog }) => isHeld && backlog < BACKLOG_MAX) ?? [];
    this.#isCatchingUp = false;
    if (held.length === 0) return EMPTY;
    const nowMs = clock.monotonicMs();
    const parts = held.map(({ part, read, delivered: { currentAtMs } }) => ({
      part,
      position: read.position,
      lagMs: currentAtMs === undefined ? undefined : Math.round(nowMs - currentAtMs),
    }));
    const mayScan = this.#deliveries.pacedCount < SCAN_BELOW;
    const ownersOf = (rows: readonly string[]): string[] => rows.map((row) => row.slice(0, -list.suffix.length));
    return this.#term!.feed.read({ ...list, follower: name, parts, mayScan }, this.#context()).pipe(
      tap((pages) => {
        for (const [at, page] of pages.entries()) {
          const batch = held[at]!.advance(page);
          this.#deliveries.add(ownersOf(page.changed), batch, true);
          this.#deliveries.add(ownersOf(page.scanned), batch, false);
        }
        this.#isCatchingUp = mayScan && pages.some(({ more }) => more);
      }),
    );
  }
}
