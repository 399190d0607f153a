/**
 * Shadow traffic: repeats some users' writes and reads on the store that is not serving, to test it under real load. The device
 * already has its response, so failures are only counted. Calls beyond a limit are skipped, so that a slow store cannot exhaust
 * memory. The next copy round supplies any writes that were missed.
 */
import { type AddAllRequest, type CallContext, type Item, type ListRequest, type RowKey, serviceContext } from '@app/contracts';
import type {
  ClearRequest,
  ItemResult,
  ListReply,
  ListStore,
  ListStoreRequest,
  PendingBatch,
  WriteAllRequest,
  WriteRequest,
} from '@app/list-store';
import { type Clock, LatencyHistogram } from '@app/time';
import { forkJoin, type Observable } from 'rxjs';
import { CallsByPlan } from './calls-by-plan.js';
import { copyOf } from './dual-batch.js';
import { copyOfWrite } from './dual-write.js';
import { type MigrationPlan, type MigrationPorts, otherSide } from './migration-plan.js';
import { untilCertain, writeUntilCertain } from './write-until-certain.js';

export interface ShadowCallsPorts extends MigrationPorts {
  readonly clock: Clock;
  /**
   * Returns whether a user is within a fraction (0 to 1) of all users. The selection is stable: raising the fraction never drops
   * a user.
   */
  readonly isIn: (share: number, user: string) => boolean;
}

/** Totals since the process started. */
export interface ShadowCounts {
  readonly done: number;
  readonly failed: number;
  /** Calls that were skipped because too many were in flight or the plan had changed. */
  readonly skipped: number;
  /** Reads whose results differed, and still differed when both stores were compared again. */
  readonly different: number;
  readonly latencies: LatencyHistogram;
}

type Counts = { -readonly [Name in keyof ShadowCounts]: ShadowCounts[Name] };

const IN_FLIGHT_MAX = 256;
const TIMEOUT_MS = 5_000;
/** The time allowed for a shadow write to arrive. */
const SETTLED_MS = 2_000;

export class ShadowCalls {
  readonly writes: Counts = { done: 0, failed: 0, skipped: 0, different: 0, latencies: new LatencyHistogram() };
  readonly reads: Counts = { done: 0, failed: 0, skipped: 0, different: 0, latencies: new LatencyHistogram() };
  /** Writes that are queued behind an earlier write to the same row, because their order matters. */
  readonly #waiting = new Map<string, (() => void)[]>();
  readonly #writesByPlan: CallsByPlan;
  #inFlight = 0;

  constructor(private readonly ports: ShadowCallsPorts) {
    this.#writesByPlan = new CallsByPlan(ports.plan);
  }

  /** True if no shadow write is in flight under an earlier plan. Such a write could overwrite a later dual write. */
  get areWritesSettled(): boolean {
    return this.#writesByPlan.areSettled;
  }

  /** @param left the item's state in the serving store after the write */
  write(served: WriteRequest, left: Item | null): void {
    const request = copyOfWrite(served, left);
    this.#repeatWrite(request, (store) => writeUntilCertain(store, request, () => this.#context()));
  }

  /** @param results the results in the serving store. A retry is not repeated, because its items may have changed since */
  writeAll(request: WriteAllRequest, results: readonly ItemResult[]): void {
    if (request.pending !== undefined) return;
    const copy = copyOf(request, results);
    if (copy === null) return;
    this.#repeatWrite(copy, (store) =>
      untilCertain((pending?: PendingBatch) => store.writeAll({ ...copy, pending }, this.#context())),
    );
  }

  clear({ table, row, pending: retried }: ClearRequest): void {
    if (retried !== undefined) return;
    const copy = { table, row, level: 'QUORUM' } as const;
    this.#repeatWrite(copy, (store) =>
      untilCertain((pending?: PendingBatch) => store.clear({ ...copy, pending }, this.#context())),
    );
  }

  addAll(request: AddAllRequest): void {
    this.#repeatWrite(request, (store) => store.addAll(request, this.#context()));
  }

  /** Repeats a read of a list's first page, and compares the results. */
  read({ table, row, limit, after, where, fromEnd, whole }: ListRequest & ListStoreRequest, served: ListReply): void {
    const plan = this.ports.plan.value;
    if (!this.ports.isIn(plan.shadowReads, row) || after !== undefined || where !== undefined || fromEnd || whole) return;
    const { old, new: next } = this.ports.sides;
    const page = (store: ListStore): Observable<ListReply> => store.list({ table, row, limit, level: 'QUORUM' }, this.#context());
    this.#run(this.reads, page(this.#other(plan)), (found) => {
      if (isSameList(found, served)) return;
      // A write may not have reached both stores yet, so compare again later.
      this.ports.clock.after(SETTLED_MS, () =>
        forkJoin([page(old.store), page(next.store)]).subscribe({
          next: ([one, other]) => {
            if (!isSameList(one, other)) this.reads.different++;
          },
          error: () => {
            this.reads.failed++;
          },
        }),
      );
    });
  }

  #other({ serving }: MigrationPlan): ListStore {
    return this.ports.sides[otherSide(serving)].store;
  }

  #repeatWrite({ table, row }: RowKey, call: (store: ListStore) => Observable<unknown>): void {
    const plan = this.ports.plan.value;
    if (!this.ports.isIn(plan.shadowWrites, row)) return;
    const id = `${table}/${row}`;
    const waiting = this.#waiting.get(id);
    if (waiting !== undefined && waiting.length >= IN_FLIGHT_MAX) {
      this.writes.skipped++;
      return;
    }
    const over = this.#writesByPlan.begin(plan);
    const ended = (): void => {
      over();
      const next = this.#waiting.get(id)?.shift();
      if (next === undefined) this.#waiting.delete(id);
      else next();
    };
    const start = (): void => {
      if (plan === this.ports.plan.value) return this.#run(this.writes, call(this.#other(plan)), () => {}, ended);
      this.writes.skipped++;
      ended();
    };
    if (waiting !== undefined) return void waiting.push(start);
    this.#waiting.set(id, []);
    start();
  }

  #run<T>(counts: Counts, call$: Observable<T>, use: (value: T) => void, ended: () => void = () => {}): void {
    if (this.#inFlight >= IN_FLIGHT_MAX) {
      counts.skipped++;
      return ended();
    }
    const { clock } = this.ports;
    const startMs = clock.monotonicMs();
    const end = (): void => {
      this.#inFlight--;
      counts.latencies.record(clock.monotonicMs() - startMs);
      ended();
    };
    this.#inFlight++;
    call$.subscribe({
      next: use,
      error: () => {
        counts.failed++;
        end();
      },
      complete: () => {
        counts.done++;
        end();
      },
    });
  }

  #context(): CallContext {
    return serviceContext('migration', this.ports.clock.monotonicMs() + TIMEOUT_MS);
  }
}

const isSameList = (a: Pick<ListReply, 'items'>, b: Pick<ListReply, 'items'>): boolean =>
  a.items.length === b.items.length &&
  a.items.every((item, at) => item.item === b.items[at]!.item && Buffer.compare(item.value, b.items[at]!.value) === 0);
