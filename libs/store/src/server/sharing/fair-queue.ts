/**
 * Holds back one application's reads, its writes or its followers' reads, so that they wait here instead of in the sockets, event
 * loops and logs that all callers share. Each row may have a small cost in flight, and so may the whole queue while the node has
 * other callers. The rows that are waiting are served round robin, in rounds at least a millisecond apart.
 *
 * A window needs no setting, unlike a rate: a call ends only when the replicas have done their part, so the window slides at the
 * speed of the cluster, whatever its hardware. Windows and rests run on idle time, which excludes most of the event loop's lag. On
 * a saturated node, calls would otherwise expire from their window faster than they end.
 *
 * A write counts from its PREPARE until the end of its COMMIT, which never waits if it follows a PREPARE on this node. That matters
 * most for writes of one item: N concurrent writes leave N versions, each of which lists the N versions that it superseded.
 */
import type { Observable, Subscriber } from 'rxjs';
import { TriptychError } from '@app/contracts';
import { type Cancel, type Clock, InFlightList, type RateLimit } from '@app/time';
import type { CallKind } from './call-costs.js';
import { CostWindow, type WindowPolicy } from './cost-window.js';
import type { CallCounter } from './call-counter.js';
import { DirectObservable, type RowResults, RunningCall, Share } from './running-call.js';

/** 16 small writes, or a few full pages. */
const ROW_WINDOW: WindowPolicy = { size: 4_000, periodMs: 50 };
const QUEUE_WINDOW: WindowPolicy = { size: 8_000, periodMs: 25 };
/** Added for a write of the same item as the row's previous write. */
const SAME_ITEM_COST = 750;
/**
 * A row whose calls have been waiting for a whole period of its window is hot. While the node has other work, a hot row rests after
 * each window. Its calls then share packets and disk syncs, and leave the replicas idle in between.
 */
const REST_MS = 10;
/** Follows once if a call is still in flight, because slow replicas work through the whole first rest. */
const LONG_REST_MS = 30;
/** Idle time runs at least a fifth as fast as real time, so abandoned calls expire even if others keep the node busy. */
const EXCLUDED_LAG = 0.8;
/** A call waits for at most half of its time, so that it is rejected before it can time out and count against a circuit. */
const WAIT_MAX_MS = 1_000;
/** 5,000 watches, 8,000 small writes, or 64 MB of values. */
const WAITING_COST_MAX = 2_000_000;
/** Above this, rows that have a call waiting get no more. Hot rows then cannot take all 512 permits of a client's circuit. */
const CROWDED = 384;

export interface FairCall<T> {
  readonly step: CallKind<never>['step'];
  readonly cost: number;
  readonly rowId: string;
  readonly item: string | undefined;
  /** Whether the call spends its time waiting for other regions. */
  readonly isFar: boolean;
  readonly deadlineMs: number;
  readonly counter: CallCounter;
  readonly begin: () => Observable<T>;
}

interface Waiting {
  readonly call: FairCall<unknown>;
  readonly subscriber: Subscriber<unknown>;
  readonly untilMs: number;
  readonly leave: () => void;
}

interface Row extends RowResults {
  readonly window: CostWindow;
  waiting: InFlightList<Waiting> | null;
  lastItem: string | undefined;
  /** Whether its own window or rest has last kept its calls waiting. */
  isBusy: boolean;
  hotFromIdleMs: number;
  restsUntilIdleMs: number;
  /** The rests since its last call began. */
  restCount: number;
  keepUntilMs: number;
}

export class FairQueue {
  readonly #window = new CostWindow(QUEUE_WINDOW);
  #rows = new Map<string, Row>();
  #sweepAtCount = 0;
  /** The rows with waiting calls, in round-robin order. */
  readonly #rotation = new Set<Row>();
  #waitingCount = 0;
  #waitingCost = 0;
  /** Whether rows are waiting for the queue's window or rate, so that a new call must not overtake them. */
  #isBacklogged = false;
  /** Whether the last round has used up the rate. */
  #isRateSpent = false;
  #round = 0;
  #nextRoundMs = Infinity;
  /** How far idle time was behind at the last round. */
  #lagMs = 0;
  #cancelRound: Cancel = () => {};
  /** When a call last passed the waiting calls of other rows. */
  #lastPassedMs = -Infinity;

