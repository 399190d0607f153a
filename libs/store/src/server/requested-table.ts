import type { StoreNode } from '../node/store-node.js';
import { tableUnknown } from '../node/rows/row-records.js';

/**
 * Returns a remote client's request if this node has its table. A client of a newer release may use a table that only some nodes
 * have, so this case has its own error code. In-process callers share the node's tables, so the node treats their unknown table
 * as a mistake (REQUEST_INVALID).
 * @throws TriptychError STORE_TABLE_UNKNOWN
 */
export function ofKnownTable<Request>(node: Pick<StoreNode, 'hasTable'>, request: Request): Request {
  const table = (request as { readonly table?: unknown } | null | undefined)?.table;
  if (typeof table === 'string' && !node.hasTable(table)) throw tableUnknown(table);
  return request;
}
