/** Presents declared and built-in lists to followers in the same way. */
import { createHash } from 'node:crypto';
import { map, type Observable } from 'rxjs';
import { z } from 'zod';
import { assert, type CallContext, type FollowedList, type Item } from '@app/contracts';
import { readRow } from '@app/list-store';
import { limitedStore, type LimitSource } from '@app/retention';
import type { Clock } from '@app/time';
import type { RowStore } from './list-calls.js';
import { isListDeclaration, listRow } from './list-declaration.js';
import type { ListEntry } from './list-service.js';
import { decodeValue } from './list-value.js';
import { isoOf } from './written-at.js';

type ReadOwner = (owner: string, context: () => CallContext, onUnreadable: () => void) => Observable<ListEntry<unknown>[]>;

export interface FollowableList extends FollowedList {
  /** Changes with the JSON Schema of the list's values, and with their upgrade. */
  readonly schema: string;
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
  assert(declared !== null || declaration?.decodeValue !== undefined, 'only a list can be followed');
  const decode = (bytes: Uint8Array, onUnreadable: () => void): unknown => {
    if (declared !== null) return decodeValue(declared, bytes, onUnreadable);
    // Every item of a built-in list has a value.
    const value = declaration.decodeValue!(bytes);
    if (value === null) onUnreadable();
    return value;
  };
  const described = declared?.list.value === undefined ? null : z.toJSONSchema(declared.list.value);
  const { table, row: suffix } = declared ? listRow(declared, '') : { table: declaration.name, row: '' };
  const entryOf = ({ item, value, writtenAtMs }: Item, onUnreadable: () => void): ListEntry<unknown> => ({
    item,
    value: decode(value, onUnreadable),
    writtenAt: isoOf(writtenAtMs),
  });
  return {
    table,
    suffix,
    schema: createHash('sha256')
      .update(JSON.stringify(described) + Object.entries(declared?.list.upgrade ?? {}).join())
      .digest('base64url')
      .slice(0, 8),
    readerOf(store, clock, bypassesCache, limits) {
      const rows = limits === undefined ? store : limitedStore(store, limits, clock);
      const options = { level: 'QUORUM', ...(bypassesCache && { forLimits: true as const }) } as const;
      return (owner, context, onUnreadable) =>
        readRow(rows, { table, row: owner + suffix, ...options }, context).pipe(
          map(({ items }) => items.map((item) => entryOf(item, onUnreadable))),
        );
    },
  };
}
