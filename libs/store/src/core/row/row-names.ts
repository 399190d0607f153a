/**
 * Everything that follows from a row's table and name: its place on the ring, its keys on disk, and its id in caches. A request needs
 * these some twenty times, in several turns of the event loop, so those of recent rows are kept. Scans of all rows bypass this cache:
 * its entries survive into V8's old generation, so a scan would fill the heap of an idle node with garbage.
 *
 * Refused: sending the token with each request. A replica would have to check it, since a wrong one files the row under another leaf of
 * the Merkle tree, and checking costs as much as hashing.
 */
import type { RowKey } from '@app/contracts';
import { leafOf, slotOfLeaf } from '../merkle/merkle-tree.js';
import { tokenOf, type Token } from '../ring/token.js';
import { RowKeys } from './row-keys.js';

/** Far more than are in flight at once. About 300 bytes each. */
const KEPT_MAX = 2_048;

/** It is a RowKey itself: pass it on in place of the request, and no lookup is needed. */
export class RowNames implements RowKey {
  readonly row: string;
  /** Unique among the rows of all tables. The same string object each time, so a Map hashes it once. */
  readonly id: string;
  #token: Token | null = null;
  #leaf = -1;
  #keys: RowKeys | null = null;

  constructor(
    readonly table: string,
    row: string,
  ) {
    this.id = `${table}\0${row}`;
    // The given name may be part of a long URL, which it would keep in memory.
    this.row = this.id.slice(table.length + 1);
  }

  /** @throws TriptychError REQUEST_INVALID, as do `leaf` and `slot`, if the name is not well-formed Unicode */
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

/** By a hash of our own. V8 enters each new string that a Map is asked for into its table of all strings, which costs a microsecond. */
let kept = new Map<number, RowNames>();

export function namesOf(key: RowKey): RowNames {
  if (key instanceof RowNames) return key;
  const { table, row } = key;
  const hash = hashOf(row, hashOf(table, 0));
  const known = kept.get(hash);
  if (known !== undefined && known.row === row && known.table === table) return known;
  if (kept.size === KEPT_MAX) kept = new Map();
  const names = new RowNames(table, row);
  kept.set(hash, names);
  return names;
}

/** FNV-1a, cut to a small integer. Rows with the same hash only take each other's place. */
function hashOf(text: string, seed: number): number {
  let hash = seed ^ 0x811c9dc5;
  for (let i = 0, { length } = text; i < length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  return hash >> 2;
}