  /**
   * @param contention the time until which the node counts as having other callers
   * @param preferred while one of these queues has a backlog, this one runs a single call at a time
   */
  constructor(
    private readonly clock: Clock,
    private readonly rate: Pick<RateLimit, 'perSecond' | 'waitMs' | 'spend'>,
    private readonly contention: { readonly untilMs: number },
    private readonly preferred: readonly FairQueue[] = [],
  ) {}

  /**
   * Begins the call now or later, or fails with TOO_MANY_REQUESTS without having begun it. A call that is unsubscribed or out of time
   * while it waits never begins (F23). Subscribe at once.
   */
  run<T>(call: FairCall<T>, nowMs: number): Observable<T> {
    return new DirectObservable<T>((subscriber) => {
      const row = this.#rows.get(call.rowId) ?? this.#addRow(call.rowId, nowMs);
      const rowHasRoom = row.window.hasRoom(this.#idleMs(nowMs), this.#round);
      const hasRoom = this.#hasRoom(nowMs);
      // The newest share is taken, so that those of abandoned PREPAREs are left to expire.
      const prepared = call.step === 'commit' ? row.prepared.pop() : undefined;
      if (prepared !== undefined) return this.#begin(call, subscriber, row, nowMs, prepared);
      call.counter.count(nowMs);
      if (row.waiting === null) row.isBusy = !rowHasRoom;
      if (!rowHasRoom || !hasRoom || row.waiting !== null || this.#isBacklogged)
        return this.#enqueue(call, subscriber, row, nowMs);
      if (this.#waitingCount > 0) this.#lastPassedMs = nowMs;
      this.#begin(call, subscriber, row, nowMs);
    });
  }

  awaitsCommit(rowId: string): boolean {
    return (this.#rows.get(rowId)?.prepared.length ?? 0) > 0;
  }

  /** Converts a time to idle time, which slows down while a round is overdue. */
  #idleMs(nowMs: number): number {
    return nowMs - this.#lagMs - EXCLUDED_LAG * Math.max(0, nowMs - this.#nextRoundMs);
  }

  #hasRoom(nowMs: number): boolean {
    if (!this.#window.hasRoom(this.#idleMs(nowMs), this.#round) && nowMs < this.contention.untilMs) return false;
    for (const queue of this.preferred) if (queue.#isBacklogged && !this.#window.isEmpty) return false;
    return this.rate.waitMs(nowMs) === 0;
  }

  #begin<T>(call: FairCall<T>, subscriber: Subscriber<T>, row: Row, nowMs: number, prepared?: Share): void {
    let cost = call.cost + row.valuesCost;
    if (prepared !== undefined) {
      cost = Math.max(cost, prepared.cost);
      prepared.release(false);
    } else if (this.rate.perSecond !== Infinity) this.rate.spend(1, nowMs);
    if (call.step === 'prepare') {
      if (call.item !== undefined && call.item === row.lastItem) cost += SAME_ITEM_COST;
      row.lastItem = call.item;
    }
    row.keepUntilMs = nowMs + (call.step === 'prepare' || row.prepared.length > 0 ? WAIT_MAX_MS : 2 * ROW_WINDOW.periodMs);
    const running = new RunningCall(subscriber, call.step, row, new Share(cost, row.window, call.isFar ? null : this.#window));
    subscriber.add(running);
    try {
      call.begin().subscribe(running);
    } catch (error) {
      running.error(error);
    }
    running.isBeginning = false;
  }

  #enqueue(call: FairCall<unknown>, subscriber: Subscriber<unknown>, row: Row, nowMs: number): void {
    if (this.#waitingCost >= WAITING_COST_MAX || (row.waiting !== null && this.#waitingCount >= CROWDED))
      return this.#reject(call, subscriber, row);
    const waitMs = Math.min(WAIT_MAX_MS, (call.deadlineMs - nowMs) / 2);
    const cancelTimeout = this.clock.after(waitMs, () => this.#reject(call, subscriber, row));
    if (row.waiting === null) {
      row.hotFromIdleMs = this.#idleMs(nowMs) + ROW_WINDOW.periodMs;
      this.#serveAt(nowMs + this.rate.waitMs(nowMs) + 1, nowMs);
    }
    const waiting = (row.waiting ??= new InFlightList());
    const leave = (): void => {
      if (!waiting.remove(entry)) return;
      cancelTimeout();
      this.#waitingCount--;
      this.#waitingCost -= call.cost;
      if (waiting.oldest !== undefined) return;
      row.waiting = null;
      this.#rotation.delete(row);
    };
    const entry = waiting.add({ call, subscriber, untilMs: nowMs + waitMs, leave });
    this.#rotation.add(row);
    this.#waitingCount++;
    this.#waitingCost += call.cost;
    call.counter.delayed++;
    subscriber.add(leave);
  }

  #serveAt(atMs: number, nowMs: number): void {
    if (atMs >= this.#nextRoundMs) return;
    this.#cancelRound();
    this.#nextRoundMs = atMs;
    this.#cancelRound = this.clock.after(atMs - nowMs, () => this.#serve());
  }

  #serve(): void {
    const nowMs = this.clock.monotonicMs();
    this.#lagMs = nowMs - this.#idleMs(nowMs);
    this.#nextRoundMs = Infinity;
    this.#isBacklogged = false;
    this.#round++;
    const waitedMs = this.rate.waitMs(nowMs);
    const isShared = nowMs < Math.max(this.contention.untilMs, this.#lastPassedMs + WAIT_MAX_MS);
    // The iteration reaches a row again after it has moved to the end.
    for (const row of this.#rotation) {
      if ((this.#isBacklogged = !this.#hasRoom(nowMs))) break;
      if ((row.isBusy = this.#holdBack(row, nowMs, isShared))) continue;
      const { call, subscriber, untilMs, leave } = row.waiting!.oldest!;
      leave();
      row.restCount = 0;
      if (this.#rotation.delete(row)) this.#rotation.add(row);
      // After a freeze, this timer can run before the call's timeout does.
      if (this.clock.monotonicMs() >= untilMs) this.#reject(call, subscriber, row);
      else this.#begin(call, subscriber, row, nowMs);
    }
    this.#isRateSpent = this.#isBacklogged && this.rate.waitMs(nowMs) > 0;
    if (this.#rotation.size === 0) return;
    // Reads and writes share the rate. The queue that has just used it lets the other one go first.
    const waitMs = this.rate.waitMs(nowMs);
    const yieldMs = waitMs > waitedMs ? 1 : 0;
    this.#serveAt(nowMs + Math.max(1, waitMs) + yieldMs, nowMs);
  }

  /** Returns whether this round must skip a row, and begins a rest if one is due. */
  #holdBack(row: Row, nowMs: number, isShared: boolean): boolean {
    const idleMs = this.#idleMs(nowMs);
    if (idleMs < row.restsUntilIdleMs) return true;
    const isFull = !row.window.hasRoom(idleMs, this.#round);
    if (!isShared || idleMs < row.hotFromIdleMs) return isFull;
    const outlastedRest = row.restCount === 1 && !row.window.isEmpty;
    if (!isFull && !outlastedRest) return false;
    row.restCount++;
    row.restsUntilIdleMs = idleMs + (outlastedRest ? LONG_REST_MS : REST_MS);
    return true;
  }

  #reject({ counter }: FairCall<unknown>, subscriber: Subscriber<unknown>, row: Row): void {
    counter.rejected++;
    const { list } = counter;
    const message = `too many calls to ${list} are waiting in the store${this.#causeOfWait(row)}`;
    subscriber.error(new TriptychError('TOO_MANY_REQUESTS', message, { list }));
  }

  #causeOfWait({ isBusy }: Row): string {
    if (this.#isRateSpent || this.rate.waitMs(this.clock.monotonicMs()) > 0)
      return `; the application is limited to ${this.rate.perSecond} calls per second`;
    return isBusy ? "; one owner's list is busy" : '';
  }

  #addRow(id: string, nowMs: number): Row {
    if (this.#rows.size >= this.#sweepAtCount) {
      const kept = new Map<string, Row>();
      for (const [keptId, row] of this.#rows) if (row.waiting !== null || nowMs < row.keepUntilMs) kept.set(keptId, row);
      this.#rows = kept;
      this.#sweepAtCount = 2 * (kept.size + 1);
    }
    const window = new CostWindow(ROW_WINDOW);
    const row: Row = {
      window,
      waiting: null,
      prepared: [],
      lastItem: undefined,
      valuesCost: 0,
      isBusy: false,
      hotFromIdleMs: 0,
      restsUntilIdleMs: 0,
      restCount: 0,
      keepUntilMs: nowMs,
    };
    this.#rows.set(id, row);
    return row;
  }
}
