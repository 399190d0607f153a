/**
 * Writes an item of the row in which an application's followers keep their progress. The right to read a list is enough for that,
 * and the row is exempt from the disk reserve, so it must stay small. A delta or a session from the caller could add any number of
 * versions and dots, so the node commits the write itself.
 */
import { concatMap, defer, finalize, type Observable } from 'rxjs';
import { type CallContext, type PrepareReply, type PrepareRequest, TriptychError } from '@app/contracts';
import { check } from '../node/input/fields.js';
import type { StoreNode } from '../node/store-node.js';
import { writeForCaller } from './write-for-caller.js';

type Node = Pick<StoreNode, 'get' | 'prepare' | 'commit' | 'ring'>;

/** A follower needs up to 16 in each region. Concurrent writes can reach this limit once at each replica. */
const ITEMS_MAX = 256;
/** A position has a cursor for each node. */
const VALUE_BYTES = { base: 256, perNode: 32 };
const saving = new WeakMap<Node, Set<PrepareRequest>>();

/** Fails with the errors of a write. */
export function saveProgress(node: Node, request: PrepareRequest, context: CallContext): Observable<PrepareReply> {
  return defer(() => {
    const { table, row, item, operation } = request;
    if (operation.kind === 'remove') return writeForCaller(node, request, operation, context);
    check(operation.kind === 'add', "a follower's progress can only be set or removed");
    const maxBytes = node
      .ring()
      .members.reduce((sum, member) => sum + member.node.length + VALUE_BYTES.perNode, VALUE_BYTES.base);
    if (operation.value.length > maxBytes)
      throw new TriptychError('STORE_VALUE_TOO_LARGE', `a follower's progress must be at most ${maxBytes} bytes`);
    const inFlight = saving.get(node) ?? new Set();
    const others = [...inFlight].filter((other) => other.row === row);
    // Each concurrent write would leave a version.
    if (others.some((other) => other.item === item))
      throw new TriptychError('TOO_MANY_REQUESTS', `${item} is already being saved`);
    saving.set(node, inFlight.add(request));
    return defer(() => node.get({ table, row, items: [item], level: 'QUORUM', forLimits: true }, context)).pipe(
      concatMap(({ items: [stored], total }) => {
        if (stored === null && total! + others.length >= ITEMS_MAX)
          throw new TriptychError('LIST_FULL', 'this application has too many followers of the list', { max: ITEMS_MAX });
        return writeForCaller(node, request, { kind: 'add', value: operation.value }, context);
      }),
      finalize(() => inFlight.delete(request)),
    );
  });
}
