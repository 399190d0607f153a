/**
 * Adds an application's list to the registry from which export and erasure find a user's lists. The node commits the add itself, and
 * tells the caller that there is nothing to commit. If an application could send deltas for that row, it could remove the entries of
 * other teams, and their lists would then survive an erasure. Declarations, limits and sources of user data are added in the same way.
 */
import { concatMap, defer, EMPTY, expand, finalize, type Observable, reduce } from 'rxjs';
import {
  type CallContext,
  type Item,
  LIST_DECLARATIONS,
  LIST_LIMITS,
  USER_DATA_SOURCES,
  type ListReply,
  type PrepareReply,
  type PrepareRequest,
  TriptychError,
} from '@app/contracts';
import type { StoreNode } from '../node/store-node.js';
import { writeForCaller } from './write-for-caller.js';

type Node = Pick<StoreNode, 'list' | 'prepare' | 'commit'>;

/**
 * A credential names its lists, which bounds its entries in the registry. A declaration or a limit also has a name of the
 * application's choice, so without this maximum, one application could fill the row for all. Concurrent declarations can reach it once at each replica.
 */
const NAMES_PER_LIST_MAX = 16;
/** The names of sources have no list, so they share one maximum. */
const SOURCES_MAX = 200;
const PAGE = 100;
const declaring = new WeakMap<Node, Set<PrepareRequest>>();

/** Fails with the errors of a write, or with ACCESS_DENIED if a list has been declared with too many names or limits. */
export function registerList(node: Node, request: PrepareRequest, context: CallContext): Observable<PrepareReply> {
  const { table, row } = request;
  if (![LIST_DECLARATIONS, LIST_LIMITS, USER_DATA_SOURCES].some((key) => key.row === row)) return add(node, request, context);
  const isSource = row === USER_DATA_SOURCES.row;
  return defer(() => {
    const inFlight = declaring.get(node) ?? new Set();
    declaring.set(node, inFlight.add(request));
    const [, list] = request.item.split('.');
    const namesIn = (items: readonly Pick<Item, 'item'>[]): string[] =>
      items.flatMap(({ item }) => (item.split('.')[1] === list ? item : []));
    const pending = namesIn([...inFlight].filter((other) => other.row === row));
    const page = (last?: Item): Observable<ListReply> =>
      node.list(
        { table, row, level: 'QUORUM', limit: PAGE, ...(last && { after: { position: last.position, item: last.item } }) },
        context,
      );
    return defer(page).pipe(
      expand(({ more, items }) => (more ? page(items.at(-1)) : EMPTY)),
      reduce((stored: string[], { items }) => [...stored, ...namesIn(items)], []),
      concatMap((stored) => {
        if (
          stored.includes(request.item) ||
          new Set([...stored, ...pending]).size <= (isSource ? SOURCES_MAX : NAMES_PER_LIST_MAX)
        )
          return add(node, request, context);
        if (isSource) throw new TriptychError('ACCESS_DENIED', `the cluster already has ${SOURCES_MAX} sources of user data`);
        const how = row === LIST_LIMITS.row ? `with ${NAMES_PER_LIST_MAX} different limits` : `under ${NAMES_PER_LIST_MAX} names`;
        throw new TriptychError('ACCESS_DENIED', `the list ${list} has already been declared ${how}`);
      }),
      finalize(() => inFlight.delete(request)),
    );
  });
}

function add(node: Node, request: PrepareRequest, context: CallContext): Observable<PrepareReply> {
  const { row, operation } = request;
  const value = row === LIST_DECLARATIONS.row && operation.kind === 'add' ? operation.value : new Uint8Array(0);
  return writeForCaller(node, request, { kind: 'add', value }, context);
}
