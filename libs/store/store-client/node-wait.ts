/**
 * A process's waiting call to one node, which it repeats for as long as it needs the node. The call bypasses the circuits: its
 * duration says nothing about the node's health, and a node of 0.4.0 always fails it.
 */
import {
  type JournalRequest,
  PATTERNS,
  type RingMember,
  type RowKey,
  serviceContext,
  TriptychError,
  WAIT_MAX_MS,
  WAIT_SPACING_MS,
  type WaitReply,
  type WaitRequest,
} from '@app/contracts';
import { backoffMs, type Cancel, type Clock, outsideCallers, pollTimers, type Random } from '@app/time';
import { last, map, Subscription } from 'rxjs';
import type { StoreTransport } from './store-transport.js';

/** How long a reply may take after the node has stopped waiting. */
const REPLY_TIMEOUT_MS = 2_000;
/** A node reports no lag while it holds the call, even if the follower is frozen. A live follower replaces its call sooner. */
const JOURNAL_WAIT_MAX_MS = 15_000;
const RETRY_MAX_MS = 5_000;
/** For a node of 0.4.0. */
const UNSUPPORTED_RETRY_MS = 30_000;

export interface NodeWaitPorts {
  readonly nodeName: string;
  readonly transport: StoreTransport;
  readonly clock: Clock;
  readonly random: Random;
}

/** A follower's cursors on one node. */
export interface JournalWait {
  readonly request: JournalRequest;
  /** Called when the journal has grown, or the call has failed. */
  readonly wake: () => void;
}

export interface NewDigest {
  /** The id of the row. */
  readonly id: string;
  /** Whether the node has reported no digest of the row before. */
  readonly isFirst: boolean;
}

function checkedReply(payload: unknown): WaitReply {
  const { epoch, digests, areQuiet, woken } = (payload ?? {}) as Partial<WaitReply>;
  if ([epoch, woken].every(Number.isSafeInteger) && [digests, areQuiet].every(Array.isArray)) return payload as WaitReply;
  throw new TriptychError('WIRE_PROTOCOL', 'The response to a waiting call is malformed.');
}

export class NodeWait {
  /** The node's epoch. Null unless the last call has succeeded. */
  epoch: number | null = null;
  readonly journals = new Set<JournalWait>();
  /** By the id of the row. */
  #rows: ReadonlyMap<string, RowKey> = new Map();
  /** These outlast a failure, so that a reconnection causes no reads. */
  readonly #digests = new Map<string, string | null>();
  #call: Subscription | null = null;
  #cancelTimer: Cancel | null = null;
  #timerDueMs = 0;
  #notBeforeMs = -Infinity;
  #failures = 0;

  /** @param onOutcome called after each reply or failure */
  constructor(
    readonly member: RingMember,
    private readonly ports: NodeWaitPorts,
    private readonly onOutcome: (digests: readonly NewDigest[], woken: number) => void,
  ) {}

