/**
 * Collections for what lives only as long as a request. Use them wherever every request adds an entry and removes it again.
 *
 * A long-lived Map or Set keeps such entries from being collected young. As entries come and go, V8 replaces its hash table, and each
 * old table points to the next. Once one of them is in the old generation, it holds all later ones, and the requests in them, until the
 * next full collection. Every scavenge then copies requests that ended long ago, and stops the process several times as long.
 */

/** A value's place in an InFlightList. */
export interface InFlightEntry<T> {
  readonly value: T;
  older: InFlightEntry<T> | null;
  younger: InFlightEntry<T> | null;
  isListed: boolean;
}

/** Values in the order in which they were added. Adding and removing take constant time. */
export class InFlightList<T> {
  #oldest: InFlightEntry<T> | null = null;
  #youngest: InFlightEntry<T> | null = null;

  /** Undefined if the list is empty. */
  get oldest(): T | undefined {
    return this.#oldest?.value;
  }

  /** @returns what `remove` needs */
  add(value: T): InFlightEntry<T> {
    const entry: InFlightEntry<T> = { value, older: this.#youngest, younger: null, isListed: true };
    if (this.#youngest === null) this.#oldest = entry;
    else this.#youngest.younger = entry;
    return (this.#youngest = entry);
  }

  /** @param entry of this list   @returns false if it was removed before */
  remove(entry: InFlightEntry<T>): boolean {
    if (!entry.isListed) return false;
    const { older, younger } = entry;
    if (older === null) this.#oldest = younger;
    else older.younger = younger;
    if (younger === null) this.#youngest = older;
    else younger.older = older;
    entry.older = entry.younger = null;
    entry.isListed = false;
    return true;
  }

  /** A copy, oldest first. */
  values(): T[] {
    const values: T[] = [];
    for (let entry = this.#oldest; entry !== null; entry = entry.younger) values.push(entry.value);
    return values;
  }
}

/** Deletions, beyond one for each entry, after which the entries move to a new Map. */
const RENEW_AFTER_DELETIONS = 32;

/** A Map that moves to a new one now and then, which ends the chain of old tables. Entries keep their order. */
export class InFlightMap<Key, Value> {
  /** Read only. */
  size = 0;
  #map = new Map<Key, Value>();
  #deletions = 0;

  get(key: Key): Value | undefined {
    return this.#map.get(key);
  }

  has(key: Key): boolean {
    return this.#map.has(key);
  }

  set(key: Key, value: Value): void {
    this.size = this.#map.set(key, value).size;
  }

  delete(key: Key): void {
    if (!this.#map.delete(key)) return;
    if (++this.#deletions < --this.size + RENEW_AFTER_DELETIONS) return;
    const renewed = new Map<Key, Value>();
    this.#map.forEach((value, kept) => renewed.set(kept, value));
    this.#map = renewed;
    this.#deletions = 0;
  }

  /** A copy, oldest first. */
  values(): Value[] {
    return [...this.#map.values()];
  }
}
