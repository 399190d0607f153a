/**
 * A follower's work queue, after that of a Kubernetes controller. An owner waits in it at most once, has one delivery at a time,
 * and is retried with its own backoff. Changes, scans and retries have separate lanes, so that none delays another.
 */
import { isDeepStrictEqual } from 'node:util';
import { concatMap, defer, EMPTY, finalize, type Observable, Subscription } from 'rxjs';
import { backoffMs, type Clock, type Random } from '@app/time';

export interface DeliveryPorts<State> {
  /** Emits the owner's list, as a QUORUM read shows it. */
  readonly read: (owner: string) => Observable<State>;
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
  /** False once this process is no longer responsible for the owners. */
  readonly isHeld: () => boolean;
  /** Whether no other process delivers the owners until then. */
  readonly isExclusive: boolean;
  /** Makes the source add all its owners again later, so that the queue can drop one. */
  readonly findAgain?: () => void;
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
  /** A delivery that takes longer counts as failed. It doubles each time, so that a slow handler succeeds in the end. */
  timeoutMs: number;
  /** True during a delivery and its backoff. */
  isBusy: boolean;
  /** Set if the last call may have overwritten the newer delivery of another process. It has no state if it failed. */
  unverified: { readonly state?: State } | null;
}

const RETRY_FIRST_MS = 500;
const RETRY_LONGEST_MS = 60_000;
/** A delivery that takes longer gives up its place in the lane. It is not cancelled, because its effect could still arrive. */
const STUCK_MS = 10_000;
const TIMEOUT_MS = 60_000;
/** A delivery is unsubscribed this long after its timeout. */
const FORGET_MS = 3_600_000;
const FAILING_MAX = 50_000;
const CHANGES_MAX = 10_000;
const SCANNED_MAX = 128;
/** For a call that has ended after its timeout, and may have overwritten its retry. */
const LATE_CALLS: BatchSource = { isHeld: () => true, isExclusive: false };

export class Deliveries<State> {
  /** The number of deliveries in progress. */
  running = 0;
  readonly #entries = new Map<string, Entry<State>>();
  readonly #urgent: Lane = { waiting: new Set(), restMs: 0, free: 32 };
  readonly #paced: Lane = { waiting: new Set(), restMs: 8, free: 4 };
  readonly #retries: Lane = { waiting: new Set(), restMs: 8, free: 4 };
  readonly #failing = new Set<string>();
  /** Not a Subscription, which takes linear time to remove a child. */
  readonly #work = new Set<Subscription>();
  #isStopped = false;
  #isStarting = false;
  #isDraining = false;

  constructor(private readonly ports: DeliveryPorts<State>) {}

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

  /** From now on, starts only the deliveries that no other process would repeat. */
  drain(): void {
    this.#isDraining = true;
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
        entry.batches = entry.batches.filter(({ source }) => source.isHeld());
        if (entry.unverified !== null || (entry.batches.length > 0 && !this.#isDraining)) this.#deliver(owner, entry, lane);
        else this.#forget(owner);
      }
    this.#isStarting = false;
  }

  #deliver(owner: string, entry: Entry<State>, lane: Lane): void {
    const { read, handle, onFailure } = this.ports;
    const batches = entry.batches.splice(0);
    const isExclusive = (): boolean => batches.some(({ source }) => source.isExclusive && source.isHeld());
    let called: { readonly state: State } | null = null;
    let isLate = false;
    const repeat = (): void => this.add([owner], { pending: 0, source: LATE_CALLS }, true);
    const delivery$ = defer(() => read(owner)).pipe(
      concatMap((state) => {
        const isOwed = entry.unverified !== null && !isDeepStrictEqual(entry.unverified, { state });
        if (!isOwed && !batches.some(({ source }) => source.isHeld())) return EMPTY;
        called = { state };
        return handle(owner, state);
      }),
    );
    const complete = (): void => {
      if (isLate) return repeat();
      // Without a call, the batches are no longer held, and their progress must not advance.
      if (called !== null) for (const batch of batches) batch.pending--;
      entry.unverified = isExclusive() ? null : called;
      entry.failures = 0;
      this.#failing.delete(owner);
      this.#requeue(owner, entry, this.#urgent);
    };
    const error = (cause: unknown): void => {
      if (isLate) return repeat();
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
    const leave = this.#occupy(lane, () => delivery.add(this.#after(entry.timeoutMs - STUCK_MS, timeOut)));
    const delivery: Subscription = this.#track(delivery$.pipe(finalize(leave)).subscribe({ complete, error }));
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

  /** Returns the function to call at the end of the delivery. */
  #occupy(lane: Lane, onStuck: () => void): () => void {
    const free = (): void => {
      lane.free++;
      this.#startWaiting();
    };
    lane.free--;
    this.running++;
    const stuck = this.#after(STUCK_MS, () => {
      onStuck();
      free();
    });
    return () => {
      this.running--;
      if (stuck.closed) return;
      stuck.unsubscribe();
      if (lane.restMs === 0) free();
      else this.#after(lane.restMs, free);
    };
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

function holdBack({ batches }: Entry<unknown>, batch: Batch): void {
  if (batches.some(({ source }) => source === batch.source)) batch.pending--;
  else batches.push(batch);
}
