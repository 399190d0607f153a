/**
 * Makes a list in the target equal to the list in the source, while users may be changing both.
 *
 * Each pass reads the source, then the target, and applies the difference. Passes repeat until there is no difference. A
 * concurrent write can make one pass wrong: for example, the pass may remove a film that was just added to both stores. The next
 * pass corrects this, because it reads the source again. The last pass writes nothing, so its result is correct, and later writes
 * by users reach both stores.
 */
import { type CallContext, type Item, ITEMS_AT_ONCE_MAX, type Operation, type RowKey, TriptychError } from '@app/contracts';
import { chunksOf, type ListStore, readList } from '@app/list-store';
import { catchError, concatMap, defer, EMPTY, from, map, type Observable, of, throwError, toArray } from 'rxjs';
import { type ListDifference, listDifference, type ListStep } from './list-difference.js';
import { writeUntilCertain } from './write-until-certain.js';

export interface ListCopyPorts {
  readonly source: Pick<ListStore, 'list'>;
  readonly target: Pick<ListStore, 'list' | 'write' | 'addAll'>;
  /** Returns the context for the next call. */
  readonly context: () => CallContext;
}

/** A list that still differs after this many passes is left for later. */
const PASSES_MAX = 10;
/** After this many passes, differences in dates alone are tolerated. */
const DATES_PASSES = 2;

export interface RepairedList {
  /** The difference that the first pass found. */
  readonly found: ListDifference;
  /** False if users kept changing the list, so that it must be retried later. */
  readonly isEqual: boolean;
}

/** Fails with the errors of the stores. Retrying is safe, and continues with the remaining differences. */
export function repairList(ports: ListCopyPorts, key: RowKey): Observable<RepairedList> {
  const target: ListCopyPorts['target'] = {
    list: (request, context) => ports.target.list(request, context),
    write: (request, context) => ports.target.write({ ...request, isCopy: true }, context),
    addAll: (request, context) => ports.target.addAll({ ...request, isCopy: true }, context),
  };
  const pass = (number: number, first?: ListDifference): Observable<RepairedList> =>
    compareLists(ports, key).pipe(
      concatMap((difference) => {
        const found = first ?? difference;
        // A store always replaces a date that is far ahead of its clock, so rewriting such an item does not help. After a few
        // passes, tolerate the two steps (a remove and an add) for each item that differs only in its date.
        const isEqual = difference.steps.length === (number > DATES_PASSES ? 2 * difference.redated.length : 0);
        if (isEqual || number === PASSES_MAX) return of({ found, isEqual });
        const appended = lastAdds(difference.steps);
        const steps = difference.steps.slice(0, difference.steps.length - appended.length);
        return applySteps({ ...ports, target }, key, steps, appended).pipe(concatMap(() => pass(number + 1, found)));
      }),
    );
  return defer(() => pass(1));
}

/** Emits the current difference between the source and the target. */
export function compareLists(
  { source, target, context }: Omit<ListCopyPorts, 'target'> & { readonly target: Pick<ListStore, 'list'> },
  key: RowKey,
): Observable<ListDifference> {
  return readList(source, key, context).pipe(
    concatMap((wanted) => readList(target, key, context).pipe(map((present) => listDifference(wanted, present)))),
  );
}

/**
 * Applies the steps `before`, writes the `items` in batches, applies the steps `after`, and emits once. If a concurrent write
 * invalidates a step, this stops early but still emits, because the next pass finds the remaining differences.
 */
export function applySteps(
  ports: Omit<ListCopyPorts, 'source'>,
  key: RowKey,
  before: readonly ListStep[],
  items: readonly Item[],
  after: readonly ListStep[] = [],
): Observable<unknown> {
  const apply = (step: ListStep) => () => applyStep(ports, key, step);
  const add = (chunk: readonly Item[]) => () => {
    const added = chunk.map(({ item, value, writtenAtMs }) => ({ item, value, writtenAtMs }));
    return ports.target.addAll({ ...key, level: 'QUORUM', items: added }, ports.context());
  };
  return from([...before.map(apply), ...chunksOf(items, ITEMS_AT_ONCE_MAX).map(add), ...after.map(apply)]).pipe(
    concatMap((write) => write()),
    catchError((error: unknown) => (isOvertaken(error) ? EMPTY : throwError(() => error))),
    toArray(),
  );
}

const isOvertaken = (error: unknown): boolean =>
  error instanceof TriptychError && (error.code === 'NEIGHBOUR_NOT_FOUND' || error.code === 'ITEM_NOT_FOUND');

/** Returns the trailing run of consecutive adds, which can be written in one batch. */
function lastAdds(steps: readonly ListStep[]): Item[] {
  const items: Item[] = [];
  let next: string | undefined;
  for (const step of steps.toReversed()) {
    if (step.kind !== 'add' || (next !== undefined && step.item.item !== next)) break;
    items.push(step.item);
    next = step.after ?? '';
  }
  return items.reverse();
}

function applyStep({ target, context }: Omit<ListCopyPorts, 'source'>, key: RowKey, step: ListStep): Observable<unknown> {
  const write = (item: string, operation: Operation, writtenAtMs?: number): Observable<unknown> =>
    writeUntilCertain(
      target,
      { ...key, item, operation, level: 'QUORUM', ...(writtenAtMs !== undefined && { writtenAtMs }) },
      context,
    );
  if (step.kind === 'remove') return write(step.item, { kind: 'remove' });
  const placement = step.after === null ? 'first' : { after: step.after };
  if (step.kind === 'move') return write(step.item, { kind: 'move', placement });
  const { item, value, writtenAtMs } = step.item;
  return write(item, { kind: 'add', value, placement }, writtenAtMs);
}
