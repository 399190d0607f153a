import { tap } from 'rxjs';
import { expect, it } from 'vitest';
import { FakeServices } from '../../../films/src/testing/fake-services.js';
import { defineList } from './list-declaration.js';
import { storedList } from './stored-list.js';
import { wholeList } from './whole-list.js';

const user = 'ann';

/** @param onPage runs after each page, with the number of pages so far */
function read(length: number, onPage: (count: number, move: (item: string, to: 'first' | 'last') => void) => void = () => {}) {
  const fakes = new FakeServices();
  const context = fakes.context(10_000);
  const list = storedList(defineList('seen', { kind: 'set' }), fakes.store, fakes.clock);
  for (let at = 0; at < length; at++) list.add({ user, item: `i${at}` }, context).subscribe();
  const move = (item: string, position: 'first' | 'last'): void => void list.move({ user, item, position }, context).subscribe();
  let pageCount = 0;
  let items: string[] = [];
  const page: typeof list.page = (...call) => list.page(...call).pipe(tap(() => onPage(++pageCount, move)));
  wholeList({ page }, { user }, context).subscribe((reply) => (items = reply.items.map(({ item }) => item)));
  return { items, pageCount };
}

it.each([
  [0, 1],
  [500, 1],
  [501, 4],
])('reads %i items in %i pages', (length, pageCount) => {
  expect(read(length)).toEqual({ items: Array.from({ length }, (_, at) => `i${at}`), pageCount });
});

it('finds an item that moves to an earlier page during the read', () => {
  const { items, pageCount } = read(502, (count, move) => count === 1 && move('i501', 'first'));
  expect([items.length, items[0], pageCount]).toEqual([502, 'i501', 6]);
});

it('ends after four reads of a list that keeps changing, and repeats no item', () => {
  const { items, pageCount } = read(502, (count, move) => move(`i${count}`, 'last'));
  expect([items.length, items.at(-1), pageCount]).toEqual([502, 'i7', 8]);
});
