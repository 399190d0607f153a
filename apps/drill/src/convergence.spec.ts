import { expect, it } from 'vitest';
import { converged } from './convergence.js';

const copiesOf = (user: string, last: string | null = 'x') => ({ user, digests: new Map(Object.entries({ a1: 'x', b1: last })) });

it('reads again only the lists whose copies were unequal or unreadable', async () => {
  const rounds: string[][] = [];
  const readCopies = async (users: readonly string[]) => {
    const odd = rounds.push([...users]) === 1 ? { bob: 'y', cay: null } : {};
    return users.map((user) => copiesOf(user, odd[user as keyof typeof odd]));
  };
  const before = ['ann', 'bob', 'cay'].map((user) => copiesOf(user));
  const result = await converged(before, async () => [], readCopies, new AbortController().signal);
  expect(result).toMatchObject({ copies: before, convergedAfterMs: expect.any(Number) });
  expect(rounds).toEqual([
    ['ann', 'bob', 'cay'],
    ['bob', 'cay'],
  ]);
});
