/** Drives a ListStore as a single user, advancing virtual time until each call completes. */
import { EMPTY, type Observable, type Subscription } from 'rxjs';
import {
  assert,
  type CallContext,
  type ConsistencyLevel,
  type Item,
  type ListRequest,
  type NewItem,
  type Operation,
  type TriptychError,
} from '@app/contracts';
import type { SimClock } from '@app/time';
import { UncertainBatch } from '../batch.js';
import type {
  ClearReply,
  ItemResult,
  ListStore,
  PendingBatch,
  PendingWrite,
  Retention,
  RowEvent,
  WriteAllReply,
  WriteFailure,
  WriteReply,
  WriteRequest,
} from '../list-store.js';
import type { OwnerIndex } from '../owner-index.js';

export interface ListStoreHarness {
  readonly store: ListStore;
  readonly clock: SimClock;
  /** Makes the next write, batch or clear fail with an unknown outcome, whether `applied` or not. Required only for retries. */
  loseNextReply?(applied: boolean): void;
  /** Makes the store discard its change history but keep the rows. */
  forgetSteps(): void;
  /** Releases the harness's resources. */
  close?(): void;
}

const ANSWER_WITHIN_MS = 5_000;
const SETTLE_MS = 500;
const encoder = new TextEncoder();

/** Converts Buffers, which a store may return, to plain Uint8Arrays for comparison. */
const plainItem = (item: Item): Item => ({ ...item, value: Uint8Array.from(item.value) });

function withPlainBytes<T>(reply: T): T {
  const { item, items, results } = reply as { item?: Item | null; items?: readonly (Item | null)[]; results?: ItemResult[] };
  return {
    ...reply,
    ...(results && { results: results.map(withPlainBytes) }),
    ...(item && { item: plainItem(item) }),
    ...(items && { items: items.map((one) => one && plainItem(one)) }),
  };
}

/** Observes a watch and maintains a copy of the list from its events. */
export class Watching {
  subscription!: Subscription;
  /** Events since the last `take`, such as "full a b", "added c", "removed a + moved b", or an error code. */
  readonly heard: string[] = [];
  seen: Uint8Array | undefined;
  readonly list = new Map<string, Item>();

  next(event: RowEvent): void {
    this.seen = event.seen;
    if (event.kind === 'full') {
      this.heard.push(['full', ...event.items.map(({ item }) => item)].join(' '));
      this.list.clear();
      for (const item of event.items) this.list.set(item.item, plainItem(item));
      return;
    }
    this.heard.push(event.changes.map(({ kind, item }) => `${kind} ${item}`).join(' + '));
    for (const change of event.changes) {
      if (change.kind === 'removed') this.list.delete(change.item);
      else this.list.set(change.item, plainItem(change.now));
    }
  }

  error(error: unknown): void {
    this.heard.push((error as TriptychError).code ?? String(error));
  }

  complete(): void {
    this.heard.push('complete');
  }

  take(): string[] {
    return this.heard.splice(0);
  }

  /** Ordered by position. */
  get items(): Item[] {
    const compare = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);
    return [...this.list.values()].sort((a, b) => compare(a.position, b.position) || compare(a.item, b.item));
  }
}

export class ListStoreDriver {
  /** Applied to all subsequent requests. */
  options: Pick<WriteRequest, 'level' | 'fallback' | 'seen' | 'condition'> & {
    refreshAtMs?: number;
    forLimits?: true;
    isCopy?: true;
  } = { level: 'QUORUM' };
  table = 'favorites';
  row = 'user-7';
  readonly #harness: ListStoreHarness;
  #lastValue = 0;

  /** @param levels the consistency levels that the engine supports */
  constructor(
    harness: ListStoreHarness,
    readonly levels: readonly ConsistencyLevel[],
  ) {
    this.#harness = harness;
  }

  get clock(): SimClock {
    return this.#harness.clock;
  }

  get ownerIndex(): OwnerIndex | undefined {
    return this.#harness.store.ownerIndex;
  }

  serviceContext(): CallContext {
    return { ...this.#context(), priority: 'background', principal: { kind: 'service', name: 'contract' } };
  }

  /** Returns an add operation with a unique value. */
  add(): { readonly kind: 'add'; readonly value: Uint8Array } {
    return { kind: 'add', value: encoder.encode(`value-${++this.#lastValue}`) };
  }

  added(...items: readonly string[]): void {
    for (const item of items) this.answer(this.write(item, this.add()));
  }

  write(item: string, operation: Operation, pending?: PendingWrite, writtenAtMs?: number): Observable<WriteReply> {
    const request = {
      table: this.table,
      row: this.row,
      item,
      operation,
      ...this.options,
      ...(writtenAtMs !== undefined && { writtenAtMs }),
    };
    return this.#harness.store.write(pending === undefined ? request : { ...request, pending }, this.#context());
  }

  addAll(...items: readonly (string | Omit<NewItem, 'value'>)[]): ReturnType<ListStore['addAll']> {
    const newItems = items.map((item) => ({ ...(typeof item === 'string' ? { item } : item), value: this.add().value }));
    const { isCopy } = this.options;
    return this.#harness.store.addAll(
      { table: this.table, row: this.row, items: newItems, ...(isCopy && { isCopy }) },
      this.#context(),
    );
  }

  addAllIfNew(...names: readonly string[]): ReturnType<ListStore['addAll']> {
    const items = names.map((item) => ({ item, value: this.add().value }));
    return this.#harness.store.addAll({ table: this.table, row: this.row, items, onlyIfNew: true }, this.#context());
  }

