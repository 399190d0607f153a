/**
 * Streams a row's changes to listeners. Each listener is served by one replica, normally the one in its zone, and any other
 * replica can resume the stream. Only durable state is sent, so a power failure cannot undo an event.
 *
 * A row's causal context determines its state, so the replica only needs to remember the context that each listener last saw.
 * When the listener is ready for more, the replica computes the difference from that context (row-changes.ts). It sends the
 * current state of each changed item, or the whole row if the operations in between are no longer available. Nothing is queued
 * for a slow listener, and a listener that reconnects resumes where it stopped, even on another replica.
 *
 * A listener or its session may have seen a write that the replica lacks. Sending the older state would undo newer events, so the
 * replica first reads the row at a quorum. If the quorum also lacks the write, no quorum ever acknowledged it, and the listener
 * is sent the whole row. A replica that cannot serve the row (watch-refusal.ts) ends the stream, and the client fails over.
 *
 * An abridged event id holds only a fingerprint of its context (abridged-context.ts). If the replica does not recognize it even after
 * that read, the row has changed, and the listener is sent the whole row.
 *
 * An event names its region, as a session token does. If a listener resumes in another region, the quorum read fetches what is
 * missing there (foreign-sessions.ts). If that fails, the listener is sent the whole row.
 *
 * Large updates are spread over several event loop iterations, so that requests are served in between. A long row stays in memory
 * while it is sent, so only a few listeners receive one at a time. The others wait in order, and receive empty parts as beats.
 *
 * Rejected alternatives:
 * - An event queue per listener would need a limit, and its order would be valid on only one replica.
 * - Serving a listener from two replicas would double all costs to save one second after a failure.
 * - Sending events only after a quorum has acknowledged them would cost an extra message per write.
 */
import { Observable, Subscription, type Subscriber } from 'rxjs';
import { listOfRow, TriptychError, WATCH_BEAT_MS, type RowKey, type WatchEvent, type WatchRequest } from '@app/contracts';
import type { Cancel, Clock } from '@app/time';
import { Fingerprint, isShownToInclude } from '../../core/causality/abridged-context.js';
import { CausalContext } from '../../core/causality/causal-context.js';
import { encodeSeen, isFingerprint, NOTHING_SEEN, type SeenRow } from '../../core/causality/seen-row.js';
import { decodeRequestSeen } from '../input/client-state.js';
import { DueWatches } from './due-watches.js';
import { rowId } from './row-records.js';
import type { RowStore } from './row-store.js';
import { SLICE_ITEMS, WholeRow, type WholeRowLimits } from './whole-row.js';

/** Backpressure from the consumer of a stream. For a remote consumer, this is the wire protocol's credit. */
export interface Demand {
  readonly credit: number;
  whenCredit(task: () => void): void;
}

export const UNLIMITED_DEMAND: Demand = { credit: Infinity, whenCredit: () => {} };

export interface RowWatchPorts {
  /** @internal */
  readonly rows: Pick<RowStore, 'header' | 'page' | 'changesSince' | 'recentDeltas'>;
  readonly clock: Clock;
  readonly contain: (error: unknown) => TriptychError;
  readonly refusal: (key: RowKey) => TriptychError | null;
  /** Returns the tag with which events name this region, if any. */
  readonly regionTag: () => number | undefined;
  readonly readAtQuorum: (key: RowKey, seen: Uint8Array) => Observable<unknown>;
}

export interface RowWatchLimits extends WholeRowLimits {
  readonly watchesPerNode: number;
  readonly watchesPerRow: number;
  /** How many listeners can be receiving a row of more than one slice. */
  readonly longRowsAtOnce: number;
}

export const ROW_WATCH_LIMITS: RowWatchLimits = {
  watchesPerNode: 20_000,
  watchesPerRow: 200,
  partBytes: 256 * 1024,
  longRowsAtOnce: 2,
};

export interface RowWatchStats {
  readonly watches: number;
  readonly rows: number;
  readonly changes: number;
  readonly full: number;
}

/** Beats are sent in groups of this size, which are spread over most of the interval. */
const BEATS_AT_ONCE = 64;
const BEATS_WITHIN_MS = 0.9 * WATCH_BEAT_MS;
/** A listener that takes no part of a long row for this long is dropped, if others are waiting. */
const STALLED_MS = 3_000;

