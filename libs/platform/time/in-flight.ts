/**
 * Collections for entries that live only as long as a request. Use them wherever every request adds and removes an entry.
 *
 * A long-lived Map or Set prevents such entries from being collected in the young generation. As entries churn, V8 replaces the
 * hash table, and each old table points to its successor. Once one table is promoted to the old generation, it retains all later
 * tables and their requests until the next full collection. Every scavenge then copies finished requests, which makes its pause
 * several times longer.
 */

/** A node of an InFlightList. */
export interface InFlightEntry<T> {
  readonly value: T;
  older: InFlightEntry<T> | null;
  younger: InFlightEntry<T> | null;
  isListed: boolean;
}

/** A linked list in insertion order, with constant-time `add` and `remove`. */
export class InFlightList<T> {
  #oldest: InFlightEntry<T> | null = null;
  #youngest: InFlightEntry<T> | null = null;

  get oldest(): T | undefined {
    return this.#oldest?.value;
  }

  /** Returns the entry to pass to `remove`. */
  add(value: T): InFlightEntry<T> {
    const entry: InFlightEntry<T> = { value, older: this.#youngest, younger: null, isListed: true };
    if (this.#youngest === null) this.#oldest = entry;
    else this.#youngest.younger = entry;
    return (this.#youngest = entry);
  }

  /** Removes an entry that belongs to this list. Returns false if it was already removed. */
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

  /** Removes and returns the oldest value. @internal */
  shift(): T | undefined {
    const entry = this.#oldest;
    if (entry !== null) this.remove(entry);
    return entry?.value;
  }

  /** Returns a copy of the values, oldest first. */
  values(): T[] {
    const values: T[] = [];
    for (let entry = this.#oldest; entry !== null; entry = entry.younger) values.push(entry.value);
    return values;
  }
}

/** The Map is replaced once the number of deletions exceeds its size by this much. */
const RENEW_AFTER_DELETIONS = 32;

/** A Map that periodically copies its entries to a new Map, which breaks the chain of old tables. Preserves insertion order. */
export class InFlightMap<Key, Value> {
  /** Read-only. */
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

  /** Returns a copy of the values, oldest first. */
  values(): Value[] {
    return [...this.#map.values()];
  }
}