  /** An add that is given by name gets a unique value, which differs between a batch and its retry. */
  writeAll(
    { add = [], remove = [] }: { readonly add?: readonly (string | NewItem)[]; readonly remove?: readonly string[] },
    pending?: PendingBatch,
  ): Observable<WriteAllReply> {
    const items = add.map((item) => (typeof item === 'string' ? { item, value: this.add().value } : item));
    const request = { table: this.table, row: this.row, ...this.options, add: items, remove, pending };
    return this.#harness.store.writeAll(request, this.#context());
  }

  clear(pending?: PendingBatch, within?: readonly Uint8Array[]): Observable<ClearReply> {
    return this.#harness.store.clear({ table: this.table, row: this.row, ...this.options, pending, within }, this.#context());
  }

  page(
    request: { limit: number; after?: Item; row?: string; table?: string; fromEnd?: true } & Pick<
      ListRequest,
      'before' | 'whole' | 'withTotal'
    >,
  ): ReturnType<ListStore['list']> {
    const { after, ...rest } = request;
    const cursor: Pick<ListRequest, 'after'> =
      after === undefined ? {} : { after: { position: after.position, item: after.item } };
    return this.#harness.store.list({ table: this.table, row: this.row, ...this.options, ...rest, ...cursor }, this.#context());
  }

  get(...items: readonly string[]): ReturnType<ListStore['get']> {
    return this.#harness.store.get({ table: this.table, row: this.row, items, ...this.options }, this.#context());
  }

  evict(items: readonly Item[], seen: Uint8Array): ReturnType<Retention['evict']> {
    return this.#harness.store.retention!.evict({ table: this.table, row: this.row, items, seen }, this.#context());
  }

  /** Returns undefined if the store does not support lists with limits. */
  clocks(): number[] | undefined {
    return this.#harness.store.retention?.clocks(this.#context()).map(({ wallMs$ }) => this.#settle(wallMs$).value!);
  }

  /** @internal */
  hints(): Observable<boolean> {
    return this.#harness.store.hints?.([{ table: this.table, row: this.row }]) ?? EMPTY;
  }

  /** Starts a watch and waits for its first events. `until` is its deadline, in ms from now. */
  watch(seen?: Uint8Array, until = Infinity): Watching {
    const watching = new Watching();
    const request = { table: this.table, row: this.row, ...(seen && { seen }) };
    const context = { ...this.#context(), deadlineMs: until === Infinity ? until : this.clock.monotonicMs() + until };
    watching.subscription = this.#harness.store.watch(request, context).subscribe(watching);
    this.clock.advance(SETTLE_MS);
    return watching;
  }

  /** Advances time until watchers have received the last write. */
  settle(): void {
    this.clock.advance(SETTLE_MS);
  }

  forgetSteps(): void {
    this.#harness.forgetSteps();
  }

  /** Reads the whole list in one page. */
  itemsInFull(): readonly Item[] {
    return this.answer(this.page({ limit: 500 })).items;
  }

  items(): string[] {
    return this.itemsInFull().map(({ item }) => item);
  }

  found(item: string): Item | null {
    return this.answer(this.get(item)).items[0]!;
  }

  /** Sends a write whose reply is lost, and returns the pending write from its error. */
  lose(item: string, operation: Operation, applied: boolean): PendingWrite {
    const { code, pending } = this.lost(item, operation, applied);
    assert(pending !== undefined, `${code} must carry the pending write`);
    return { ...pending, result: pending.result && plainItem(pending.result) };
  }

  lost(item: string, operation: Operation, applied: boolean): WriteFailure {
    assert(this.#harness.loseNextReply !== undefined, "a harness without loseNextReply must list 'continues writes' in notKept");
    this.#harness.loseNextReply(applied);
    return this.failure(this.write(item, operation)) as WriteFailure;
  }

  /** Runs a batch or a clear whose reply is lost, and returns its error. */
  lostBatch(call$: Observable<unknown>, applied: boolean): UncertainBatch {
    assert(this.#harness.loseNextReply !== undefined, "a harness without loseNextReply must list 'continues batches' in notKept");
    this.#harness.loseNextReply(applied);
    const error = this.failure(call$);
    assert(error instanceof UncertainBatch, `${error.code} must carry the pending batch`);
    return error;
  }

  answer<T>(call$: Observable<T>): T {
    const { value, error } = this.#settle(call$);
    if (error !== undefined) throw error;
    return withPlainBytes(value!);
  }

  failure(call$: Observable<unknown>): TriptychError {
    const { error } = this.#settle(call$);
    assert(error !== undefined, 'expected the call to fail');
    return error as TriptychError;
  }

  /** Returns every notification that the subscriber received, with errors as their codes. */
  endingOf(call$: Observable<unknown>): string[] {
    return this.#settle(call$).heard;
  }

  /** Advances time until all calls in flight have ended. */
  rest(): void {
    this.clock.advance(ANSWER_WITHIN_MS);
  }

  #settle<T>(call$: Observable<T>): { heard: string[]; value?: T; error?: unknown } {
    const settled: { heard: string[]; value?: T; error?: unknown } = { heard: [] };
    let over = false;
    call$.subscribe({
      next: (value) => {
        settled.heard.push('value');
        settled.value = value;
      },
      error: (error: unknown) => {
        settled.heard.push((error as TriptychError).code ?? String(error));
        settled.error = error;
        over = true;
      },
      complete: () => {
        settled.heard.push('complete');
        over = true;
      },
    });
    assert(
      this.clock.runUntil(() => over, ANSWER_WITHIN_MS),
      `no response within ${ANSWER_WITHIN_MS} ms`,
    );
    return settled;
  }

  #context(): CallContext {
    return {
      deadlineMs: this.clock.monotonicMs() + ANSWER_WITHIN_MS,
      traceId: 'contract',
      priority: 'write',
      principal: { kind: 'device', name: 'user-7' },
    };
  }
}
