/** Implements every list in the replicated store: one row per owner, and one item per entry. Lists differ only in their format. */
import { isDeepStrictEqual } from 'node:util';
import { defer, map, type Observable } from 'rxjs';
import { deferMap } from '@app/circuit';
import {
  assert,
  type CallContext,
  type Item,
  type ListRequest,
  type Operation,
  type Placement,
  type RowKey,
  TriptychError,
} from '@app/contracts';
import type { ClearRequest, ItemResult, ListStore, RowEvent, WriteReply } from '@app/list-store';
import { metadataOf, storedLookup, storedPage } from './stored-page.js';
import type {
  EventOf,
  FieldsUpdate,
  ItemWrite,
  ListCalls,
  ListNames,
  PlaceholderNames,
  ReplyOf,
  ResultOf,
} from './list-methods.js';
import type { ListClear } from './list-service.js';

/** The type parameters are those of `ListCalls`. */
export interface ListFormat<Entry = object, Names extends ListNames = PlaceholderNames, Content = object, Filter = object> {
  readonly names: Names;
  /** @throws REQUEST_INVALID if the id is malformed */
  readonly rowOf: (user: string) => RowKey;
  /** @throws REQUEST_INVALID if the id is malformed */
  readonly checkItem?: (item: string) => void;
  /**
   * Returns the value to store for a write, or for an element of a batch's `add`.
   * @throws REQUEST_INVALID, STORE_VALUE_TOO_LARGE
   */
  readonly encode: (write: Content) => Uint8Array;
  /** Required for `update`. @throws REQUEST_INVALID */
  readonly encodeUpdate?: (request: FieldsUpdate) => Operation;
  /** Returns null to leave an unreadable item out of pages and lookups. */
  readonly entryOf: (item: Item) => Entry | null;
  /** Returns the filter of a page request, if it has one. */
  readonly whereOf?: (request: Filter) => ListRequest['where'];
  /** Chooses the operation to send with a pending write, if the encoding of one request can differ between gateways. */
  readonly operationToSend?: (asked: Operation, pending: Operation) => Operation;
}

export type RowStore = Pick<ListStore, 'write' | 'writeAll' | 'clear' | 'list' | 'get' | 'watch'>;

/** list-service.ts describes the methods and their errors. */
export function listCalls<Entry, Names extends ListNames, Content, Filter>(
  format: ListFormat<Entry, Names, Content, Filter>,
  store: RowStore,
): ListCalls<Entry, Names, Content, Filter>;
export function listCalls(format: ListFormat, store: RowStore): ListCalls {
  const { names, rowOf, checkItem, encode, entryOf, whereOf, operationToSend } = format;

  const write = (request: ItemWrite, asked: Operation, context: CallContext): Observable<WriteReply> => {
    const { user, [names.item]: item, level, fallback, seen, pending, ageMs, expected } = request;
    const { table, row } = rowOf(user);
    checkItem?.(item);
    if ('placement' in asked) rejectOwnNeighbour(item, asked.placement);
    const conditional = expected !== undefined && {
      condition: (now: Item | null) => isExpected(now && entryOf(now), expected, now?.position),
    };
    const first = { table, row, level, fallback, seen, item, operation: asked, ...(ageMs && { ageMs }), ...conditional };
    if (!pending) return store.write(first, context);
    return store.write({ ...first, operation: operationToSend?.(asked, pending.operation) ?? asked, pending }, context);
  };
  const entryReply = ({ achieved, seen, item, isDiscarded }: WriteReply): ReplyOf<object> => {
    assert(item !== null, 'the store replies to every write but a removal with the item');
    return { achieved, seen, [names.entry]: marked(entryOf(item)!, isDiscarded) };
  };
  const add = (request: ItemWrite, placement: Placement | undefined, context: CallContext): Observable<ReplyOf<object>> =>
    deferMap(() => {
      const value = encode(request);
      return write(
        request,
        placement ? { kind: 'add', value, placement: withoutUnset(placement) } : { kind: 'add', value },
        context,
      );
    }, entryReply);
  const rowRequestOf = ({ user, level, fallback, seen, pending }: ListClear): ClearRequest => ({
    ...rowOf(user),
    level,
    fallback,
    seen,
    pending,
  });

  return {
    page: (request, context) => storedPage(store, rowOf(request.user), request, entryOf, context, () => whereOf?.(request)),
    lookup(request, context) {
      const items = request[names.items];
      if (checkItem) items.forEach(checkItem);
      return storedLookup(store, rowOf(request.user), request, items, entryOf, context);
    },
    add: (request, context) => add(request, request.position, context),
    set: (request, context) => add(request, request.position, context),
    update: (request, context) => deferMap(() => write(request, format.encodeUpdate!(request), context), entryReply),
    move: (request, context) =>
      deferMap(() => write(request, { kind: 'move', placement: withoutUnset(request.position) }, context), entryReply),
    remove: (request, context) => deferMap(() => write(request, { kind: 'remove' }, context), metadataOf),
    writeAll: (request, context) =>
      defer(() => {
        const { remove = [], ageMs } = request;
        const added = (request.add ?? []).map((one) => ({ item: one[names.item], value: encode(one) }));
        const items = [...added.map(({ item }) => item), ...remove];
        if (checkItem) items.forEach(checkItem);
        return store
          .writeAll({ ...rowRequestOf(request), add: added, remove, ...(ageMs && { ageMs }) }, context)
          .pipe(
            map((reply) => ({
              ...metadataOf(reply),
              results: reply.results.map((one, at) => resultOf(format, items[at]!, one)),
            })),
          );
      }),
    clear: (request, context) =>
      deferMap(
        () => store.clear(rowRequestOf(request), context),
        (reply) => ({ ...metadataOf(reply), removed: reply.removed }),
      ),
    watch: ({ user, seen, atLeast }, context) =>
      defer(() => store.watch({ ...rowOf(user), seen, atLeast }, context)).pipe(map((event) => eventOf(format, event))),
  };
}

