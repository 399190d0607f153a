/**
 * Caches the values derived from a row's table and name: its ring position, storage keys and cache id. A request needs them about
 * twenty times, across several event loop iterations. Full scans bypass this cache. Cache entries live long enough to reach V8's old
 * generation, so a scan would fill an idle node's heap with garbage.
 *
 * Sending the ring position (the token) with each request would not help. A wrong token would file the row under the wrong Merkle
 * leaf, so the replica would have to verify the token, which costs as much as computing it.
 */
import type { RowKey } from '@app/contracts';
import { leafOf, slotOfLeaf } from '../merkle/merkle-tree.js';
import { tokenOf, type Token } from '../ring/token.js';
import { RowKeys } from './row-keys.js';

/** A power of two, and far more than the number of rows in flight at once. Each entry takes about 300 bytes. */
const KEPT_MAX = 2_048;

/** An instance is also a RowKey. Pass it on instead of the request, to save further cache lookups. */
export class RowNames implements RowKey {
  readonly row: string;
  /** Unique across all tables. It is always the same string object, so a Map hashes it only once. */
  readonly id: string;
  #token: Token | null = null;
  #leaf = -1;
  #keys: RowKeys | null = null;

  constructor(
    readonly table: string,
    row: string,
  ) {
    this.id = `${table}\0${row}`;
    // Take the name from `id`, because the argument may be a slice of a long URL and would keep the whole URL in memory.
    this.row = this.id.slice(table.length + 1);
  }

  /** @throws TriptychError REQUEST_INVALID if the name is not well-formed Unicode. `leaf` and `slot` throw the same error. */
  get token(): Token {
    return (this.#token ??= tokenOf(this.table, this.row));
  }

  get leaf(): number {
    return this.#leaf < 0 ? (this.#leaf = leafOf(this.token)) : this.#leaf;
  }

  get slot(): number {
    return slotOfLeaf(this.leaf);
  }

  get keys(): RowKeys {
    return (this.#keys ??= new RowKeys(this.table, this.row));
  }
}

/** Indexed by a hash, because V8 internalizes each new string used in a Map lookup, which costs a microsecond. */
const kept = new Array<RowNames | undefined>(KEPT_MAX).fill(undefined);
/** One step of a request asks for its row many times, with the same string. */
let last = new RowNames('', '');
let lastRow = '';

export function namesOf(key: RowKey): RowNames {
  if (key instanceof RowNames) return key;
  const { table, row } = key;
  if (row === lastRow && table === last.table) return last;
  const slot = hashOf(row, hashOf(table, 0)) & (KEPT_MAX - 1);
  const known = kept[slot];
  lastRow = row;
  return (last = known?.row === row && known.table === table ? known : (kept[slot] = new RowNames(table, row)));
}

/** FNV-1a, truncated to a small integer. A collision merely evicts the other row from the cache. */
function hashOf(text: string, seed: number): number {
  let hash = seed ^ 0x811c9dc5;
  for (let i = 0, { length } = text; i < length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  return hash >> 2;
}
