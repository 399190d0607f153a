/**
 * A dual write is acknowledged only once both stores have it, so that either store can serve afterwards.
 *
 * The write goes to the serving store first, and then to the other store. Afterwards, the item is read from both. The two
 * versions can differ if two devices changed the item concurrently and their writes reached the stores in different orders. In
 * that case the serving store's version is copied to the other store, so devices never see a spurious change. The last writer is
 * also the last to compare the versions, so the stores converge.
 *
 * A write with an unknown outcome is retried in the store where it started, because only that store can tell whether a later
 * write has undone it. If a cutover has happened in the meantime and the write has not been undone, it is then sent to the new
 * serving store as a new write.
 */
import {
  type CallContext,
  type FieldChange,
  STORED_TABLES,
  type Item,
  type RowKey,
  TriptychError,
  withFields,
} from '@app/contracts';
import { type PendingWrite, sameOperation, UncertainWrite, type WriteReply, type WriteRequest } from '@app/list-store';
import { catchError, concatMap, forkJoin, map, type Observable, of, throwError } from 'rxjs';
import { startedElsewhere } from './foreign-data.js';
import { hasSameContent } from './list-difference.js';
import { type MigrationPlan, type MigrationSide, otherSide, type Side } from './migration-plan.js';
import { HALF_DONE, isHalfDoneAt, readReply, writeOne } from './write-one.js';

type Sides = Readonly<Record<Side, MigrationSide>>;
type ItemKey = RowKey & { readonly item: string };

/**
 * Fails with the errors of a write. If only the second store fails, the error is STORE_WRITE_UNCERTAIN, and a retry completes the
 * write there.
 */
export function dualWrite(
  sides: Sides,
  plan: MigrationPlan,
  request: WriteRequest,
  context: CallContext,
): Observable<WriteReply> {
  const { table, row, item, operation, pending } = request;
  const key = { table, row, item };
  const [first, second] = [sides[plan.serving], sides[otherSide(plan.serving)]];
  if (pending !== undefined && (isHalfDoneAt(second, pending) || second.made(pending.delta))) {
    return writeOne(second, request, context).pipe(
      concatMap(() => readItem(second, key, context)),
      concatMap((now) => {
        if (operation.kind === 'update' && sameOperation(pending.operation, operation) && !hasFields(now, operation.fields)) {
          // Later updates reach this store as whole values, so it cannot tell which fields they wrote.
          return makeEqual(first, second, request, context).pipe(concatMap(() => throwError(startedElsewhere)));
        }
        if (isUndone(request, now)) return readReply(first, request, context);
        // The first attempt has passed the condition, and has made it false.
        const { pending: _, condition: __, ...anew } = request;
        return dualWrite(sides, plan, { ...anew, ...(now !== null && { writtenAtMs: now.writtenAtMs, isCopy: true }) }, context);
      }),
    );
  }
  return writeOne(first, request, context).pipe(
    concatMap((reply) => {
      const copied$ =
        pending === undefined
          ? second.store.write(copyOfWrite(request, reply.item), context)
          : readItem(first, key, context).pipe(concatMap((now) => replace(second, key, now, false, context)));
      return copied$.pipe(
        catchError(ignoreRejection),
        concatMap(() => makeEqual(first, second, request, context)),
        map(() => reply),
        catchError((error: unknown) => {
          const left: PendingWrite = { ...key, operation, delta: HALF_DONE[first.engine], result: reply.item };
          throw new UncertainWrite('STORE_WRITE_UNCERTAIN', halfDoneMessage(error), {}, left, reply.seen, { cause: error });
        }),
      );
    }),
  );
}

/**
 * Returns the write that has the same effect in another store. An update becomes a set, because it cannot be given a date, and the
 * other store may lack the item.
 * @param result the item in the serving store after the write
 */
export function copyOfWrite({ table, row, item, operation, refreshAtMs }: WriteRequest, result: Item | null): WriteRequest {
  const copy = { table, row, item, operation, level: 'QUORUM' } as const;
  if (result === null) return operation.kind === 'update' ? { ...copy, operation: { kind: 'remove' } } : copy;
  const { value, writtenAtMs } = result;
  return {
    ...copy,
    writtenAtMs,
    isCopy: true,
    ...(refreshAtMs !== undefined && { refreshAtMs: writtenAtMs }),
    ...(operation.kind === 'update' && { operation: { kind: 'add', value } }),
  };
}

