/**
 * Streams a row to one subscriber from one replica at a time, failing over when that replica fails or goes silent. Each new
 * replica receives the latest `seen`, so the subscriber gets every change exactly once. Watching two replicas at once would
 * double the load, and save only a second after a failure.
 *
 * A replica sends an event every WATCH_BEAT_MS, and is abandoned after `silenceMs` without one. Time in which the client's event
 * loop was blocked does not count. If all replicas fail, the watch backs off and retries transparently. After `vainMs` without
 * success, the watch fails, because the client itself may be partitioned and the subscriber can use another gateway. Otherwise,
 * the watch ends only if the request is rejected, the deadline passes, or every replica has reached its watch limit.
 *
 * A watch may have to wait before it opens (watch-openings.ts). That time counts as silence only while the node responds to no other.
 *
 * After a failover, the watch periodically checks whether it can return to a nearer replica, so that a recovered zone does not
 * stay idle.
 *
 * The parts of a whole row are collected under a budget that all watches share. A watch that finds no room leaves its replica, and
 * starts again once it has a reservation for the longest list.
 */
import { type Item, type NodeId, TriptychError, WATCH_BEAT_MS, type WatchEvent, type WatchRequest } from '@app/contracts';
import { backoffMs, repeat, type Cancel, type Clock, type Random } from '@app/time';
import { Observable, type Subscriber, Subscription } from 'rxjs';
import { LONG_ROW_BYTES, type MemoryBudget, type MemoryClaim, type RowEvent } from '@app/list-store';
import type { Opening, WatchOpenings } from './watch-openings.js';

export interface WatchPolicy {
  /** How long a replica may be silent before it is abandoned, in ms. Use several heartbeats, but less than two seconds. */
  readonly silenceMs: number;
  /** Initial and maximum delay after all replicas have failed, in ms. The delay doubles with each failed round. */
  readonly retryMs: readonly [number, number];
  /** How long all replicas may be silent before the watch fails, in ms. Must be longer than a failover. */
  readonly vainMs: number;
  /** How often to check whether a better replica has recovered, in ms. */
  readonly homeAfterMs: number;
}

export interface WatchRun {
  readonly request: WatchRequest;
  readonly candidates: () => readonly NodeId[];
  readonly call: (node: NodeId, request: WatchRequest) => Observable<WatchEvent>;
  /** Called when a replica is abandoned. `error` is null if the replica was silent. */
  readonly onFailure: (node: NodeId, error: TriptychError | null) => void;
  readonly deadlineMs: number;
  readonly policy: WatchPolicy;
  readonly budget: MemoryBudget;
  readonly openings: WatchOpenings;
  readonly clock: Clock;
  readonly random: Random;
}

/** A timer that fires this late indicates that the event loop was blocked. */
const BLOCKED_MS = 250;
/** The memory of an item besides its value. */
const ITEM_BYTES = 384;

/**
 * Returns a cold Observable. Unsubscribing also ends the watch on the replica. Errors: a replica's rejection of the request,
 * WATCH_LIMIT, STORE_QUORUM_UNAVAILABLE, and STORE_READ_TIMEOUT if the watch has a deadline and reaches it.
 */
export function runWatch(run: WatchRun): Observable<RowEvent> {
  return new Observable((subscriber) => {
    const watching = new Watching(run, subscriber);
    subscriber.add(() => watching.stop());
    watching.start();
  });
}

class Watching {
  #seen: Uint8Array | undefined;
  #parts: (readonly Item[])[] = [];
  #partsBytes = 0;
  readonly #claim: MemoryClaim;
  #hasReservation = false;
  #node: NodeId | null = null;
  #feed: Subscription | null = null;
  #opening: Opening | null = null;
  readonly #tried = new Set<NodeId>();
  #limit: TriptychError | null = null;
  #mayRecover = false;
  #failedRounds = 0;
  /** Time spent on failed replicas and backoff since the last event. */
  #wastedMs = 0;
  #lastEventAtMs = 0;
  /** Whether the silence timeout has already been extended because the event loop was blocked. Each event resets this flag. */
  #isExcused = false;
  #cancelNext: Cancel = () => {};
  #cancelReturn: Cancel = () => {};
  #cancelDeadline: Cancel = () => {};

