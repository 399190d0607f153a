/** Presents declared and built-in lists to followers in the same way. */
import { map, type Observable } from 'rxjs';
import { assert, type CallContext, type FollowedList, type Item } from '@app/contracts';
import { readRow } from '@app/list-store';
import { limitedStore, type LimitSource } from '@app/retention';
import type { Clock } from '@app/time';
import type { RowStore } from './list-calls.js';
import { isListDeclaration, listRow } from './list-declaration.js';
import type { ListEntry } from './list-service.js';
import { decodeValue } from './list-value.js';
import { isoOf } from './written-at.js';

type ReadOwner = (owner: string, context: () => CallContext) => Observable<ListEntry<unknown>[]>;

export interface FollowableList extends FollowedList {
  /**
   * Returns a function that reads an owner's whole list at QUORUM.
   * @param bypassesCache whether to bypass the cache in front of Cassandra
   * @param limits set for a declared list
   */
  readonly readerOf: (store: RowStore, clock: Clock, bypassesCache: boolean, limits?: LimitSource) => ReadOwner;
}

/** @throws InvariantViolation if the service is not a list */
export function followableList(declaration: {
  readonly name: string;
  readonly decodeValue?: (bytes: Uint8Array) => unknown;
}): FollowableList {
  const declared = isListDeclaration(declaration) ? declaration : null;
  const decode = declared ? (bytes: Uint8Array) => decodeValue(declared, bytes) : declaration?.decodeValue;
  assert(decode !== undefined, 'only a list can be followed');
  const { table, row: suffix } = declared ? listRow(declared, '') : { table: declaration.name, row: '' };
  const entryOf = ({ item, value, writtenAtMs }: Item): ListEntry<unknown> => ({
    item,
    value: decode(value),
    writtenAt: isoOf(writtenAtMs),
  });
  return {
    table,
    suffix,
    readerOf(store, clock, bypassesCache, limits) {
      const rows = limits === undefined ? store : limitedStore(store, limits, clock);
      const options = { level: 'QUORUM', ...(bypassesCache && { forLimits: true as const }) } as const;
      return (owner, context) =>
        readRow(rows, { table, row: owner + suffix, ...options }, context).pipe(map(({ items }) => items.map(entryOf)));
    },
  };
}
