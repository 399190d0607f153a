/**
 * Divides a long array into immutable pages, so that an edit stores only the pages that it changes. A page has a name that no other
 * content ever gets. Its items are either in a key of their own, or still in the head (stored-queue.ts).
 */
const PAGE_ITEMS = 8;

export interface Page<Item = unknown> {
  /** `WINDOW.NUMBER`. The first and the last page change most often, so they have no name until another page takes their place. */
  name?: string | undefined;
  readonly items: readonly Item[];
  isStored?: boolean;
}

/** The stored pages that one window has numbered consecutively. */
type Run = [window: string, first: number, count: number];

/** How the head describes pages. */
export type Part = Run | Pick<Page, 'name' | 'items'>;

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
  let run: Run | null = null;
  for (const { name, items, isStored } of pages) {
    if (!isStored) {
      run = null;
      parts.push({ name, items });
    } else if (run && name === `${run[0]}.${run[1] + run[2]}`) run[2]++;
    else {
      const [window, number] = name!.split('.');
      parts.push((run = [window!, +number!, 1]));
    }
  }
  return parts;
}

/** Reverses `partsOf`, except that the stored pages have no items. */
export function pagesIn(parts: unknown): Page[] {
  const pages: Page[] = [];
  for (const part of (Array.isArray(parts) ? parts : []) as Part[]) {
    if (!Array.isArray(part)) pages.push(Object(part));
    else for (let at = 0; at < part[2]; at++) pages.push({ name: `${part[0]}.${part[1] + at}`, items: [], isStored: true });
  }
  return pages;
}

/** Returns the key of one page of the data at `key`. A suffix could collide with the key of another account. */
export const pageKey = (key: string, name: string | number): string => key.replace('.', `.page.${name}.`);
