/**
 * Feeds one subscriber to a row from one replica at a time: the best one, and the next when it fails or falls silent. Each new replica is
 * sent what was seen last, so the subscriber gets every change once.
 *
 * A replica sends something every WATCH_BEAT_MS, and is given up after `silenceMs` without. Time in which the client's own event loop was
 * blocked does not count. When all replicas have failed, the watch pauses and starts again, unnoticed by the subscriber. After `vainMs`
 * of that it ends: this client may be the one that is cut off, and the subscriber can turn to another. Otherwise only a refused request,
 * the deadline, or replicas that all have too many subscribers end it. A watch that had to move to a farther replica returns to a nearer
 * one after a while, so that a zone that was down for a minute is not left idle.
 *
 * Two replicas at once for each subscriber would double the load, and save only a second after a failure.
 */
import { type Item, type NodeId, TriptychError, WATCH_BEAT_MS, type WatchEvent, type WatchRequest } from '@app/contracts';
import { backoffMs, repeat, type Cancel, type Clock, type Random } from '@app/time';
import { Observable, type Subscriber, Subscription } from 'rxjs';
import type { RowEvent } from '@app/list-store';

export interface WatchPolicy {
  /** A replica is given up after this long without an event, ms: several beats, and less than two seconds. */
  readonly silenceMs: number;
  /** Pause after every replica has failed, ms: starts at the first value and doubles up to the second. */
  readonly retryMs: readonly [number, number];
  /** The watch ends when no replica has sent anything for this long, ms: more than a failover takes. */
  readonly vainMs: number;
  /** How often it checks whether a better replica is back, ms. */
  readonly homeAfterMs: number;
}

export interface WatchRun {
  readonly request: WatchRequest;
  readonly candidates: () => readonly NodeId[];
  readonly call: (node: NodeId, request: WatchRequest) => Observable<WatchEvent>;
  /** A replica was given up. @param error null if it was silent */
  readonly onFailure: (node: NodeId, error: TriptychError | null) => void;
  readonly deadlineMs: number;
  readonly policy: WatchPolicy;
  readonly clock: Clock;
  readonly random: Random;
}

/** A timer that is this late, ms, shows that the event loop was blocked. */
const BLOCKED_MS = 250;

/**
 * Cold. Unsubscribing ends the watch at the replica too. Errors: a refusal of the request; WATCH_LIMIT; STORE_QUORUM_UNAVAILABLE;
 * STORE_READ_TIMEOUT at the deadline, if there is one.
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
  #node: NodeId | null = null;
  #feed: Subscription | null = null;
  readonly #tried = new Set<NodeId>();
  #limit: TriptychError | null = null;
  #mayRecover = false;
  #failedRounds = 0;
  /** Time since the last event that was spent on replicas that failed, and in pauses. */
  #wastedMs = 0;
  #lastEventAtMs = 0;
  /** Since the last event, a blocked event loop has already excused the silence once. */
  #isExcused = false;
  #cancelNext: Cancel = () => {};
  #cancelReturn: Cancel = () => {};
  #cancelDeadline: Cancel = () => {};

  constructor(
    private readonly run: WatchRun,
    private readonly subscriber: Subscriber<RowEvent>,
  ) {
    this.#seen = run.request.seen;
  }

  start(): void {
    const { clock, deadlineMs, policy } = this.run;
    if (deadlineMs !== Infinity) {
      const timedOut = new TriptychError('STORE_READ_TIMEOUT', 'the deadline of the watch passed');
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

  #leave(): void {
    this.#cancelNext();
    const feed = this.#feed;
    this.#feed = this.#node = null;
    this.#parts = [];
    feed?.unsubscribe();
  }

  #next(): void {
    const { candidates, clock, random, policy } = this.run;
    const node = candidates().find((each) => !this.#tried.has(each));
    if (node !== undefined) return this.#listenTo(node);
    if (this.#limit !== null && !this.#mayRecover) return this.subscriber.error(this.#limit);
    if (this.#wastedMs >= policy.vainMs) {
      return this.subscriber.error(
        new TriptychError('STORE_QUORUM_UNAVAILABLE', 'no replica sends changes', { needed: 1, alive: 0 }),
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
    const { request, call, clock } = this.run;
    const { table, row } = request;
    // Any event that has come since covers it.
    const atLeast = this.#isNew ? request.atLeast : undefined;
    const feed = new Subscription();
    this.#node = node;
    this.#feed = feed;
    this.#tried.add(node);
    this.#lastEventAtMs = clock.monotonicMs();
    this.#awaitEvent();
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
    this.#lastEventAtMs = this.run.clock.monotonicMs();
    this.#isExcused = false;
    this.#failedRounds = 0;
    this.#wastedMs = 0;
    this.#beginRound();
    this.#tried.add(this.#node!); // if it fails, the others come first
    if (event.kind === 'full') {
      // Bytes from the wire are views, valid until the next frame.
      if (event.more) return void this.#parts.push(event.items.map((item) => ({ ...item, value: Uint8Array.from(item.value) })));
      const items = this.#parts.length === 0 ? event.items : [...this.#parts, event.items].flat();
      this.#parts = [];
      this.#seen = Uint8Array.from(event.seen);
      this.subscriber.next({ kind: 'full', items, seen: this.#seen });
    } else {
      const isFirst = this.#isNew;
      this.#seen = Uint8Array.from(event.seen);
      if (isFirst || event.changes.length > 0) this.subscriber.next({ ...event, seen: this.#seen });
    }
  }

  #fail(thrown: unknown): void {
    if (!(thrown instanceof TriptychError) || thrown.about === 'request') this.subscriber.error(thrown);
    else this.#giveUp(thrown);
  }

  #giveUp(error: TriptychError | null): void {
    const node = this.#node!;
    this.#wastedMs += this.run.clock.monotonicMs() - this.#lastEventAtMs;
    this.#leave();
    if (error?.code === 'WATCH_LIMIT') this.#limit = error;
    else this.#mayRecover = true;
    this.run.onFailure(node, error);
    this.#next();
  }

  #awaitEvent(): void {
    const { clock, policy } = this.run;
    const wait = (delayMs: number): void => {
      const expectedMs = clock.monotonicMs() + delayMs;
      this.#cancelNext = clock.after(delayMs, () => {
        const nowMs = clock.monotonicMs();
        const blockedMs = Math.max(0, nowMs - expectedMs);
        this.#lastEventAtMs += blockedMs;
        const leftMs = this.#lastEventAtMs + policy.silenceMs - nowMs;
        // Events that came meanwhile are in the socket, which is read after the timers: wait for them, once.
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
