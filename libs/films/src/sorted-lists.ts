/** Sorted arrays by key. An update replaces each array that it changes, so a reader can keep iterating over the one that it has. */
const NONE: readonly never[] = [];

export class SortedLists<T> {
  readonly #lists = new Map<string, readonly T[]>();

  /** @param keysOf returns the distinct keys of the lists that contain a member */
  constructor(
    private readonly keysOf: (member: T) => readonly string[],
    private readonly compare: (a: T, b: T) => number,
  ) {}

  get(key: string): readonly T[] {
    return this.#lists.get(key) ?? NONE;
  }

  /** The lists that are not empty. */
  entries(): Iterable<[string, readonly T[]]> {
    return this.#lists;
  }

  update(removed: ReadonlySet<T>, added: readonly T[]): void {
    for (const key of new Set([...removed].flatMap(this.keysOf))) {
      const kept = this.get(key).filter((member) => !removed.has(member));
      if (kept.length > 0) this.#lists.set(key, kept);
      else this.#lists.delete(key);
    }
    const groups = new Map<string, T[]>();
    for (const member of added.toSorted(this.compare))
      for (const key of this.keysOf(member)) {
        const group = groups.get(key);
        if (group === undefined) groups.set(key, [member]);
        else group.push(member);
      }
    for (const [key, group] of groups) this.#lists.set(key, this.#merged(this.get(key), group));
  }

  /** Finds each position by binary search, because comparing costs far more than copying. */
  #merged(list: readonly T[], added: readonly T[]): T[] {
    // oxlint-disable-next-line no-new-array -- an array that grows by `push` keeps spare capacity
    const merged = new Array<T>(list.length + added.length);
    let [from, to] = [0, 0];
    for (const member of added) {
      const place = firstWhere(list, (other) => this.compare(other, member) > 0, from);
      while (from < place) merged[to++] = list[from++]!;
      merged[to++] = member;
    }
    while (from < list.length) merged[to++] = list[from++]!;
    return merged;
  }
}

/** Returns the index of the first member that passes the test, or the list's length. All later members must pass too. */
export function firstWhere<T>(list: readonly T[], test: (member: T) => boolean, from = 0): number {
  let [low, high] = [from, list.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (test(list[middle]!)) high = middle;
    else low = middle + 1;
  }
  return low;
}
