/**
 * A follower's work queue, after that of a Kubernetes controller. An owner waits in it at most once, is never delivered twice at the
 * same time, and is retried with its own backoff. Changes have their own lane, so that scans and retries do not delay them.
 */
import { isDeepStrictEqual } from 'node:util';
import { concatMap, defer, EMPTY, finalize, type Observable, Subscription } from 'rxjs';
import { backoffMs, type Clock, type Random } from '@app/time';

export interface DeliveryPorts<State> {
  /** Emits the owner's list, as a QUORUM read shows it. */
  readonly read: (owner: string) => Observable<State>;
  /** Has succeeded when it completes. */
  readonly handle: (owner: string, state: State) => Observable<unknown>;
  readonly onFailure: (error: unknown) => void;
  readonly clock: Clock;
  readonly random: Random;
}

/** A reason to deliver some owners. */
export interface Batch {
  /** The number of its owners that have not been delivered since they were added. */
  pending: number;
  /** The batches of one source are added in order, and an owner holds back only the earliest. */
  readonly source: {
    /** False once this process is no longer responsible for the owners. */
    readonly isHeld: boolean;
    /** Whether no other process delivers these owners. */
    readonly isExclusive: boolean;
  };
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
  /** True during a delivery and its backoff. */
  isBusy: boolean;
  /** Set if the last call may have overwritten the newer delivery of another process. It has no state if it failed. */
  unverified: { readonly state?: State } | null;
}

const RETRY_FIRST_MS = 500;
const RETRY_LONGEST_MS = 60_000;
/** A delivery that takes longer gives up its place in the lane. It is not cancelled, because its effect could still arrive. */
const STUCK_MS = 10_000;

export class Deliveries<State> {
  /** The number of deliveries in progress. */
  running = 0;
  readonly #entries = new Map<string, Entry<State>>();
  readonly #urgent: Lane = { waiting: new Set(), restMs: 0, free: 32 };
  readonly #paced: Lane = { waiting: new Set(), restMs: 8, free: 4 };
  readonly #work = new Subscription();
  #isStarting = false;
  #isDraining = false;

  constructor(private readonly ports: DeliveryPorts<State>) {}

  get pacedCount(): number {
    return this.#paced.waiting.size;
  }

  add(owners: readonly string[], batch: Batch, isUrgent: boolean): void {
    for (const owner of owners) {
      const entry = this.#entries.get(owner) ?? { batches: [], failures: 0, isBusy: false, unverified: null };
      this.#entries.set(owner, entry);
      batch.pending++;
      holdBack(entry, batch);
      if (entry.isBusy || this.#urgent.waiting.has(owner)) continue;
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
    this.#work.unsubscribe();
  }

  #startWaiting(): void {
    // A synchronous store and handler would otherwise recurse once for each owner.
    if (this.#isStarting || this.#work.closed) return;
    this.#isStarting = true;
    for (const lane of [this.#urgent, this.#paced])
      for (const owner of lane.waiting) {
        if (lane.free === 0) break;
        lane.waiting.delete(owner);
        const entry = this.#entries.get(owner)!;
        entry.batches = entry.batches.filter(({ source }) => source.isHeld);
        if (entry.unverified !== null || (entry.batches.length > 0 && !this.#isDraining)) this.#deliver(owner, entry, lane);
        else this.#entries.delete(owner);
      }
    this.#isStarting = false;
  }

  #deliver(owner: string, entry: Entry<State>, lane: Lane): void {
    const { read, handle, onFailure, random } = this.ports;
    const batches = entry.batches.splice(0);
    const isExclusive = (): boolean => batches.some(({ source }) => source.isExclusive);
    let called: { readonly state: State } | null = null;
    const delivery$ = defer(() => read(owner)).pipe(
      concatMap((state) => {
        const isOwed = entry.unverified !== null && !isDeepStrictEqual(entry.unverified, { state });
        if (!isOwed && !batches.some(({ source }) => source.isHeld)) return EMPTY;
        called = { state };
        return handle(owner, state);
      }),
    );
    const complete = (): void => {
      // Without a call, the batches are no longer held, and their progress must not advance.
      if (called !== null) for (const batch of batches) batch.pending--;
      entry.unverified = isExclusive() ? null : called;
      entry.failures = 0;
      this.#requeue(owner, entry, this.#urgent);
    };
    const error = (cause: unknown): void => {
      if (called !== null && (entry.unverified !== null || !isExclusive())) entry.unverified = {};
      for (const batch of [...batches, ...entry.batches.splice(0)]) holdBack(entry, batch);
      const delayMs = backoffMs(++entry.failures, RETRY_FIRST_MS, RETRY_LONGEST_MS, random.fraction());
      this.#after(delayMs, () => this.#requeue(owner, entry, this.#paced));
      onFailure(cause);
    };
    entry.isBusy = true;
    this.#work.add(delivery$.pipe(finalize(this.#occupy(lane))).subscribe({ complete, error }));
  }

  /** Returns the function to call at the end of the delivery. */
  #occupy(lane: Lane): () => void {
    const free = (): void => {
      lane.free++;
      this.#startWaiting();
    };
    lane.free--;
    this.running++;
    const stuck = this.#after(STUCK_MS, free);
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
    if (entry.batches.length === 0 && entry.unverified === null) return void this.#entries.delete(owner);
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
    this.#work.add(timer);
    return timer;
  }
}

function holdBack({ batches }: Entry<unknown>, batch: Batch): void {
  if (batches.some(({ source }) => source === batch.source)) batch.pending--;
  else batches.push(batch);
}
