/**
 * Remembers which items `--follow` has copied, so that it can tell a change in the source from a change by a user. An item that was
 * copied and has left the source is removed, and an item that was copied and has left the cluster is not added again.
 */
import { crc32 } from 'node:zlib';
import type { Item } from '@app/contracts';

/** Tells whether an item, with its date, is among those that were remembered. */
export type ItemSet = (item: Item) => boolean;

/** Four bytes stand for an item, because the source may have millions. */
const markOf = ({ item, writtenAtMs }: Item): number => crc32(`${item} ${writtenAtMs}`);

function setOf(marks: Iterable<number>): ItemSet {
  const set = new Set(marks);
  return (item) => set.has(markOf(item));
}

export class FollowedLists {
  /** By row, the source's items at the end of the last copy. */
  readonly #copied = new Map<string, Uint32Array>();
  /** By row, the items of the copies that have failed since. */
  readonly #attempted = new Map<string, ReadonlySet<number>>();

  /** Returns the items that the list certainly received, or null if it has not been copied yet. */
  copied(row: string): ItemSet | null {
    const marks = this.#copied.get(row);
    return marks === undefined ? null : setOf(marks);
  }

  /** Returns the items that may have been written to the list. */
  written(row: string): ItemSet {
    return setOf([...(this.#copied.get(row) ?? []), ...(this.#attempted.get(row) ?? [])]);
  }

  attempt(row: string, items: readonly Item[]): void {
    this.#attempted.set(row, new Set([...(this.#attempted.get(row) ?? []), ...items.map(markOf)]));
  }

  finish(row: string, items: readonly Item[]): void {
    this.#attempted.delete(row);
    this.#copied.set(row, Uint32Array.from(new Set(items.map(markOf))));
  }
}
