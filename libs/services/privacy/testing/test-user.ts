/** Drives the lists of one user in virtual time, over any store. */
import type { Observable } from 'rxjs';
import { assert, type CallContext, ERASURE_SWEEP_EVERY_MS, type RowKey, serviceContext } from '@app/contracts';
import { type ListStore, readList, type WriteRequest } from '@app/list-store';
import { SeededRandom, type SimClock } from '@app/time';
import { eraseUser, type ErasingSession } from '../erase-user.js';
import { listErasures, listSweeps, recordErasure } from '../erasure-records.js';
import { openRowOf } from '../erasure-rows.js';
import { guardedStore } from '../guarded-store.js';
import { sweepContinuously } from '../sweep.js';
import type { UserStores } from '../user-stores.js';

export const FAVORITES: RowKey = { table: 'favorites', row: 'ann' };
export const ALL_ROWS: readonly RowKey[] = [
  FAVORITES,
  { table: 'bookmarks', row: 'ann' },
  { table: 'ratings', row: 'ann' },
  { table: 'user-sets', row: 'ann:hidden' },
  { table: 'user-maps', row: 'ann:notes' },
];

/** A session with the given `seen` value for the favorites. It keeps the replies that an erasure records. */
export function sessionWith(seen?: Uint8Array): ErasingSession & { seen: Uint8Array | undefined } {
  return {
    seen,
    seenOf: ({ table }) => (table === FAVORITES.table ? seen : undefined),
    record({ table }, reply) {
      if (table === FAVORITES.table) this.seen = reply.seen;
    },
  };
}

export class TestUser {
  readonly store: ListStore;
  readonly #random = new SeededRandom(1);

  constructor(
    private readonly stores: UserStores,
    readonly clock: SimClock,
  ) {
    this.store = guardedStore(stores, clock);
  }

  readonly context = (): CallContext => serviceContext('test', this.clock.monotonicMs() + 2_000);

  /** Runs a call to its end, and lets a millisecond pass, so that the next call has a later date. */
  run<T>(call$: Observable<T>): T {
    let outcome: { value: T } | { error: unknown } | undefined;
    call$.subscribe({ next: (value) => (outcome = { value }), error: (error: unknown) => (outcome = { error }) });
    this.clock.runUntil(() => outcome !== undefined, 60_000);
    this.clock.advance(1);
    assert(outcome !== undefined, 'the call ends within a minute');
    if ('error' in outcome) throw outcome.error;
    return outcome.value;
  }

  add(item: string, more: Partial<WriteRequest> = {}) {
    const operation = { kind: 'add', value: Buffer.from('\u0001{}') } as const;
    return this.run(this.store.write({ ...FAVORITES, item, operation, ...more }, this.context()));
  }

  /** Adds an item to each of the user's rows. */
  fill(item: string): void {
    for (const key of ALL_ROWS) this.add(item, key);
  }

  /** Returns the items of all of the user's rows. */
  items(store: ListStore = this.store): string[] {
    return ALL_ROWS.flatMap((key) => this.run(readList(store, key, this.context)).map(({ item }) => item));
  }

  erase(store: ListStore = this.store, session?: ErasingSession, skewMs = 0) {
    const ports = { migration: this.stores.migration, store, clock: this.clock.at(() => skewMs), random: this.#random };
    return this.run(eraseUser(ports, 'ann', this.context, session));
  }

  /** Writes what an older release writes for an erasure, and clears the rows unless the request is interrupted. */
  eraseAsOlderRelease(isInterrupted = false): void {
    const operation = {
      kind: 'add',
      value: Buffer.from(`\u0001${JSON.stringify({ user: 'ann', wallMs: this.clock.wallMs() })}`),
    } as const;
    const open = { ...openRowOf('ann'), item: `older-${this.clock.wallMs()}`, operation, level: 'QUORUM' } as const;
    const { item } = this.run(this.store.write(open, this.context()));
    this.run(recordErasure(this.store, { user: 'ann', erasedAtMs: item!.writtenAtMs }, this.context));
    for (const key of isInterrupted ? [] : ALL_ROWS) this.run(this.store.clear({ ...key, level: 'QUORUM' }, this.context()));
  }

  /** Returns the number of items that the latest sweep reported as kept. */
  keptItems(): number | undefined {
    return this.run(listSweeps(this.store, this.context))[0]?.keptItems;
  }

  erasures(store: ListStore = this.store) {
    return this.run(listErasures(store, this.context));
  }

  /** Lets a gateway sweep for long enough to close what it can. Returns the number of rounds that failed. */
  sweep(): number {
    let failures = 0;
    const { clock } = this;
    const sweeping = sweepContinuously({ ...this.stores, clock, onFailure: () => failures++ }).subscribe();
    clock.advance(4 * ERASURE_SWEEP_EVERY_MS);
    sweeping.unsubscribe();
    return failures;
  }
}