  constructor(
    private readonly run: WatchRun,
    private readonly subscriber: Subscriber<RowEvent>,
  ) {
    this.#seen = run.request.seen;
    this.#claim = run.budget.claim();
  }

  start(): void {
    const { clock, deadlineMs, policy } = this.run;
    if (deadlineMs !== Infinity) {
      const timedOut = new TriptychError('STORE_READ_TIMEOUT', 'the watch reached its deadline');
      this.#cancelDeadline = clock.after(Math.max(0, deadlineMs - clock.monotonicMs()), () => this.subscriber.error(timedOut));
    }
    this.#cancelReturn = repeat(
      clock,
      () => policy.homeAfterMs,
      () => this.#returnIfBetter(),
    );
    this.#next();
  }

  stop(): void {
    this.#leave();
    this.#cancelReturn();
    this.#cancelDeadline();
  }

  get #isNew(): boolean {
    return this.#seen === this.run.request.seen;
  }

  get #silentSinceMs(): number {
    return Math.max(this.#lastEventAtMs, this.#opening?.progressMs() ?? -Infinity);
  }

  #leave(): void {
    this.#cancelNext();
    const feed = this.#feed;
    this.#feed = this.#node = null;
    feed?.unsubscribe();
    this.#dropParts();
    this.#endOpening(false);
  }

  #endOpening(hasResponse: boolean): void {
    this.#lastEventAtMs = this.#silentSinceMs;
    this.#opening?.end(hasResponse);
    this.#opening = null;
  }

  #dropParts(): void {
    this.#parts = [];
    this.#partsBytes = 0;
    this.#hasReservation = false;
    this.#claim.hold(0);
  }

  #collect(items: readonly Item[]): void {
    this.#partsBytes += items.reduce((sum, { value }) => sum + ITEM_BYTES + value.length, 0);
    if (this.#hasReservation) this.#claim.hold(Math.max(LONG_ROW_BYTES, this.#partsBytes));
    else if (!this.#claim.tryHold(this.#partsBytes)) return this.#awaitRoom();
    // Copy the values, because bytes from the wire are views that are valid only until the next frame.
    this.#parts.push(items.map((item) => ({ ...item, value: Uint8Array.from(item.value) })));
  }

  #awaitRoom(): void {
    this.#leave();
    this.#beginRound();
    const waiting = new Subscription();
    this.#feed = waiting;
    waiting.add(
      this.#claim.reserve(LONG_ROW_BYTES).subscribe(() => {
        this.#hasReservation = true;
        this.#next();
      }),
    );
  }

  #next(): void {
    const { candidates, clock, random, policy } = this.run;
    const node = candidates().find((each) => !this.#tried.has(each));
    if (node !== undefined) return this.#listenTo(node);
    if (this.#limit !== null && !this.#mayRecover) return this.subscriber.error(this.#limit);
    if (this.#wastedMs >= policy.vainMs) {
      return this.subscriber.error(
        new TriptychError('STORE_QUORUM_UNAVAILABLE', 'no replica is available to stream changes', { needed: 1, alive: 0 }),
      );
    }
    const pauseMs = backoffMs(++this.#failedRounds, ...policy.retryMs, random.fraction());
    this.#wastedMs += pauseMs;
    this.#cancelNext = clock.after(pauseMs, () => {
      this.#beginRound();
      this.#next();
    });
  }

  #beginRound(): void {
    this.#tried.clear();
    this.#limit = null;
    this.#mayRecover = false;
  }

  #listenTo(node: NodeId): void {
    const { openings, request, candidates, clock } = this.run;
    this.#node = node;
    this.#tried.add(node);
    this.#lastEventAtMs = clock.monotonicMs();
    this.#awaitEvent();
    this.#opening = openings.add(node, request, () => {
      // A slow node loses its rank with the first timeout. It must not hold up the rest of its queue, one timeout after another.
      if (candidates().find((each) => each === node || !this.#tried.has(each)) === node) this.#call(node);
      else this.#moveOn(null);
    });
    if (!this.#opening.mustWait) this.#call(node);
  }

  #call(node: NodeId): void {
    const { request, call } = this.run;
    const { table, row } = request;
    // Once an event has arrived, its `seen` already covers `atLeast`.
    const atLeast = this.#isNew ? request.atLeast : undefined;
    const feed = new Subscription();
    this.#feed = feed;
    feed.add(
      call(node, { table, row, ...(this.#seen && { seen: this.#seen }), ...(atLeast && { atLeast }) }).subscribe({
        next: (event) => this.#feed === feed && this.#receive(event),
        error: (error: unknown) => this.#feed === feed && this.#fail(error),
        complete: () =>
          this.#feed === feed && this.#fail(new TriptychError('WIRE_PROTOCOL', `${node} ended the watch`, { node })),
      }),
    );
  }

  #receive(event: WatchEvent): void {
    if (this.#opening !== null) this.#endOpening(true);
    this.#lastEventAtMs = this.run.clock.monotonicMs();
    this.#isExcused = false;
    this.#failedRounds = 0;
    this.#wastedMs = 0;
    this.#beginRound();
    this.#tried.add(this.#node!); // If this node fails, try the others first.
    if (event.kind === 'full') {
      if (event.more) return this.#collect(event.items);
      const items = this.#parts.length === 0 ? event.items : [...this.#parts, event.items].flat();
      this.#dropParts();
      this.#seen = Uint8Array.from(event.seen);
      this.subscriber.next({ kind: 'full', items, seen: this.#seen });
    } else {
      const isFirst = this.#isNew;
      if (this.#hasReservation) this.#dropParts();
      this.#seen = Uint8Array.from(event.seen);
      if (isFirst || event.changes.length > 0) this.subscriber.next({ ...event, seen: this.#seen });
    }
  }

  #fail(thrown: unknown): void {
    this.#endOpening(thrown instanceof TriptychError && !thrown.code.startsWith('WIRE_'));
    if (!(thrown instanceof TriptychError) || thrown.about === 'request') this.subscriber.error(thrown);
    else this.#giveUp(thrown);
  }

  #giveUp(error: TriptychError | null): void {
    this.run.onFailure(this.#node!, error);
    this.#moveOn(error);
  }

  #moveOn(error: TriptychError | null): void {
    this.#wastedMs += this.run.clock.monotonicMs() - this.#silentSinceMs;
    this.#leave();
    if (error?.code === 'WATCH_LIMIT') this.#limit = error;
    else this.#mayRecover = true;
    this.#next();
  }

  #awaitEvent(): void {
    const { clock, policy } = this.run;
    const wait = (delayMs: number): void => {
      const expectedMs = clock.monotonicMs() + delayMs;
      this.#cancelNext = clock.after(delayMs, () => {
        const nowMs = clock.monotonicMs();
        const blockedMs = Math.max(0, nowMs - expectedMs);
        this.#lastEventAtMs = this.#silentSinceMs + blockedMs;
        const leftMs = this.#lastEventAtMs + policy.silenceMs - nowMs;
        // Timers run before sockets are read, so events may be waiting unread. Extend the timeout once.
        const mayBeUnread = blockedMs > BLOCKED_MS && !this.#isExcused;
        if (mayBeUnread) this.#isExcused = true;
        if (leftMs > 0 || mayBeUnread) wait(Math.max(leftMs, mayBeUnread ? WATCH_BEAT_MS : 0));
        else this.#giveUp(null);
      });
    };
    wait(policy.silenceMs);
  }

  #returnIfBetter(): void {
    const [best] = this.run.candidates();
    if (this.#node === null || best === undefined || best === this.#node || this.#parts.length > 0) return;
    this.#leave();
    this.#beginRound();
    this.#next();
  }
}
