/**
 * A follower's work queue, after that of a Kubernetes controller. An owner waits in it at most once, has one delivery at a time,
 * and is retried with its own backoff. Changes, scans and retries have separate lanes, so that none delays another.
 */
import { isDeepStrictEqual } from 'node:util';
import { concatMap, defer, EMPTY, finalize, type Observable, Subscription } from 'rxjs';
import { backoffMs, type Clock, type Random } from '@app/time';
import { HandlerRecord, HUNG_MAX_MS } from './handler-record.js';

export interface DeliveryPorts<State> {
  /** Emits the owner's list, as a QUORUM read shows it, or fails in time. Calls `onUnreadable` if a value does not fit the schema. */
  readonly read: (owner: string, onUnreadable: () => void) => Observable<State>;
  /** Has succeeded when it completes. */
  readonly handle: (owner: string, state: State) => Observable<unknown>;
  readonly onFailure: (error: unknown, owner?: string) => void;
  readonly clock: Clock;
  readonly random: Random;
  /** The number of failing owners that are kept in memory. */
  readonly failingMax?: number;
}

/** A reason to deliver some owners. */
export interface Batch {
  /** The number of its owners that have not been delivered since they were added. */
  pending: number;
  readonly source: BatchSource;
}

/** The batches of one source are added in order, and an owner holds back only the earliest. */
export interface BatchSource {
  /** Null for owners that any process may have. */
  readonly part: SourcePart | null;
  /** Whether no other process delivers the owners while the part is held. */
  readonly isExclusive: boolean;
  /** Makes the source add all its owners again later, so that the queue can drop one. */
  readonly findAgain?: () => void;
}

export interface SourcePart {
  /** False once this process is no longer responsible for the owners. */
  readonly isHeld: boolean;
  /** False once no further call may start, because the part is lost or is being handed over. */
  readonly isOpen: boolean;
  /** The number of calls in progress. */
  calls: number;
  noteUnreadable(): void;
}

interface Lane {
  readonly waiting: Set<string>;
  /** How long a delivery keeps its place after it has ended. */
  readonly restMs: number;
  free: number;
}

interface Entry<State> {
  batches: Batch[];
  failures: number;
  /** Whether one of those failures was the handler's, and not the read's. */
  hasFailedCall: boolean;
  /** A call that takes longer counts as failed. It doubles each time, so that a slow handler succeeds in the end. */
  timeoutMs: number;
  /** True during a delivery and its backoff. */
  isBusy: boolean;
  /** Set if the last call may have overwritten the newer delivery of another process. It has no state if it failed. */
  unverified: { readonly state?: State } | null;
}

const RETRY_FIRST_MS = 500;
const RETRY_LONGEST_MS = 60_000;
/** With more deliveries in progress, the handler's database is probably down, and hung calls give up their places slowly. */
const RUNNING_MAX = 1_000;
const TIMEOUT_MS = 60_000;
/** A delivery is unsubscribed this long after its timeout. */
const FORGET_MS = 3_600_000;
const FAILING_MAX = 50_000;
const CHANGES_MAX = 10_000;
const SCANNED_MAX = 128;
/** For a call that has ended after its timeout, and may have overwritten its retry. */
const LATE_CALLS: BatchSource = { part: null, isExclusive: false };

export class Deliveries<State> {
  /** The number of deliveries in progress. */
  running = 0;
  readonly #record: HandlerRecord;
  readonly #entries = new Map<string, Entry<State>>();
  readonly #urgent: Lane = { waiting: new Set(), restMs: 0, free: 32 };
  readonly #paced: Lane = { waiting: new Set(), restMs: 8, free: 4 };
  readonly #retries: Lane = { waiting: new Set(), restMs: 8, free: 4 };
  readonly #failing = new Set<string>();
  /** Not a Subscription, which takes linear time to remove a child. */
  readonly #work = new Set<Subscription>();
  #isStopped = false;
  #isStarting = false;

  constructor(private readonly ports: DeliveryPorts<State>) {
    this.#record = new HandlerRecord(ports.clock);
  }

  get isFailing(): boolean {
    return this.#record.isFailing;
  }

  get wantsChanges(): boolean {
    return this.#urgent.waiting.size < CHANGES_MAX;
  }

  get wantsScans(): boolean {
    return this.#paced.waiting.size < SCANNED_MAX;
  }

