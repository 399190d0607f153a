/**
 * Repeats writes and reads of some users at the store that does not serve them, to see how it does under their load. The device has had its
 * answer by then: what goes wrong here is counted, and costs it nothing. Calls beyond a limit are left out, so a slow store fills no memory.
 * What it misses comes later, with the copying of changed lists.
 */
import type { AddAllRequest, CallContext, Item, ListRequest, RowKey } from '@app/contracts';
import type { ListReply, ListStore, ListStoreRequest, WriteRequest } from '@app/list-store';
import { type Clock, LatencyHistogram } from '@app/time';
import { forkJoin, type Observable } from 'rxjs';
import { CallsByPlan } from './calls-by-plan.js';
import { type MigrationPlan, type MigrationPorts, otherSide } from './migration-plan.js';
import { writeUntilCertain } from './write-until-certain.js';

export interface ShadowCallsPorts extends MigrationPorts {
  readonly clock: Clock;
  /** Whether a user takes part in a share of the users, 0 to 1. Always the same ones, and all of them stay as the share grows. */
  readonly isIn: (share: number, user: string) => boolean;
}

/** Since the start of the process. */
export interface ShadowCounts {
  readonly done: number;
  readonly failed: number;
  /** Left out, because too many were under way or the plan had changed. */
  readonly skipped: number;
  /** Reads after which the two stores still had different lists when they were compared again. */
  readonly different: number;
  readonly latencies: LatencyHistogram;
}

type Counts = { -readonly [Name in keyof ShadowCounts]: ShadowCounts[Name] };

const UNDER_WAY_MAX = 256;
const TIMEOUT_MS = 5_000;
/** After this time a shadow write has arrived. */
const SETTLED_MS = 2_000;

export class ShadowCalls {
  readonly writes: Counts = { done: 0, failed: 0, skipped: 0, different: 0, latencies: new LatencyHistogram() };
  readonly reads: Counts = { done: 0, failed: 0, skipped: 0, different: 0, latencies: new LatencyHistogram() };
  /** Writes that wait for an earlier one to the same row: in another order they would have another effect. */
  readonly #waiting = new Map<string, (() => void)[]>();
  readonly #writesByPlan: CallsByPlan;
  #underWay = 0;

  constructor(private readonly ports: ShadowCallsPorts) {
    this.#writesByPlan = new CallsByPlan(ports.plan);
  }

  /** Whether no write of an earlier plan is under way. It could arrive after a change that both stores have. */
  get areWritesSettled(): boolean {
    return this.#writesByPlan.areSettled;
  }

  /** @param left the item as the write left it at the serving store */
  write({ table, row, item, operation }: WriteRequest, left: Item | null): void {
    const request = {
      table,
      row,
      item,
      operation,
      level: 'QUORUM',
      ...(left !== null && { writtenAtMs: left.writtenAtMs }),
    } as const;
    this.#repeatWrite(request, (store) => writeUntilCertain(store, request, () => this.#context()));
  }

  addAll(request: AddAllRequest): void {
    this.#repeatWrite(request, (store) => store.addAll(request, this.#context()));
  }

  /** Compares the first page of a list. */
  read({ table, row, limit, after, where, fromEnd }: ListRequest & ListStoreRequest, served: ListReply): void {
    const plan = this.ports.plan.value;
    if (!this.ports.isIn(plan.shadowReads, row) || after !== undefined || where !== undefined || fromEnd) return;
    const { old, new: next } = this.ports.sides;
    const page = (store: ListStore): Observable<ListReply> => store.list({ table, row, limit, level: 'QUORUM' }, this.#context());
    this.#run(this.reads, page(this.#other(plan)), (found) => {
      if (isSameList(found, served)) return;
      // Perhaps a write has not reached both yet.
      this.ports.clock.after(SETTLED_MS, () =>
        forkJoin([page(old.store), page(next.store)]).subscribe({
          next: ([one, other]) => void (isSameList(one, other) || this.reads.different++),
          error: () => void this.reads.failed++,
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
    if (waiting !== undefined && waiting.length >= UNDER_WAY_MAX) {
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
    if (this.#underWay >= UNDER_WAY_MAX) {
      counts.skipped++;
      return ended();
    }
    const { clock } = this.ports;
    const startMs = clock.monotonicMs();
    const end = (): void => {
      this.#underWay--;
      counts.latencies.record(clock.monotonicMs() - startMs);
      ended();
    };
    this.#underWay++;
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
    return {
      deadlineMs: this.ports.clock.monotonicMs() + TIMEOUT_MS,
      traceId: 'migration',
      priority: 'background',
      principal: { kind: 'service', name: 'migration' },
    };
  }
}

const isSameList = (a: Pick<ListReply, 'items'>, b: Pick<ListReply, 'items'>): boolean =>
  a.items.length === b.items.length &&
  a.items.every((item, at) => item.item === b.items[at]!.item && Buffer.compare(item.value, b.items[at]!.value) === 0);
