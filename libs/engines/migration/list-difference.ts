/**
 * Computes the steps that make one list equal to another. It moves as few items as possible, by keeping the longest subsequence
 * that is already in order (Schensted 1961).
 */
import type { Item } from '@app/contracts';

/** `after` is the preceding item in the wanted list, or null for the first item. */
export type ListStep =
  | { readonly kind: 'remove'; readonly item: string }
  | { readonly kind: 'add'; readonly item: Item; readonly after: string | null }
  | { readonly kind: 'move'; readonly item: string; readonly after: string | null };

export interface ListDifference {
  /** The names of the items that the list lacks. */
  readonly missing: readonly string[];
  readonly extra: readonly string[];
  /** Items with a different value or date. */
  readonly changed: readonly string[];
  /** The changed items that differ only in their date. */
  readonly redated: readonly string[];
  readonly misplaced: readonly string[];
  /** The steps, in the order in which they must be applied. */
  readonly steps: readonly ListStep[];
}

/** Returns what must change to turn the `present` list into the `wanted` list. Both arrays must be in list order. */
export function listDifference(wanted: readonly Item[], present: readonly Item[]): ListDifference {
  const wantedByName = new Map(wanted.map((item) => [item.item, item]));
  const placeOf = new Map(present.map(({ item }, place) => [item, place]));
  const extra = present.filter(({ item }) => !wantedByName.has(item)).map(({ item }) => item);
  const different = present.filter((item) => !hasSameContent(item, wantedByName.get(item.item) ?? item));
  const changed = different.map(({ item }) => item);
  const redated = different
    .filter(({ item, value }) => Buffer.compare(value, wantedByName.get(item)!.value) === 0)
    .map(({ item }) => item);
  // Changed items are removed and added again, because an add may keep an existing item's value.
  const rewritten = new Set(changed);
  const steps: ListStep[] = [...extra, ...changed].map((item) => ({ kind: 'remove', item }));
  const kept = wanted.map(({ item }) => item).filter((item) => placeOf.has(item) && !rewritten.has(item));
  const inOrder = longestRun(kept.map((item) => placeOf.get(item)!));
  const staying = new Set(kept.filter((_, at) => inOrder.has(at)));
  const missing: string[] = [];
  const misplaced: string[] = [];
  let after: string | null = null;
  for (const wantedItem of wanted) {
    const { item } = wantedItem;
    if (!placeOf.has(item)) missing.push(item);
    if (!placeOf.has(item) || rewritten.has(item)) steps.push({ kind: 'add', item: wantedItem, after });
    else if (!staying.has(item)) {
      misplaced.push(item);
      steps.push({ kind: 'move', item, after });
    }
    after = item;
  }
  return { missing, extra, changed, redated, misplaced, steps };
}

export const hasSameContent = (a: Item, b: Item): boolean =>
  a === b || (a.writtenAtMs === b.writtenAtMs && Buffer.compare(a.value, b.value) === 0);

/** Returns the indexes of a longest increasing subsequence of distinct numbers. */
function longestRun(numbers: readonly number[]): Set<number> {
  /** For each length, the index of the lowest number that ends a subsequence of that length. */
  const ends: number[] = [];
  const previous: (number | undefined)[] = [];
  numbers.forEach((number, at) => {
    let [low, high] = [0, ends.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (numbers[ends[middle]!]! < number) low = middle + 1;
      else high = middle;
    }
    previous[at] = ends[low - 1];
    ends[low] = at;
  });
  const run = new Set<number>();
  for (let at = ends.at(-1); at !== undefined; at = previous[at]) run.add(at);
  return run;
}
