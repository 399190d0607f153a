/** Reads the keys of some of a node's own records, which share a prefix and have no values. */
import type { StorageEngine } from '../../ports/storage-engine.js';
import { END_OF_KEYS } from './key-cursor.js';

export interface PrefixSpan {
  readonly prefix: Uint8Array;
  /** The key to resume after. */
  readonly after?: Uint8Array | undefined;
}

export interface PrefixPage {
  readonly keys: readonly Uint8Array[];
  /** The keys of the damaged records that were passed. They may lack the prefix, and may belong to other records. */
  readonly damaged: readonly Uint8Array[];
  /** If true, `keys` is not empty. */
  readonly more: boolean;
}

export const startsWith = (key: Uint8Array, prefix: Uint8Array): boolean =>
  Buffer.compare(key.subarray(0, prefix.length), prefix) === 0;

/**
 * Reads at least one key, and more until there are `limit`, or `isLate` returns true.
 * @throws STORE_RECORD_CORRUPT if the table cannot be read
 */
export function prefixPage(
  table: Pick<StorageEngine, 'scan'>,
  { prefix, after }: PrefixSpan,
  limit: number,
  isLate: () => boolean,
): PrefixPage {
  const [keys, damaged]: [Uint8Array[], Uint8Array[]] = [[], []];
  let more = false;
  // Only an intact record ends the span, because a damaged key may sort anywhere.
  table.scan({ start: after === undefined ? prefix : Buffer.concat([after, Buffer.of(0)]), end: END_OF_KEYS }, (key, record) => {
    if (record === null) return void damaged.push(Buffer.from(key));
    if (!startsWith(key, prefix)) return false;
    more = keys.length >= limit || (keys.length > 0 && isLate());
    if (!more) keys.push(Buffer.from(key));
    return !more;
  });
  return { keys, damaged, more };
}