interface Watch {
  readonly key: RowKey;
  readonly list: string;
  readonly subscriber: Subscriber<WatchEvent>;
  readonly demand: Demand;
  seen: CausalContext | null;
  /** The region in which the listener saw the state that it resumes from. */
  readonly resumedRegion: number | undefined;
  /** The state that the listener resumes from, while it is known only by its fingerprint. */
  abridged: { readonly seen: SeenRow; readonly fingerprint: Fingerprint; isCaughtUp: boolean } | null;
  sessionSeen: SeenRow | null;
  wasSentSinceBeat: boolean;
  catchingUp: Subscription | null;
  /** The whole row that is being sent to this listener, and the number of parts sent so far. */
  whole: { readonly row: WholeRow; sentParts: number } | null;
  /** The row that the previous listener in the queue was sent. */
  inherited: WholeRow | undefined;
}

export class RowWatches {
  readonly #rows = new Map<string, Set<Watch>>();
  readonly #due: DueWatches<Watch>;
  /** The last computed event, shared by all listeners that have seen the same state. */
  #lastEvent: { readonly from: CausalContext; readonly to: CausalContext; readonly event: WatchEvent | null } | null = null;
  /** The listeners that are receiving a long row, each with the time of its last progress. */
  readonly #receiving = new Map<Watch, number>();
  readonly #waiting = new Set<Watch>();
  #cancelBeat: Cancel | null = null;
  #count = 0;
  readonly #sent = { changes: 0, full: 0 };
  #ended: TriptychError | null = null;

  constructor(
    private readonly ports: RowWatchPorts,
    private readonly limits: RowWatchLimits = ROW_WATCH_LIMITS,
  ) {
    this.#due = new DueWatches(ports.clock, (watch) => (watch.subscriber.closed ? 0 : this.#deliver(watch)));
  }

  /**
   * Streams a row's changes and never completes. Fails with WATCH_LIMIT, REQUEST_INVALID, an error from the `refusal` port, or an
   * error from the quorum read.
   */
  watch({ table, row, seen, atLeast }: WatchRequest, demand: Demand): Observable<WatchEvent> {
    return new Observable((subscriber) => {
      const key = { table, row };
      const resumed = seen === undefined ? null : decodeRequestSeen(seen);
      const sessionSeen = atLeast === undefined ? null : decodeRequestSeen(atLeast);
      const fingerprint = resumed && Fingerprint.of(resumed);
      const watch: Watch = {
        key,
        list: listOfRow(key) ?? table,
        subscriber,
        demand,
        seen: fingerprint === null ? (resumed?.context ?? null) : null,
        abridged: fingerprint && { seen: resumed, fingerprint, isCaughtUp: false },
        resumedRegion: resumed?.region,
        sessionSeen,
        wasSentSinceBeat: false,
        catchingUp: null,
        whole: null,
        inherited: undefined,
      };
      this.#addWatch(watch);
      return () => this.#removeWatch(watch);
    });
  }

