/** A declared list in the replicated store: one row per user, and one item per entry. */
import { catchError, concatMap, defer, map, type Observable } from 'rxjs';
import { pause } from '@app/circuit';
import { assert, type CallContext, ID_PATTERN, type Item, type Operation, type RowKey, TriptychError } from '@app/contracts';
import type { ItemResult, ListStore, RowEvent, WriteReply } from '@app/list-store';
import type { Clock } from '@app/time';
import type { ServiceCall } from '../service.js';
import { rejectOwnNeighbour } from '../stored/stored-favorites.js';
import { consistencyOf, metadataOf, storedLookup, storedPage } from '../stored/stored-page.js';
import { isoOf } from '../stored/written-at.js';
import { type ListDeclaration, listRow } from './list-declaration.js';
import type {
  EntryReply,
  ListEntry,
  ListEvent,
  ListResult,
  ListWrite,
  MapService,
  PlacedEntry,
  SetService,
} from './list-service.js';
import { decodeValue, encodeValue } from './list-value.js';

/** A cluster rejects requests for about half a second while it activates the tables of declared lists, on their first use. */
const ACTIVATION = { retries: 6, pauseMs: 200 };

/** Implements a list. list-service.ts describes the methods and their errors. */
export function storedList<S>(
  declaration: ListDeclaration<S>,
  store: Pick<ListStore, 'write' | 'writeAll' | 'clear' | 'list' | 'get' | 'watch'>,
  clock: Clock,
): S {
  const entryOf = ({ item, value, writtenAtMs }: Item): ListEntry<unknown> => ({
    item,
    value: decodeValue(declaration, value),
    writtenAt: isoOf(writtenAtMs),
  });
  const placed = (item: Item): PlacedEntry<unknown> => ({ ...entryOf(item), position: item.position });
  const eventOf = (event: RowEvent): ListEvent<unknown> => {
    const { seen } = event;
    if (event.kind === 'full') return { kind: 'list', entries: event.items.map(placed), seen };
    const changes = event.changes.map((change) =>
      change.kind === 'removed' ? { kind: change.kind, item: change.item } : { kind: change.kind, entry: placed(change.now) },
    );
    return { kind: 'changes', changes, seen };
  };
  const entryReply = (reply: WriteReply): EntryReply<unknown> => {
    assert(reply.item !== null, 'the store replies to an add or a move with the item');
    return { ...metadataOf(reply), entry: entryOf(reply.item) };
  };
  const resultOf = (item: string, one: ItemResult): ListResult<unknown> => {
    if (one.result === 'absent') return { item, result: one.result };
    if (one.result === 'rejected')
      return { item, result: one.result, error: { code: one.error.code, detail: one.error.message } };
    return { item, result: one.result, entry: entryOf(one.item) };
  };
  const write = (row: RowKey, request: ListWrite, operation: Operation, context: CallContext): Observable<WriteReply> => {
    const { item, pending } = request;
    checkId('item', item);
    if (operation.kind !== 'remove') rejectOwnNeighbour(item, operation.placement, 'an item');
    return store.write({ ...row, ...consistencyOf(request), item, operation, ...(pending && { pending }) }, context);
  };
  const onRow =
    <Request extends { readonly user: string }, Reply>(
      call: (row: RowKey, request: Request, context: CallContext) => Observable<Reply>,
    ): ServiceCall<Request, Reply> =>
    (request, context) =>
      onceActive(
        defer(() => call(listRow(declaration, checkId('user', request.user)), request, context)),
        clock,
        context,
      );

  const service: SetService<unknown> & MapService<unknown> = {
    page: onRow((row, request, context) => storedPage(store, row, request, entryOf, context)),
    lookup: onRow((row, request, context) => {
      const films = request.items.map((item) => checkId('item', item));
      return storedLookup(store, row, { ...consistencyOf(request), films }, entryOf, context);
    }),
    add: onRow((row, request, context) => {
      const { value, position } = request;
      const operation = {
        kind: 'add',
        value: encodeValue(declaration, value),
        ...(position && { placement: position }),
      } as const;
      return write(row, request, operation, context).pipe(map(entryReply));
    }),
    set: onRow((row, request, context) =>
      write(row, request, { kind: 'add', value: encodeValue(declaration, request.value) }, context).pipe(map(entryReply)),
    ),
    move: onRow((row, request, context) =>
      write(row, request, { kind: 'move', placement: request.position }, context).pipe(map(entryReply)),
    ),
    remove: onRow((row, request, context) => write(row, request, { kind: 'remove' }, context).pipe(map(metadataOf))),
    writeAll: onRow((row, request, context) => {
      const { remove = [], pending } = request;
      const add = (request.add ?? []).map(({ item, value }) => ({ item, value: encodeValue(declaration, value) }));
      const items = [...add.map(({ item }) => item), ...remove].map((item) => checkId('item', item));
      return store
        .writeAll({ ...row, ...consistencyOf(request), pending, add, remove }, context)
        .pipe(map((reply) => ({ ...metadataOf(reply), results: reply.results.map((one, at) => resultOf(items[at]!, one)) })));
    }),
    clear: onRow((row, request, context) =>
      store
        .clear({ ...row, ...consistencyOf(request), pending: request.pending }, context)
        .pipe(map((reply) => ({ ...metadataOf(reply), removed: reply.removed }))),
    ),
    watch: onRow((row, { seen, atLeast }, context) => store.watch({ ...row, seen, atLeast }, context).pipe(map(eventOf))),
  };
  return Object.fromEntries(Object.entries(service).filter(([method]) => method in declaration.methods)) as S;
}

/** Retries a request while the tables are inactive and the deadline allows. This is safe: a rejected request has no effect. */
function onceActive<T>(call$: Observable<T>, clock: Clock, context: CallContext, retries = ACTIVATION.retries): Observable<T> {
  return call$.pipe(
    catchError((error: unknown) => {
      const isInactive = error instanceof TriptychError && error.code === 'STORE_TABLE_UNKNOWN';
      const hasTime = clock.monotonicMs() + 2 * ACTIVATION.pauseMs < context.deadlineMs;
      if (!isInactive || !hasTime || retries === 0) throw error;
      return pause(clock, ACTIVATION.pauseMs).pipe(concatMap(() => onceActive(call$, clock, context, retries - 1)));
    }),
  );
}

function checkId(field: string, id: string): string {
  if (typeof id === 'string' && ID_PATTERN.test(id)) return id;
  throw new TriptychError('REQUEST_INVALID', `${field}: must be 1 to 128 characters of A-Z a-z 0-9 . _ ~ -, and not "." or ".."`);
}
