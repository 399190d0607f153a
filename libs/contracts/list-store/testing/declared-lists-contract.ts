/** The ListStore contract for the two tables that hold declared lists, with the longest names that they allow. */
import { expect } from 'vitest';
import { DECLARED_LIST_TABLES, listRowPrefix } from '@app/contracts';
import type { Clause } from './contract-clause.js';
import type { ListStoreDriver } from './list-store-driver.js';

const USER = 'u'.repeat(128);
const LIST = 'l'.repeat(40);
const ITEM = 'i'.repeat(128);

export function declaredListsContract(clause: Clause): void {
  for (const [kind, table] of Object.entries(DECLARED_LIST_TABLES)) {
    const open = (list: ListStoreDriver): void => {
      list.table = table;
      list.row = listRowPrefix(USER) + LIST;
      // An engine may activate the table on its first use, and reject that request.
      list.endingOf(list.page({ limit: 1 }));
      list.rest();
    };

    clause(`adds, moves and removes the items of a declared ${kind}, and keeps other lists apart`, (list) => {
      open(list);
      list.added('a', ITEM, 'c');
      list.answer(list.write(ITEM, { kind: 'move', placement: 'first' }));
      list.answer(list.write('a', { kind: 'remove' }));
      expect(list.items()).toEqual([ITEM, 'c']);
      expect(list.answer(list.page({ limit: 5, row: list.row.slice(0, -1) })).items).toEqual([]);
    });

    clause(`keeps the ${kind === 'set' ? 'first' : 'last'} value of an item in a declared ${kind}`, (list) => {
      open(list);
      const adds = [list.add(), list.add()];
      for (const add of adds) list.answer(list.write(ITEM, add));
      expect(list.found(ITEM)!.value).toEqual(adds[kind === 'set' ? 0 : 1]!.value);
    });

    clause(
      `streams the changes of a declared ${kind}`,
      (list) => {
        open(list);
        const watching = list.watch();
        list.added(ITEM);
        list.rest();
        expect(watching.items).toEqual(list.itemsInFull());
        expect(watching.take()).toEqual(['full', `added ${ITEM}`]);
        watching.subscription.unsubscribe();
      },
      'watches',
    );
  }
}
