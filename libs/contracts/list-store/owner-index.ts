/**
 * What an engine provides to find the rows of a declared list that hold an item. Each replica indexes its own rows, so the index
 * yields only candidates: two replicas can agree on a row that has lost the item. The caller confirms each with a quorum read.
 *
 * Source: Cassandra's storage-attached indexes (CEP-7).
 */
import type { Observable } from 'rxjs';
import { type CallContext, declaredListOf, sharedListOf, TriptychError } from '@app/contracts';

/** The rows `USER:LIST` or `GROUP@LIST` of a table of declared lists. */
export interface IndexedList {
  readonly table: string;
  /** The name under which the list is stored. */
  readonly list: string;
}

export interface IndexedItem extends IndexedList {
  readonly item: string;
}

export interface CandidatesRequest extends IndexedItem {
  /** The most rows that the page may have, at least 1. */
  readonly limit: number;
  /** `next` of the previous page. */
  readonly after?: string | undefined;
}

/** A page can be short or empty and still have `next`. */
export interface CandidatePage {
  /** Row names, in the engine's stable order. No name appears twice in the pages of one query. */
  readonly rows: readonly string[];
  /** An opaque cursor that works through any client of the store. Absent on the last page. */
  readonly next?: string;
}

export interface OwnerCount {
  readonly count: number;
  /** The fraction of the table to which `count` applies, above 0 and at most 1. */
  readonly coverage: number;
}

export interface OwnerIndex {
  /** Declares that the list's rows are indexed, and completes once the declaration is durable. It can be repeated at any time. */
  declare(list: IndexedList, context: CallContext): Observable<void>;
  /**
   * Returns rows that may hold the item. Within a region, the pages include every row whose add was acknowledged at QUORUM before
   * the first page was requested, and that still has the item. Fails with INDEX_NOT_READY until the index is complete, with
   * CURSOR_INVALID if `after` is not a cursor of this engine, and otherwise like `ListStore.list`. No error names a row.
   */
  candidates(request: CandidatesRequest, context: CallContext): Observable<CandidatePage>;
  /** Estimates the number of rows that hold the item. Fails with INDEX_NOT_READY or STORE_QUORUM_UNAVAILABLE. */
  estimate(request: IndexedItem, context: CallContext): Observable<OwnerCount>;
}

/** Returns an index whose calls all pass through `around`, which supplies the index that makes them. */
export const wrapOwnerIndex = (around: <T>(call: (index: OwnerIndex) => Observable<T>) => Observable<T>): OwnerIndex => ({
  declare: (list, context) => around((index) => index.declare(list, context)),
  candidates: (request, context) => around((index) => index.candidates(request, context)),
  estimate: (request, context) => around((index) => index.estimate(request, context)),
});

export function isRowOfList({ table, list }: IndexedList, row: string): boolean {
  return (declaredListOf({ table, row }) ?? sharedListOf({ table, row }))?.list === list;
}

export const foreignOwnersCursor = (): TriptychError =>
  new TriptychError(
    'CURSOR_INVALID',
    'the cursor was issued by another engine, before a migration; start again without a cursor',
  );
