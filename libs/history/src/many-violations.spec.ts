import { expect, it } from 'vitest';
import { checkHistory, type Operation } from './index.js';

it('reports more violations than a call can have arguments', () => {
  const films = Array.from({ length: 200_000 }, (_, index) => `film-${index}`);
  const read = {
    id: 1,
    kind: 'read',
    user: 'ann',
    session: 'tv',
    level: 'QUORUM',
    startMs: 0,
    endMs: 1,
    outcome: 'acknowledged',
    films,
  };
  expect(checkHistory([read] as unknown as Operation[])).toHaveLength(films.length);
});
