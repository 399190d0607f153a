/**
 * Divides a long array into immutable pages, so that an edit stores only the pages that it changes. A page has a name that no other
 * content ever gets. Its items are either in a key of their own, or still in the head (stored-queue.ts).
 */
const PAGE_ITEMS = 4;

export interface Page<Item = unknown> {
  /** `WINDOW.NUMBER`. The first and the last page change most often, so they have no name until another page takes their place. */
  name?: string | undefined;
  readonly items: readonly Item[];
  isStored?: boolean;
  /** The parts of `name`. Parsing every name for each edit would be most of its work. */
  split?: readonly [window: string, number: number];
}

function splitOf(page: Page): NonNullable<Page['split']> {
  if (!page.split) page.split = [page.name!.split('.')[0]!, +page.name!.split('.')[1]!];
  return page.split;
}

/** Stands for a stored page whose items are not needed. */
export const storedPage = (name: string): Page => ({ name, items: [], isStored: true });

/**
 * How the head describes pages. Edits in the middle can leave every page with a part of its own, so the parts are short:
 * - a string is the window of the numbers that follow it;
 * - a number is a stored page;
 * - a pair is a run of stored pages that are numbered consecutively.
 */
export type Part = string | number | [first: number, count: number] | Pick<Page, 'name' | 'items'>;

export interface Paging<Item> {
  readonly idOf: (item: Item) => string;
  /** Whether a page that has the first item may stand in for the second. */
  readonly isSame: (before: Item, now: Item) => boolean;
  readonly newName: () => string;
}

/** Returns the pages of `items`, among which are all named pages of `before` that still fit. */
export function pagesOf<Item>(
  items: readonly Item[],
  before: readonly Page<Item>[],
  { idOf, isSame, newName }: Paging<Item>,
): Page<Item>[] {
  const named = new Map<string, Page<Item>>();
  for (const page of before) if (page.name) named.set(idOf(page.items[0]!), page);
  const pages: Page<Item>[] = [];
  let open: Item[] = [];
  for (let at = 0; at < items.length;) {
    const page = named.get(idOf(items[at]!));
    // Two short pages are merged, or edits in the middle would leave a page for each item.
    const isKept =
      page &&
      (open.length === 0 || open.length + page.items.length > PAGE_ITEMS) &&
      page.items.every((item, offset) => at + offset < items.length && isSame(item, items[at + offset]!));
    if (isKept) {
      pages.push(page);
      at += page.items.length;
    } else {
      if (open.length === 0) pages.push({ items: open });
      open.push(items[at++]!);
    }
    if (isKept || open.length === PAGE_ITEMS) open = [];
  }
  for (const page of pages.slice(1, -1)) page.name = page.name || newName();
  return pages;
}

export function partsOf(pages: readonly Page[]): Part[] {
  const parts: Part[] = [];
  let [lastWindow, first, count] = ['', 0, 0];
  for (const page of pages) {
    if (!page.isStored) {
      count = 0;
      parts.push({ name: page.name, items: page.items });
      continue;
    }
    const [window, number] = splitOf(page);
    if (window === lastWindow && count > 0 && number === first + count) parts[parts.length - 1] = [first, ++count];
    else {
      if (window !== lastWindow) parts.push(window);
      [lastWindow, first, count] = [window, number, 1];
      parts.push(first);
    }
  }
  return parts;
}

/** Reverses `partsOf`, except that the stored pages have no items. */
export function pagesIn(parts: unknown): Page[] {
  const pages: Page[] = [];
  let window = '';
  for (const part of (Array.isArray(parts) ? parts : []) as Part[]) {
    const run = typeof part === 'number' ? ([part, 1] as const) : Array.isArray(part) && part;
    if (run) for (let at = 0; at < run[1]; at++) pages.push(storedPage(`${window}.${run[0] + at}`));
    else if (typeof part === 'string') window = part;
    else pages.push(Object(part));
  }
  return pages;
}

/** Returns parts that include these pages, and any others in between, with one run for each window. */
export function spanOf(pages: readonly Page[]): Part[] {
  const spans = new Map<string, [first: number, last: number]>();
  for (const [window, number] of pages.map(splitOf)) {
    const [first, last] = spans.get(window) || [number, number];
    spans.set(window, [Math.min(first, number), Math.max(last, number)]);
  }
  return ([] as Part[]).concat(...[...spans].map(([window, [first, last]]): Part[] => [window, [first, last - first + 1]]));
}

/** Returns the key of one page of the data at `key`. A suffix could collide with the key of another account. */
export const pageKey = (key: string, name: string | number): string => key.replace('.', `.page.${name}.`);
