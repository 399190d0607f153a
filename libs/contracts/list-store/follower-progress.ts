/**
 * The items of a `progressRow`. Followers write them, store nodes compute the lag from them, and an operator can remove them. See
 * libs/services/followers/README.md.
 */
import { hash } from 'node:crypto';
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { DECLARED_LIST_TABLES, type FollowedList, isBuiltInList } from '@app/contracts';

/** Far above any real progress. An application may write any bytes, and a node must not expand them a thousandfold. */
const DECODED_MAX_BYTES = 64 * 1024;

/** Returns `FOLLOWER.SCOPE.`, which starts the names of a follower's items. Linked regions share the row, but not the scope. */
export const progressPrefix = (follower: string, { table, suffix }: FollowedList, storeId: string): string =>
  `${follower}.${hash('sha256', `${table}${suffix}/${storeId}`).slice(0, 12)}.`;

/** Returns a follower's prefix for every list that can have this name, which does not show the list's kind. */
export function progressPrefixes(follower: string, list: string, storeId: string): string[] {
  const lists = isBuiltInList(list)
    ? [{ table: list, suffix: '' }]
    : Object.values(DECLARED_LIST_TABLES).flatMap((table) => [':', '@'].map((mark) => ({ table, suffix: mark + list })));
  return lists.map((one) => progressPrefix(follower, one, storeId));
}

/** A position names every node, and must fit into one value. */
export const encodeProgress = (value: unknown): Buffer => deflateRawSync(JSON.stringify(value));

/** Returns undefined for malformed bytes. */
export function decodeProgress(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(inflateRawSync(bytes, { maxOutputLength: DECODED_MAX_BYTES }).toString());
  } catch {
    return undefined;
  }
}