  add(owners: readonly string[], batch: Batch, isUrgent: boolean): void {
    for (const owner of owners) {
      const entry = this.#entries.get(owner) ?? {
        batches: [],
        failures: 0,
        hasFailedCall: false,
        timeoutMs: TIMEOUT_MS,
        isBusy: false,
        unverified: null,
      };
      this.#entries.set(owner, entry);
      batch.pending++;
      holdBack(entry, batch);
      if (entry.isBusy || entry.failures > 0 || this.#urgent.waiting.has(owner)) continue;
      if (isUrgent) this.#paced.waiting.delete(owner);
      (isUrgent ? this.#urgent : this.#paced).waiting.add(owner);
    }
    this.#startWaiting();
  }

  stop(): void {
    this.#isStopped = true;
    for (const work of this.#work) work.unsubscribe();
  }

  #startWaiting(): void {
    // A synchronous store and handler would otherwise recurse once for each owner.
    if (this.#isStarting || this.#isStopped) return;
    this.#isStarting = true;
    for (const lane of [this.#urgent, this.#paced, this.#retries])
      for (const owner of lane.waiting) {
        if (lane.free === 0) break;
        lane.waiting.delete(owner);
        const entry = this.#entries.get(owner)!;
        entry.batches = entry.batches.filter(isOpen);
        if (entry.unverified !== null || entry.batches.length > 0) this.#deliver(owner, entry, lane);
        else this.#forget(owner);
      }
    this.#isStarting = false;
  }

  #deliver(owner: string, entry: Entry<State>, lane: Lane): void {
    const { read, handle, onFailure, clock } = this.ports;
    const batches = entry.batches.splice(0);
    const parts = batches.flatMap(({ source }) => source.part ?? []);
    const isExclusive = (): boolean => batches.some(({ source }) => source.isExclusive && source.part?.isHeld);
    let called: { readonly state: State } | null = null;
    let calledAtMs = 0;
    let isLate = false;
    const repeat = (): void => this.add([owner], { pending: 0, source: LATE_CALLS }, true);
    const call = (state: State): Observable<unknown> => {
      const isOwed = entry.unverified !== null && !isDeepStrictEqual(entry.unverified, { state });
      if (!isOwed && !batches.some(isOpen)) return EMPTY;
      [called, calledAtMs] = [{ state }, clock.monotonicMs()];
      for (const part of parts) part.calls++;
      const hungMs = this.running > RUNNING_MAX ? HUNG_MAX_MS : this.#record.hungAfterMs;
      // A hung call is not cancelled, because its effect could still arrive.
      delivery.add(this.#after(hungMs, leave));
      delivery.add(this.#after(entry.timeoutMs, timeOut));
      delivery.add(() => parts.forEach((part) => part.calls--));
      return handle(owner, state);
    };
    const complete = (): void => {
      if (isLate) return repeat();
      // Without a call, the batches are no longer held, and their progress must not advance.
      if (called !== null) for (const batch of batches) batch.pending--;
      if (called !== null) this.#record.succeeded(calledAtMs);
      entry.unverified = isExclusive() ? null : called;
      [entry.failures, entry.hasFailedCall] = [0, false];
      this.#failing.delete(owner);
      this.#requeue(owner, entry, this.#urgent);
    };
    const error = (cause: unknown): void => {
      if (isLate) return repeat();
      if (called !== null) this.#record.failed(calledAtMs, entry.hasFailedCall);
      entry.hasFailedCall ||= called !== null;
      if (called !== null && (entry.unverified !== null || !isExclusive())) entry.unverified = {};
      for (const batch of [...batches, ...entry.batches.splice(0)]) holdBack(entry, batch);
      this.#retry(owner, entry);
      onFailure(cause, owner);
    };
    const timeOut = (): void => {
      error(new Error(`the handler has not completed within ${entry.timeoutMs / 1_000} s`));
      isLate = true;
      entry.timeoutMs = Math.min(2 * entry.timeoutMs, FORGET_MS);
      delivery.add(this.#after(FORGET_MS, () => delivery.unsubscribe()));
    };
    entry.isBusy = true;
    this.running++;
    const leave = this.#occupy(lane);
    const delivery = this.#track(new Subscription());
    delivery.add(() => {
      this.running--;
      leave();
    });
    const delivery$ = defer(() => read(owner, () => parts.forEach((part) => part.noteUnreadable()))).pipe(
      concatMap(call),
      finalize(() => delivery.unsubscribe()),
    );
    delivery.add(delivery$.subscribe({ complete, error }));
  }

  #retry(owner: string, entry: Entry<State>): void {
    const { failingMax = FAILING_MAX, random } = this.ports;
    if (this.#failing.add(owner).size > failingMax && entry.batches.every(({ source }) => source.findAgain)) {
      for (const batch of entry.batches) {
        batch.source.findAgain!();
        batch.pending--;
      }
      return this.#forget(owner);
    }
    const delayMs = backoffMs(++entry.failures, RETRY_FIRST_MS, RETRY_LONGEST_MS, random.fraction());
    this.#after(delayMs, () => this.#requeue(owner, entry, this.#retries));
  }

  #forget(owner: string): void {
    this.#entries.delete(owner);
    this.#failing.delete(owner);
  }

  /** Returns the function that gives up the place. Only its first call counts. */
  #occupy(lane: Lane): () => void {
    const free = (): void => {
      lane.free++;
      this.#startWaiting();
    };
    lane.free--;
    const place = new Subscription(() => (lane.restMs === 0 || this.#isStopped ? free() : this.#after(lane.restMs, free)));
    return () => place.unsubscribe();
  }

  #requeue(owner: string, entry: Entry<State>, lane: Lane): void {
    entry.isBusy = false;
    if (entry.batches.length === 0 && entry.unverified === null) return this.#forget(owner);
    lane.waiting.add(owner);
    this.#startWaiting();
  }

  #after(delayMs: number, task: () => void): Subscription {
    const timer = new Subscription(
      this.ports.clock.after(delayMs, () => {
        timer.unsubscribe();
        task();
      }),
    );
    return this.#track(timer);
  }

  #track(work: Subscription): Subscription {
    this.#work.add(work);
    work.add(() => this.#work.delete(work));
    return work;
  }
}

const isOpen = ({ source }: Batch): boolean => source.part?.isOpen ?? true;

function holdBack({ batches }: Entry<unknown>, batch: Batch): void {
  if (batches.some(({ source }) => source === batch.source)) batch.pending--;
  else batches.push(batch);
}