  rowChanged(key: RowKey): void {
    if (this.#count === 0) return;
    for (const watch of this.#rows.get(rowId(key)) ?? []) this.#schedule(watch);
  }

  recheckAll(): void {
    for (const watches of this.#rows.values()) for (const watch of watches) this.#schedule(watch);
  }

  /** Ends all current and future streams with an error that makes clients fail over to another replica. */
  end(error: TriptychError): void {
    this.#ended = error;
    for (const watches of [...this.#rows.values()]) for (const watch of [...watches]) watch.subscriber.error(error);
  }

  stop(): void {
    this.#cancelBeat?.();
    for (const watches of [...this.#rows.values()]) for (const watch of [...watches]) this.#removeWatch(watch);
  }

  stats(): RowWatchStats {
    return { watches: this.#count, rows: this.#rows.size, ...this.#sent };
  }

  #addWatch(watch: Watch): void {
    if (this.#ended !== null) throw this.#ended;
    const id = rowId(watch.key);
    const watches = this.#rows.get(id) ?? new Set();
    if (this.#count >= this.limits.watchesPerNode || watches.size >= this.limits.watchesPerRow) {
      throw new TriptychError('WATCH_LIMIT', 'too many listeners', { atNode: this.#count, toRow: watches.size });
    }
    this.#rows.set(id, watches.add(watch));
    this.#count++;
    this.#cancelBeat ??= this.ports.clock.after(WATCH_BEAT_MS, () => this.#beat());
    this.#schedule(watch);
  }

  #removeWatch(watch: Watch): void {
    const id = rowId(watch.key);
    const watches = this.#rows.get(id);
    if (watches?.delete(watch) !== true) return;
    if (watches.size === 0) this.#rows.delete(id);
    this.#count--;
    this.#due.delete(watch);
    this.#waiting.delete(watch);
    this.#passOn(watch);
    watch.catchingUp?.unsubscribe();
    if (this.#count > 0) return;
    this.#cancelBeat?.();
    this.#due.clear();
    this.#cancelBeat = this.#lastEvent = null;
  }

  #schedule(watch: Watch): void {
    if (!watch.subscriber.closed) this.#due.add(watch);
  }

  /** @returns the number of items read or sent */
  #deliver(watch: Watch): number {
    try {
      const refusal = this.ports.refusal(watch.key);
      if (refusal !== null) throw refusal;
      if (watch.catchingUp !== null) return 0;
      if (watch.demand.credit < 1) {
        const stalledMs = this.ports.clock.monotonicMs() - (this.#receiving.get(watch) ?? Infinity);
        if (stalledMs > STALLED_MS && this.#waiting.size > 0)
          throw new TriptychError('WATCH_LIMIT', 'the listener stopped reading a long row while others were waiting');
        watch.demand.whenCredit(() => this.#schedule(watch));
        return 0;
      }
      if (watch.whole !== null) return this.#continueWholeRow(watch, watch.whole);
      const { context } = this.ports.rows.header(watch.key);
      const recent = () => this.ports.rows.recentDeltas(watch.key);
      const { sessionSeen } = watch;
      watch.sessionSeen = null;
      if (sessionSeen !== null && !isShownToInclude(context, sessionSeen, recent)) return this.#catchUp(watch, sessionSeen);
      if (watch.abridged !== null) {
        const { seen, fingerprint, isCaughtUp } = watch.abridged;
        watch.seen = fingerprint.recognize(context, recent);
        watch.abridged.isCaughtUp = true;
        if (watch.seen === null && !isCaughtUp) return this.#catchUp(watch, seen);
        watch.abridged = null;
      }
      if (watch.seen === null) return this.#sendWholeRow(watch, context);
      if (watch.wasSentSinceBeat && watch.seen === context) return 0;
      if (!context.covers(watch.seen))
        return this.#catchUp(watch, { ...NOTHING_SEEN, context: watch.seen, region: watch.resumedRegion });
      const event = this.#eventBetween(watch.key, watch.seen, context);
      if (event === null) return this.#sendWholeRow(watch, context);
      this.#send(watch, context, event);
      return event.kind === 'changes' ? event.changes.length : 0;
    } catch (error) {
      watch.subscriber.error(this.ports.contain(error));
      return 0;
    }
  }

  #send(watch: Watch, context: CausalContext, event: WatchEvent): void {
    watch.seen = context;
    watch.wasSentSinceBeat = true;
    if (event.kind === 'changes' && event.changes.length > 0) this.#sent.changes++;
    watch.subscriber.next(event);
  }

  #eventBetween(key: RowKey, from: CausalContext, to: CausalContext): WatchEvent | null {
    if (this.#lastEvent?.from === from && this.#lastEvent.to === to) return this.#lastEvent.event;
    const changes = this.ports.rows.changesSince(key, from);
    const event =
      changes === null ? null : ({ kind: 'changes', changes, seen: encodedContext(to, this.ports.regionTag()) } as const);
    this.#lastEvent = { from, to, event };
    return event;
  }

  /** Starts sending the whole row. Listeners that need the same state at the same time share one read. */
  #sendWholeRow(watch: Watch, context: CausalContext): number {
    if (!this.#receiving.has(watch) && this.ports.rows.header(watch.key).itemCount > SLICE_ITEMS) {
      if (this.#receiving.size >= this.limits.longRowsAtOnce) return this.#wait(watch, context);
      this.#receiving.set(watch, this.ports.clock.monotonicMs());
    }
    this.#waiting.delete(watch);
    const others = this.#rows.get(rowId(watch.key)) ?? [];
    const shared = [watch.inherited, ...[...others].map(({ whole }) => whole?.row)].find((row) => row?.context === context);
    watch.inherited = undefined;
    const row = shared ?? new WholeRow(this.ports.rows, watch.key, context, this.limits);
    return this.#continueWholeRow(watch, (watch.whole = { row, sentParts: 0 }));
  }

  #wait(watch: Watch, context: CausalContext): number {
    this.#waiting.add(watch);
    // An empty part begins the whole row, so changes cannot follow it.
    watch.seen = null;
    if (watch.wasSentSinceBeat) return 0;
    watch.wasSentSinceBeat = true;
    watch.subscriber.next({ kind: 'full', items: [], more: true, seen: encodedContext(context, this.ports.regionTag()) });
    return 0;
  }

  #passOn(from: Watch): void {
    const [next] = this.#waiting;
    if (!this.#receiving.delete(from) || next === undefined) return;
    this.#waiting.delete(next);
    this.#receiving.set(next, this.ports.clock.monotonicMs());
    if (rowId(next.key) === rowId(from.key)) next.inherited = from.whole?.row;
    this.#schedule(next);
  }

  #continueWholeRow(watch: Watch, whole: NonNullable<Watch['whole']>): number {
    const { row } = whole;
    if (this.#receiving.has(watch)) this.#receiving.set(watch, this.ports.clock.monotonicMs());
    let count = row.isRead ? 0 : row.readOn();
    if (row.isRead) {
      const items = row.parts[whole.sentParts++]!;
      const more = whole.sentParts < row.parts.length;
      const event: WatchEvent = { kind: 'full', items, more, seen: encodedContext(row.context, this.ports.regionTag()) };
      count += items.length;
      if (more) watch.subscriber.next(event);
      else {
        this.#passOn(watch);
        watch.whole = null;
        this.#sent.full++;
        this.#send(watch, row.context, event);
      }
    }
    // Reschedule after the last part too, if the row has changed in the meantime.
    if (watch.whole !== null || row.context !== this.ports.rows.header(watch.key).context) this.#schedule(watch);
    return count;
  }

  #catchUp(watch: Watch, { context: seen, pending, forgotten, region }: SeenRow): number {
    // A stream never waits for all replicas.
    const wanted: SeenRow = {
      ...NOTHING_SEEN,
      context: seen,
      pending: pending.filter(isFingerprint),
      region,
      forgotten: forgotten === 'nothing' ? forgotten : 'on-quorum',
    };
    const resume = (): void => {
      watch.catchingUp = null;
      this.#schedule(watch);
    };
    const catchingUp = new Subscription();
    watch.catchingUp = catchingUp;
    catchingUp.add(
      this.ports.readAtQuorum(watch.key, encodeSeen(wanted)).subscribe({
        error: (thrown: unknown) => {
          const error = this.ports.contain(thrown);
          // STORE_SESSION_AHEAD means that a quorum lacks what the listener has seen, so resend the whole row.
          if (error.code !== 'STORE_SESSION_AHEAD') return watch.subscriber.error(error);
          watch.seen = null;
          resume();
        },
        complete: () => {
          // If the row is still behind, no replica has what the listener has seen, so resend the whole row.
          if (!this.ports.rows.header(watch.key).context.covers(seen)) watch.seen = null;
          resume();
        },
      }),
    );
    return 0;
  }

  #beat(): void {
    this.#sendBeats(
      [...this.#rows.values()].flatMap((watches) => [...watches]),
      0,
      this.ports.clock.monotonicMs(),
    );
  }

  #sendBeats(watches: readonly Watch[], from: number, startMs: number): void {
    const { clock } = this.ports;
    const elapsedMs = clock.monotonicMs() - startMs;
    // A late timer must not postpone the remaining beats, or their listeners would fail over.
    const to = Math.max(from, Math.floor((watches.length * elapsedMs) / BEATS_WITHIN_MS)) + BEATS_AT_ONCE;
    this.#cancelBeat =
      to < watches.length
        ? clock.after(Math.max(0, (BEATS_WITHIN_MS * to) / watches.length - elapsedMs), () =>
            this.#sendBeats(watches, to, startMs),
          )
        : clock.after(Math.max(0, WATCH_BEAT_MS - elapsedMs), () => this.#beat());
    for (const watch of watches.slice(from, to)) {
      watch.wasSentSinceBeat = false;
      this.#schedule(watch);
    }
  }
}

const encodedContexts = new WeakMap<CausalContext, { readonly region: number | undefined; readonly bytes: Uint8Array }>();

function encodedContext(context: CausalContext, region: number | undefined): Uint8Array {
  const known = encodedContexts.get(context);
  if (known !== undefined && known.region === region) return known.bytes;
  const bytes = encodeSeen({ ...NOTHING_SEEN, context, isOnQuorum: false, region });
  encodedContexts.set(context, { region, bytes });
  return bytes;
}