/** Ignores the additional fields of an expected entry, such as the position that a stream reports, except `expectedPosition`. */
function isExpected(entry: object | null, expected: ItemWrite['expected'], position: string | undefined): boolean {
  if (entry === null || expected === null) return entry === expected;
  if (expected === 'present') return true;
  if ((Object(expected).expectedPosition ?? position) !== position) return false;
  return Object.entries(entry).every(([name, value]) => isDeepStrictEqual(value, Object(expected)[name]));
}

function resultOf({ names, entryOf }: ListFormat, item: string, one: ItemResult): ResultOf<object> {
  const id = { [names.item]: item };
  if (one.result === 'absent') return { ...id, result: one.result };
  if (one.result === 'rejected') return { ...id, result: one.result, error: { code: one.error.code, detail: one.error.message } };
  return { ...id, result: one.result, [names.entry]: marked(entryOf(one.item)!, one.isDiscarded) };
}

const marked = (entry: object, isDiscarded: true | undefined): object => (isDiscarded ? { ...entry, isDiscarded } : entry);

function eventOf({ names, entryOf }: ListFormat, event: RowEvent): EventOf<object> {
  const { seen } = event;
  const placed = (item: Item): { readonly position: string } => ({ ...entryOf(item), position: item.position });
  if (event.kind === 'full') return { kind: 'list', [names.entries]: event.items.map(placed), seen };
  const changes = event.changes.map((change) =>
    change.kind === 'removed'
      ? { kind: change.kind, [names.item]: change.item }
      : { kind: change.kind, [names.entry]: placed(change.now) },
  );
  return { kind: 'changes', changes, seen };
}

/** A team's own route may forward a DTO that has both fields, one of which is null or undefined. */
function withoutUnset(placement: Placement): Placement {
  const { before, after } = Object(placement) as { readonly before?: string | null; readonly after?: string | null };
  return before && !after ? { before } : after && !before ? { after } : placement;
}

function rejectOwnNeighbour(item: string, placement: Placement | undefined): void {
  if (typeof placement !== 'object' || item !== ('before' in placement ? placement.before : placement.after)) return;
  throw new TriptychError('REQUEST_INVALID', 'position: an item cannot be placed next to itself', { neighbour: item });
}
