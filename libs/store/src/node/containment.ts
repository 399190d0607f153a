/**
 * Limits the cost of a bug that the input checks (./input) have missed. Every replica runs the same code on the same data, so a
 * node that stopped for such a bug would stop in every zone, and again after each restart. A failure therefore costs the smallest
 * unit that cannot be trusted afterwards:
 *
 *     the request   if no state has changed yet
 *     the row       if it cannot be read even without a request (row-store.ts)
 *     the node      if an assertion fails while shared state is changing (store-error.ts)
 *
 * A quarantined row has no vote and takes no writes. Unlike a damaged row, it is not rewritten, because its records are intact and
 * the other replicas have no better ones. The quarantine is held only in memory, so a corrected release finds the row unchanged.
 */
import { type RowKey, TriptychError } from '@app/contracts';
import { RowNames } from '../core/row/row-names.js';

/** Totals since the node started. */
export interface ContainmentStats {
  /** Unexpected errors that failed one operation. */
  readonly faults: number;
  /** The stack trace of the latest one, or null. */
  readonly lastFault: string | null;
  /** Rows that this node cannot process, or cannot fetch because another node cannot. */
  readonly quarantinedRows: number;
  /** The first ten of those rows, as `table/row`. */
  readonly examples: readonly string[];
}

const EXAMPLES_MAX = 10;
const TRACE_MAX_LENGTH = 2_000;

export class Containment {
  /** By row id. */
  readonly quarantined = new Map<string, RowNames>();
  #faults = 0;
  #lastFault: string | null = null;

  /** @param onQuarantine also called when an earlier write of a quarantined row ends */
  constructor(
    private readonly onFault: (error: unknown) => void = () => {},
    private readonly onQuarantine: (key: RowKey) => void = () => {},
  ) {}

  /** Returns a TriptychError unchanged. Records any other error, and returns STORE_REQUEST_FAILED in its place. */
  contain = (error: unknown): TriptychError => {
    if (error instanceof TriptychError) return error;
    this.#faults++;
    this.#lastFault = String(error instanceof Error ? error.stack : error).slice(0, TRACE_MAX_LENGTH);
    this.onFault(error);
    return requestFailed('the store node could not process this request; its log has the cause', error);
  };

  /** Runs a task that changes no state. @throws only a TriptychError */
  attempt<T>(task: () => T): T {
    try {
      return task();
    } catch (error) {
      throw this.contain(error);
    }
  }

  quarantine({ table, row }: RowKey): void {
    const key = new RowNames(table, row);
    this.quarantined.set(key.id, key);
    this.onQuarantine(key);
  }

  /** @param slots a mask over the ring, with 1 for each selected slot */
  hasQuarantinedIn(slots: Uint8Array): boolean {
    for (const { slot } of this.quarantined.values()) if (slots[slot] === 1) return true;
    return false;
  }

  /** @param blocked the damaged rows whose rebuild has met a quarantine */
  stats(blocked: readonly RowKey[]): ContainmentStats {
    const elsewhere = blocked.filter(({ table, row }) => !this.quarantined.has(new RowNames(table, row).id));
    const rows = [...this.quarantined.values(), ...elsewhere];
    return {
      faults: this.#faults,
      lastFault: this.#lastFault,
      quarantinedRows: rows.length,
      examples: rows.slice(0, EXAMPLES_MAX).map(({ table, row }) => `${table}/${row}`),
    };
  }
}

export const requestFailed = (message: string, cause?: unknown): TriptychError =>
  new TriptychError('STORE_REQUEST_FAILED', message, {}, { cause });

export const rowQuarantined = ({ table, row }: RowKey): TriptychError =>
  requestFailed(`row ${row} of ${table} cannot be processed, and is quarantined`);

/** Whether the same operation would fail again, so that background work must continue without it. */
export const isContained = (error: unknown): boolean => error instanceof TriptychError && error.code === 'STORE_REQUEST_FAILED';
