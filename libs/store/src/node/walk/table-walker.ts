/**
 * The way in which a running node walks its table: with a cursor by key or by token, one slice at a time. Each slice waits for the
 * scheduler. While the table is cold, the pool that loads the rows of requests (cold-rows.ts) first loads what the slice will read.
 *
 * A cursor is valid only within its slice, and rows can change between two slices.
 */
import type { RowKey, TriptychError } from '@app/contracts';
import type { Cancel, Clock } from '@app/time';
import { RowKeys } from '../../core/row/row-keys.js';
import type { RowNames } from '../../core/row/row-names.js';
import type { Scheduler, WorkKind } from '../../ports/scheduler.js';
import type { StorageEngine } from '../../ports/storage-engine.js';
import type { Containment } from '../containment.js';
import { KeyCursor, positionAfter } from './key-cursor.js';
import { type PrefixPage, prefixPage, type PrefixSpan } from './prefix-page.js';
import { indexKeysOf, type RingSpan, tokenCursor } from './token-cursor.js';

export interface TableWalkerPorts {
  /** @internal */
  readonly engine: Pick<StorageEngine, 'scan' | 'prefetcher'>;
  readonly scheduler: Scheduler;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly contain: Containment['contain'];
}

interface Slice {
  readonly kind: WorkKind;
  /** Without a delay, the slice may run and settle before the call returns. */
  readonly delayMs?: number | undefined;
}

export interface KeySlice extends Slice {
  /** The position of an earlier cursor, or the row to resume after. Null for the first row. */
  readonly from: Uint8Array | RowKey | null;
  /** Called when the slice begins. */
  readonly budgetBytes: () => number;
}

export interface TokenSlice extends Slice, RingSpan {
  /** How many rows the reader expects to pass. The pool loads no more than these. */
  readonly rowCount: number;
  /** Whether the reader needs a row's records, and not just its name. Default: true. */
  readonly needsRecords?: (row: RowKey) => boolean;
}

export interface PrefixSlice extends Slice, PrefixSpan {
  /** The most keys to read. */
  readonly keyCount: number;
}

/** Called once, unless the slice is cancelled: with what the reader has returned, or with null and what it has thrown. */
export type SettleSlice<T> = (result: T | null, error?: TriptychError) => void;

/** While clients are using the node, a cursor by key stops after this long, because each page that it misses blocks them. */
const KEY_SLICE_MAX_MS = 2;
const INDEX_LEAVES_AHEAD = 16;
/** A request that shares a pool thread with a walk waits for no more than these reads. */
const KEYS_PER_LOAD = 8;

export class TableWalker {
  constructor(private readonly ports: TableWalkerPorts) {}

  get isCold(): boolean {
    return this.ports.engine.prefetcher?.isNeeded() === true;
  }

  /** The pool loads only the first page of the slice, because nothing tells which keys follow it. */
  byKey<T>(slice: KeySlice, read: (cursor: KeyCursor) => T, settle: SettleSlice<T>): Cancel {
    const { engine } = this.ports;
    const from = slice.from instanceof Uint8Array ? slice.from : slice.from === null ? undefined : positionAfter(slice.from);
    const open = (): KeyCursor => new KeyCursor(engine, from, slice.budgetBytes(), this.#timeLimit());
    return this.#run(slice, [() => (from === undefined ? [] : [from])], () => read(open()), settle);
  }

  /** Reads a page of the span. The pool loads its start. */
  byPrefix<T>(slice: PrefixSlice, read: (page: PrefixPage) => T, settle: SettleSlice<T>): Cancel {
    const page = (): PrefixPage => prefixPage(this.ports.engine, slice, slice.keyCount, this.#timeLimit());
    return this.#run(slice, [() => [slice.after ?? slice.prefix]], () => read(page()), settle);
  }

  byToken<T>(slice: TokenSlice, read: (cursor: Iterable<RowNames>) => T, settle: SettleSlice<T>): Cancel {
    const { engine } = this.ports;
    const { rowCount, needsRecords = (): boolean => true } = slice;
    const indexKeys = (): Uint8Array[] => firstOf(indexKeysOf(slice), INDEX_LEAVES_AHEAD);
    const rowKeys = (): Uint8Array[] => firstOf(tokenCursor(engine, slice), rowCount).filter(needsRecords).map(headerKeyOf);
    return this.#run(slice, [indexKeys, rowKeys], () => read(tokenCursor(engine, slice)), settle);
  }

  /** Reads the rows that a peer's cursor has found. */
  atRows<T>(slice: Slice & { readonly rows: readonly RowKey[] }, read: () => T, settle: SettleSlice<T>): Cancel {
    return this.#run(slice, [() => slice.rows.map(headerKeyOf)], read, settle);
  }

  /** Returns the test of whether a cursor by key that begins now must stop. */
  #timeLimit(): () => boolean {
    const { scheduler, clock } = this.ports;
    const untilMs = scheduler.isServing ? clock.monotonicMs() + KEY_SLICE_MAX_MS : null;
    return () => untilMs !== null && clock.monotonicMs() >= untilMs;
  }

  /** @param loads each returns keys to load, once those of the previous one are in memory */
  #run<T>({ kind, delayMs }: Slice, loads: (() => Uint8Array[])[], read: () => T, settle: SettleSlice<T>): Cancel {
    const { engine, scheduler, contain } = this.ports;
    // A step can begin the next one before it has returned its own Cancel, so all are kept.
    const cancels: Cancel[] = [];
    const attempt = <R>(task: () => R, next: (result: R) => void): void => {
      let result: R;
      try {
        result = task();
      } catch (error) {
        return settle(null, contain(error));
      }
      next(result);
    };
    const load = (keys: Uint8Array[]): void => {
      if (keys.length > 0) cancels.push(engine.prefetcher!.prefetch(keys.splice(0, KEYS_PER_LOAD), () => load(keys)));
      else cancels.push(scheduler.run(kind, step));
    };
    const step = (): void => (loads.length > 0 && this.isCold ? attempt(loads.shift()!, load) : attempt(read, settle));
    cancels.push(delayMs === undefined ? scheduler.run(kind, step) : scheduler.after(kind, delayMs, step));
    return () => cancels.forEach((cancel) => cancel());
  }
}

const headerKeyOf = ({ table, row }: RowKey): Uint8Array => new RowKeys(table, row).header();

/** Returns up to `count` values, and takes no more than that from the source. */
export function firstOf<T>(values: Iterable<T>, count: number): T[] {
  const first: T[] = [];
  for (const value of values) if (first.push(value) >= count) break;
  return first;
}
