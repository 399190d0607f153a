/** Admin calls for this node's copy of a row, used by administrators and the console. */
import { ADMIN_API, type AdminRoute, adminRoute } from '@app/admin-api';
import {
  declaredListOf,
  sharedListOf,
  STORED_TABLES,
  ID_PATTERN,
  LIST_NAME_PATTERN,
  TriptychError,
  type HeldRow,
  type RowKey,
} from '@app/contracts';
import type { StoreNode } from '@app/store';

type RowNode = Pick<StoreNode, 'heldRow' | 'acceptRow'>;

export function rowRoutes(node: RowNode): AdminRoute[] {
  return [
    adminRoute(ADMIN_API.row, {
      // The read-only role must not see users' lists.
      access: 'write',
      isAudited: false,
      description:
        'Returns this node\'s copy of a row, such as `favorites/ann` or `user-sets/ann:not-interested`, as `{"digest": ..., ' +
        '"vote": true, "items": [...]}`. Each item lists its `versions`. A node that is not a replica of the row returns an ' +
        'empty row.',
      handle: (_, parameters) => node.heldRow(keyIn(parameters)),
    }),
    adminRoute(ADMIN_API.acceptRow, {
      description:
        'Accepts a damaged row with the data that remains, and returns the row. Use this only if the replicas that the ' +
        'row is waiting for are permanently lost, because writes that only they held are lost too. A quarantined copy is ' +
        'discarded. Fails with `REQUEST_INVALID` if the row is neither damaged nor quarantined.',
      handle: (_, parameters) => accepted(node, keyIn(parameters)),
    }),
  ];
}

/** Rejects with REQUEST_INVALID if the row is not damaged, or with the disk's error. */
function accepted(node: RowNode, key: RowKey): Promise<HeldRow> {
  return new Promise((resolve, reject) =>
    node.acceptRow(key, (error) => (error === undefined ? resolve(node.heldRow(key)) : reject(error))),
  );
}

/** @throws REQUEST_INVALID */
function keyIn({ table, row }: RowKey): RowKey {
  if (!STORED_TABLES.some(({ name }) => name === table))
    throw new TriptychError('REQUEST_INVALID', 'no such table', { table }, { reasonCode: 'unknown-table' });
  if (sharedListOf({ table, row }) !== null) return { table, row };
  const declared = declaredListOf({ table, row });
  if (!ID_PATTERN.test(declared?.user ?? row) || (declared !== null && !LIST_NAME_PATTERN.test(declared.list)))
    throw new TriptychError(
      'REQUEST_INVALID',
      'a row name must be 1 to 128 characters of A-Z a-z 0-9 . _ ~ -, followed by :LIST for a declared list or @LIST for a shared one',
      {},
      { reasonCode: 'invalid-row-name' },
    );
  return { table, row };
}