function isUndone({ table, operation, pending }: WriteRequest, now: Item | null): boolean {
  if (operation.kind === 'remove') return now !== null;
  if (now === null) return true;
  const isRetriedSet = operation.kind === 'add' && replacesValues(table) && sameOperation(pending!.operation, operation);
  return isRetriedSet && Buffer.compare(now.value, operation.value) !== 0;
}

const hasFields = (item: Item | null, fields: readonly FieldChange[]): boolean =>
  item !== null && Buffer.compare(withFields(item.value, fields), withFields(item.value, [])) === 0;

/** Returns whether an add replaces the value of an existing item. Such an item is copied in place, which keeps its position. */
export const replacesValues = (table: string): boolean =>
  STORED_TABLES.some(({ name, siblings }) => name === table && siblings === 'latest');

export function halfDoneMessage(error: unknown): string {
  // An operator must fix a missing table, and the error message explains how.
  const remedy = error instanceof TriptychError && error.code === 'STORE_TABLE_UNKNOWN' ? `: ${error.message}` : '';
  return `the write may have reached only one of the two stores${remedy}`;
}

/** Ignores a rejection by the second store, such as a missing neighbour. The comparison that follows resolves the difference. */
export function ignoreRejection(error: unknown): Observable<null> {
  const { applied } = error as { readonly applied?: string };
  return applied === 'no' ? of(null) : throwError(() => error);
}

/**
 * Copies the item until both stores agree. The first attempt is a plain add. In a set, later attempts remove the item first, because
 * adding an existing item leaves its old value in place.
 * @param rewrites the number of attempts so far
 */
function makeEqual(
  source: MigrationSide,
  target: MigrationSide,
  request: WriteRequest,
  context: CallContext,
  rewrites = 0,
): Observable<null> {
  const { table, row, item, refreshAtMs } = request;
  const key = { table, row, item };
  return forkJoin([readItem(source, key, context), readItem(target, key, context)]).pipe(
    concatMap(([wanted, found]) => {
      // After two attempts, ignore the date. A store replaces a date that is far ahead of its clock, so the dates may never
      // agree.
      if (isSame(wanted, found, rewrites > 1)) return of(null);
      // Concurrent refreshes make the dates differ. One more refresh keeps the position, which a removal would lose.
      const copied$: Observable<unknown> =
        refreshAtMs !== undefined && wanted !== null && isSame(wanted, found, true) && !replacesValues(table)
          ? target.store.write(copyOfWrite({ ...request, operation: { kind: 'add', value: wanted.value } }, wanted), context)
          : replace(target, key, wanted, rewrites === 0, context);
      return copied$.pipe(concatMap(() => makeEqual(source, target, request, context, rewrites + 1)));
    }),
  );
}

const readItem = ({ store }: MigrationSide, { table, row, item }: ItemKey, context: CallContext): Observable<Item | null> =>
  store.get({ table, row, items: [item], level: 'QUORUM' }, context).pipe(map(({ items }) => items[0] ?? null));

function replace(
  { store }: MigrationSide,
  key: ItemKey,
  wanted: Item | null,
  inPlace: boolean,
  context: CallContext,
): Observable<unknown> {
  const removed$ = store.write({ ...key, operation: { kind: 'remove' }, level: 'QUORUM' }, context);
  if (wanted === null) return removed$;
  const { value, writtenAtMs } = wanted;
  const added$ = store.write({ ...key, operation: { kind: 'add', value }, writtenAtMs, isCopy: true, level: 'QUORUM' }, context);
  return inPlace || replacesValues(key.table) ? added$ : removed$.pipe(concatMap(() => added$));
}

export const isSame = (a: Item | null, b: Item | null, anyDate: boolean): boolean =>
  a === null || b === null ? a === b : hasSameContent(a, anyDate ? { ...b, writtenAtMs: a.writtenAtMs } : b);
