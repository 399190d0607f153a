/** The ListStore contract for hints. It applies to every store that says that it will hint at changes. */
import { expect } from 'vitest';
import type { Clause } from './contract-clause.js';

export function hintsContract(clause: Clause): void {
  clause('hints at each change of the named rows, and at no other, until it is unsubscribed', (list) => {
    const hints: boolean[] = [];
    const subscription = list.hints().subscribe((isWaiting) => hints.push(isWaiting));
    const isHinted = (change: () => unknown): boolean => {
      hints.length = 0;
      change();
      list.settle();
      return hints.length > 0;
    };
    list.settle();
    if (hints.at(-1) !== true) return subscription.unsubscribe();
    expect(isHinted(() => list.added('a'))).toBe(true);
    expect(isHinted(() => list.answer(list.write('a', { kind: 'remove' })))).toBe(true);
    const { row } = list;
    list.row = 'another-user';
    expect(isHinted(() => list.added('a'))).toBe(false);
    list.row = row;
    subscription.unsubscribe();
    expect(isHinted(() => list.added('b'))).toBe(false);
  });
}
