/** The ListStore contract for indexed lists. It applies to every store that has `ownerIndex`. */
import { expect } from 'vitest';
import { DECLARED_LIST_TABLES } from '@app/contracts';
import type { IndexedItem, OwnerIndex } from '../owner-index.js';
import type { Clause } from './contract-clause.js';
import type { ListStoreDriver } from './list-store-driver.js';

const EMMA: IndexedItem = { table: DECLARED_LIST_TABLES.set, list: 'wishes', item: 'emma' };
/** An engine may need this many periods of `ListStoreDriver.rest` to complete an index. */
const RESTS_MAX = 12;

function add(list: ListStoreDriver, item: string, ...rows: readonly string[]): void {
  for (const row of rows) Object.assign(list, { row }).added(item);
}

function declare(list: ListStoreDriver, index: OwnerIndex, query = EMMA): void {
  const { table, list: name } = query;
  expect(list.endingOf(index.declare({ table, list: name }, list.serviceContext())).at(-1)).toBe('complete');
  const isBuilding = (): boolean =>
    list.endingOf(index.candidates({ ...query, limit: 1 }, list.serviceContext()))[0] === 'INDEX_NOT_READY';
  for (let rests = 0; rests < RESTS_MAX && isBuilding(); rests++) list.rest();
}

/** Returns the rows of all pages, sorted. */
function candidates(
  list: ListStoreDriver,
  index: OwnerIndex,
  limit: number,
  query = EMMA,
  betweenPages = (): void => {},
): string[] {
  const rows: string[] = [];
  let after: string | undefined;
  do {
    const page = list.answer(index.candidates({ ...query, limit, ...(after !== undefined && { after }) }, list.serviceContext()));
    expect(page.rows.length).toBeLessThanOrEqual(limit);
    rows.push(...page.rows);
    after = page.next;
    betweenPages();
  } while (after !== undefined);
  return rows.sort();
}

export function ownerIndexContract(anyClause: Clause): void {
  const clause = (title: string, test: (list: ListStoreDriver, index: OwnerIndex) => void): void =>
    anyClause(
      title,
      (list) => {
        list.table = EMMA.table;
        if (list.ownerIndex === undefined) return;
        // An engine may activate the tables on their first use, and reject that request.
        list.endingOf(list.page({ limit: 1 }));
        list.rest();
        test(list, list.ownerIndex);
      },
      'indexes owners',
    );
  const rows = Array.from('abcdefg', (user) => `${user}:wishes`);

  clause('finds once each row that got an item before or after the index was declared, at any page size', (list, index) => {
    add(list, 'emma', ...rows.slice(0, 3));
    declare(list, index);
    add(list, 'emma', ...rows.slice(3));
    declare(list, index);
    for (const limit of [1, 2, 7, 100]) expect(candidates(list, index, limit)).toEqual(rows);
  });

  clause('yields no row of another item, list or table, and estimates the rest', (list, index) => {
    declare(list, index);
    add(list, 'emma', 'a:wishes', 'b:wishes', 'c:old-wishes', 'd:wishes-2', 'wishes:read');
    add(list, 'emma-2', 'e:wishes');
    list.table = DECLARED_LIST_TABLES.map;
    add(list, 'emma', 'f:wishes');
    list.settle();
    expect(candidates(list, index, 1)).toEqual(['a:wishes', 'b:wishes']);
    expect(candidates(list, index, 5, { ...EMMA, item: 'dune' })).toEqual([]);
    expect(list.answer(index.estimate(EMMA, list.serviceContext()))).toMatchObject({ count: 2, coverage: 1 });
  });

  clause('indexes the rows of a shared map', (list, index) => {
    const query = { table: (list.table = DECLARED_LIST_TABLES.map), list: 'cart', item: 'emma' };
    declare(list, index, query);
    add(list, 'emma', 'smith@cart', 'jones@cart', 'smith@cart');
    expect(candidates(list, index, 5, query)).toEqual(['jones@cart', 'smith@cart']);
  });

  clause('stops yielding a row once every replica has removed the item', (list, index) => {
    declare(list, index);
    add(list, 'emma', 'a:wishes', 'b:wishes');
    list.answer(list.write('emma', { kind: 'remove' }));
    list.rest();
    expect(candidates(list, index, 5)).toEqual(['a:wishes']);
  });

  clause('misses no row while other rows gain and lose the item between pages', (list, index) => {
    declare(list, index);
    add(list, 'emma', ...rows);
    let passing = 0;
    const found = candidates(list, index, 2, EMMA, () => {
      if (passing > 0) list.answer(list.write('emma', { kind: 'remove' }));
      add(list, 'emma', `passing-${++passing}:wishes`);
    });
    expect(found.filter((row) => !row.startsWith('passing'))).toEqual(rows);
  });

  clause('rejects a cursor that is not its own', (list, index) => {
    declare(list, index);
    add(list, 'emma', ...rows);
    const { next } = list.answer(index.candidates({ ...EMMA, limit: 1 }, list.serviceContext()));
    const foreign = ['?', 'm.a:wishes', 'c.1.a:wishes'].filter((cursor) => !next!.startsWith(cursor.slice(0, 2)));
    for (const after of foreign)
      expect(list.failure(index.candidates({ ...EMMA, limit: 1, after }, list.serviceContext())).code).toBe('CURSOR_INVALID');
  });
}
