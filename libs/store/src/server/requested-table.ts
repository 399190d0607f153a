import type { StoreNode } from '../node/store-node.js';
import { tableUnknown } from '../node/rows/row-records.js';

/**
 * Returns a remote client's request unchanged if this node has the requested table, and throws otherwise. A missing table has its
 * own error code, because a client of a newer release may use a table that only some nodes have. In-process callers have the same
 * tables as the node, so for them an unknown table is a mistake, and the node reports REQUEST_INVALID.
 * @throws TriptychError STORE_TABLE_UNKNOWN
 */
export function ofKnownTable<Request>(node: Pick<StoreNode, 'hasTable'>, request: Request): Request {
  const table = (request as { readonly table?: unknown } | null | undefined)?.table;
  if (typeof table === 'string' && !node.hasTable(table)) throw tableUnknown(table);
  return request;
}
