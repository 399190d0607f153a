import { catchError, forkJoin, map, of } from 'rxjs';
import { expect, it } from 'vitest';
import { LIST_DECLARATIONS, type TriptychError } from '@app/contracts';
import { testCluster } from '../testing/test-cluster.js';
import { registerList } from './register-list.js';

it.each(['in turn', 'at once'])('an application cannot fill the row of declarations with names that it sends %s', (how) => {
  const cluster = testCluster();
  const operation = { kind: 'add', value: Uint8Array.of(1) } as const;
  const declare = (list: string, name: number) =>
    registerList(
      cluster.node('a1'),
      { ...LIST_DECLARATIONS, item: `user-maps.${list}.user.n${name}`, operation },
      cluster.context(),
    ).pipe(
      map(() => 'done'),
      catchError(({ code }: TriptychError) => of(code)),
    );
  // The names of this list begin on the second page.
  for (let list = 0; list < 100; list++) cluster.run(declare(`other-${list}`, 0));
  const names = Array.from({ length: 20 }, (_, name) => name);
  const outcomes =
    how === 'in turn'
      ? names.map((name) => cluster.run(declare('cart', name)))
      : cluster.run(forkJoin(names.map((name) => declare('cart', name))));
  expect(outcomes).toEqual(names.map((name) => (name < 16 ? 'done' : 'ACCESS_DENIED')));
  expect([cluster.run(declare('cart', 0)), cluster.run(declare('cart-2', 0))]).toEqual(['done', 'done']);
});
