/**
 * Makes a list in one store equal to the same list in another one, while users may be changing both.
 *
 * It reads the source first and then the target, carries out what differs, and begins again until it finds no difference. A change by a user
 * that reaches the source and then the target can make one pass wrong, for instance remove a film that has just been added to both. The next
 * pass sees that, since it reads the source anew. So the last pass, which writes nothing, is right, and later changes by users reach both.
 */
import { type CallContext, type Item, ITEMS_AT_ONCE_MAX, type Operation, type RowKey, TriptychError } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import {
  catchError,
  concatMap,
  defer,
  EMPTY,
  expand,
  from,
  ignoreElements,
  last,
  map,
  type Observable,
  of,
  reduce,
  throwError,
} from 'rxjs';
import { type ListDifference, listDifference, type ListStep } from './list-difference.js';
import { writeUntilCertain } from './write-until-certain.js';

export interface ListCopyPorts {
  readonly source: Pick<ListStore, 'list'>;
  readonly target: Pick<ListStore, 'list' | 'write' | 'addAll'>;
  /** Terms of the next call. */
  readonly context: () => CallContext;
  /** Leave items alone that only the target has: for a source that does not claim to be complete, such as a file. Default: remove them. */
  readonly keepsExtra?: boolean;
}

const PAGE = 500;
/** A list that users change during this many passes in a row is left for later. */
const PASSES_MAX = 10;
/** After so many passes, items may differ in their dates. */
const DATES_PASSES = 2;

export interface RepairedList {
  /** What differed at first. */
  readonly found: ListDifference;
  /** False if users changed the list all the time, so that it has to be tried again later. */
  readonly isEqual: boolean;
}

/** Errors: those of the stores. Nothing is lost then: trying again goes on with what still differs. */
export function repairList(ports: ListCopyPorts, key: RowKey): Observable<RepairedList> {
  const pass = (number: number, first?: ListDifference): Observable<RepairedList> =>
    compareLists(ports, key).pipe(
      concatMap((difference) => {
        const found = first ?? difference;
        // A store corrects dates that are far ahead of its own clock, however often they are written.
        const isEqual = difference.steps.length === (number > DATES_PASSES ? 2 * difference.redated.length : 0);
        if (isEqual || number === PASSES_MAX) return of({ found, isEqual });
        return carryOut(ports, key, difference).pipe(concatMap(() => pass(number + 1, found)));
      }),
    );
  return defer(() => pass(1));
}

/** How the target differs from the source now. Items that it may keep are no difference. */
export function compareLists(
  { source, target, context, keepsExtra }: Omit<ListCopyPorts, 'target'> & { readonly target: Pick<ListStore, 'list'> },
  key: RowKey,
): Observable<ListDifference> {
  return readList(source, key, context).pipe(
    concatMap((wanted) =>
      readList(target, key, context).pipe(
        map((present) => listDifference(wanted, keepsExtra ? commonItems(present, wanted) : present)),
      ),
    ),
  );
}

function commonItems(present: readonly Item[], wanted: readonly Item[]): Item[] {
  const names = new Set(wanted.map(({ item }) => item));
  return present.filter(({ item }) => names.has(item));
}

/** All items in order, at QUORUM. */
export function readList(store: Pick<ListStore, 'list'>, key: RowKey, context: () => CallContext): Observable<Item[]> {
  const page = (after?: Item) =>
    store.list(
      { ...key, level: 'QUORUM', limit: PAGE, ...(after && { after: { position: after.position, item: after.item } }) },
      context(),
    );
  return defer(() => page()).pipe(
    expand(({ items, more }) => (more && items.length > 0 ? page(items.at(-1)) : EMPTY)),
    reduce<{ readonly items: readonly Item[] }, Item[]>((all, { items }) => {
      all.push(...items);
      return all;
    }, []),
  );
}

/** Emits once it is over, also if a user's change got in its way: then the next pass finds what is left. */
function carryOut(ports: ListCopyPorts, key: RowKey, { steps }: ListDifference): Observable<null> {
  const appended = lastAdds(steps);
  const writes = steps.slice(0, steps.length - appended.length).map((step) => () => carryOutStep(ports, key, step));
  for (let at = 0; at < appended.length; at += ITEMS_AT_ONCE_MAX) {
    const items = appended
      .slice(at, at + ITEMS_AT_ONCE_MAX)
      .map(({ item, value, writtenAtMs }) => ({ item, value, writtenAtMs }));
    writes.push(() => ports.target.addAll({ ...key, level: 'QUORUM', items }, ports.context()));
  }
  return from(writes).pipe(
    concatMap((write) => write()),
    catchError((error: unknown) => (isOvertaken(error) ? EMPTY : throwError(() => error))),
    ignoreElements(),
    last(null, null),
  );
}

const isOvertaken = (error: unknown): boolean =>
  error instanceof TriptychError && (error.code === 'NEIGHBOUR_NOT_FOUND' || error.code === 'ITEM_NOT_FOUND');

/** New items at the end of the list, which can be added at once. `steps` are in the order of the list, so these follow each other. */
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

function carryOutStep({ target, context }: ListCopyPorts, key: RowKey, step: ListStep): Observable<unknown> {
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
