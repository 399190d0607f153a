import type { StoreNode } from '../node/store-node.js';
import { tableUnknown } from '../node/rows/row-records.js';

/**
 * Checks a client's request and returns it. A client of a newer release may know a table that this node lacks and another has. Callers in
 * this process know the same tables as the node, so there an unknown one is a mistake, which the node answers with REQUEST_INVALID.
 * @throws TriptychError STORE_TABLE_UNKNOWN
 */
export function ofKnownTable<Request>(node: Pick<StoreNode, 'hasTable'>, request: Request): Request {
  const table = (request as { readonly table?: unknown } | null | undefined)?.table;
  if (typeof table === 'string' && !node.hasTable(table)) throw tableUnknown(table);
  return request;
}