  /** Whether a call would fail, or must not be made yet after a failure. */
  get isFailing(): boolean {
    const { clock, transport } = this.ports;
    return transport.isDown(this.member) || (this.#failures > 0 && clock.monotonicMs() < this.#notBeforeMs);
  }

  /** Whether the node will report the next change of the row. */
  covers(id: string): boolean {
    return this.epoch !== null && this.digestOf(id) !== null;
  }

  /** Returns the digest that the node has last reported for the row, if any. */
  digestOf(id: string): string | null {
    return this.#digests.get(id) ?? null;
  }

  setRows(rows: ReadonlyMap<string, RowKey>): void {
    const hasNew = [...rows.keys()].some((id) => !this.#rows.has(id));
    const isSame = !hasNew && rows.size === this.#rows.size;
    this.#rows = rows;
    for (const id of this.#digests.keys()) if (!rows.has(id)) this.#digests.delete(id);
    if (!isSame) this.#callIn(hasNew ? 0 : WAIT_SPACING_MS);
  }

  addJournal(journal: JournalWait): Cancel {
    this.journals.add(journal);
    this.#callIn(0);
    // The follower may be back in a moment, and one call then replaces two.
    return () => {
      if (this.journals.delete(journal)) this.#callIn(WAIT_SPACING_MS);
    };
  }

  stop(): void {
    this.#cancelTimer?.();
    this.#call?.unsubscribe();
    this.#wakeJournals([...this.journals]);
  }

  #callIn(delayMs: number, timers: Pick<Clock, 'after'> = this.ports.clock): void {
    const nowMs = this.ports.clock.monotonicMs();
    const dueMs = Math.max(nowMs + delayMs, this.#notBeforeMs);
    if (this.#cancelTimer !== null && this.#timerDueMs < dueMs && delayMs > 0) return;
    this.#cancelTimer?.();
    this.#timerDueMs = dueMs;
    // The call serves all subscribers, and does not belong to the one that has changed it.
    this.#cancelTimer = outsideCallers.runInAsyncScope(() => timers.after(dueMs - nowMs, () => this.#replaceCall()));
  }

  #replaceCall(): void {
    const { transport, clock, nodeName } = this.ports;
    this.#cancelTimer = null;
    this.#call?.unsubscribe();
    if (this.#rows.size + this.journals.size === 0) return void (this.epoch = null);
    const [rows, journals] = [[...this.#rows], [...this.journals]];
    const isKnown = this.epoch !== null && rows.every(([id]) => this.#digests.has(id));
    const waitMaxMs = journals.length > 0 ? JOURNAL_WAIT_MAX_MS : WAIT_MAX_MS;
    const request: WaitRequest = {
      waitMs: isKnown ? waitMaxMs : 0,
      epoch: this.epoch ?? 0,
      rows: rows.map(([id, { table, row }]) => ({ table, row, digest: this.digestOf(id) })),
      journals: journals.map((journal) => journal.request),
    };
    const context = serviceContext(nodeName, clock.monotonicMs() + request.waitMs + REPLY_TIMEOUT_MS);
    const ids = rows.map(([id]) => id);
    const call = (this.#call = new Subscription());
    call.add(
      transport
        .call(this.member, PATTERNS.wait, request, context)
        .pipe(last(), map(checkedReply))
        .subscribe({
          next: (reply) => this.#replied(reply, ids, journals),
          error: (error: TriptychError) => this.#failed(error),
        }),
    );
  }

  #replied({ epoch, digests, areQuiet, woken }: WaitReply, ids: readonly string[], journals: readonly JournalWait[]): void {
    const changed: NewDigest[] = [];
    for (const [at, id] of ids.entries()) {
      const digest = digests[at] ?? null;
      if (!this.#rows.has(id) || this.#digests.get(id) === digest) continue;
      if (digest !== null) changed.push({ id, isFirst: this.digestOf(id) === null });
      this.#digests.set(id, digest);
    }
    this.epoch = epoch;
    this.#failures = 0;
    this.#notBeforeMs = this.ports.clock.monotonicMs() + WAIT_SPACING_MS;
    this.#callIn(0);
    this.onOutcome(changed, woken);
    this.#wakeJournals(journals.filter((_, at) => !areQuiet[at]));
  }

  #failed({ code }: TriptychError): void {
    const { clock, random } = this.ports;
    const pauseMs = backoffMs(++this.#failures, WAIT_SPACING_MS, RETRY_MAX_MS, random.fraction());
    this.epoch = null;
    this.#notBeforeMs = clock.monotonicMs() + (code === 'ROUTE_UNKNOWN' ? UNSUPPORTED_RETRY_MS : WAIT_SPACING_MS) + pauseMs;
    this.#callIn(0, pollTimers(clock));
    this.onOutcome([], 0);
    this.#wakeJournals([...this.journals]);
  }

  #wakeJournals(journals: readonly JournalWait[]): void {
    for (const journal of journals) if (this.journals.delete(journal)) journal.wake();
  }
}
