import { SeededRandom } from '@app/time';
import { expect, it } from 'vitest';
import { CheckedLoad, type CheckedRequest } from './checked-load.js';

/** Runs the load against a set that fails every seventh request after applying it, and loses the given adds. */
function run(isLost: (path: string) => boolean): { load: CheckedLoad; stored: Set<string> } {
  const load = new CheckedLoad({ users: 100, watchedUsers: 3, lagAdds: 20 }, new SeededRandom(1));
  const stored = new Set<string>();
  let count = 0;
  const serve = ({ method, path, settle }: CheckedRequest): void => {
    if (method === 'PUT' && !isLost(path)) stored.add(path);
    if (method === 'DELETE') stored.delete(path);
    if (++count % 7 === 0) settle?.('504 DEADLINE_EXCEEDED');
    else settle?.(method === 'GET' && !stored.has(path) ? '404 ITEM_NOT_FOUND' : null);
  };
  while (count < 4_000) serve(load.next());
  for (let lookups = load.finalLookups(); lookups.length > 0; lookups = load.finalLookups()) lookups.forEach(serve);
  return { load, stored };
}

it('failed requests are not lost adds, and most adds are removed again', () => {
  const { load, stored } = run(() => false);
  expect(load.lost).toEqual([]);
  expect(load.acknowledged).toBeGreaterThan(800);
  expect(stored.size).toBeLessThan(load.acknowledged / 2);
});

it('a lost add is found, whether it was to be removed, to be kept, or among the last', () => {
  const dropped: string[] = [];
  let adds = 0;
  const { load } = run((path) => [2, 10, 998].includes(adds++) && dropped.push(path) > 0);
  expect(dropped).toHaveLength(3);
  expect(load.lost).toEqual(dropped);
});

it('no list gets a film twice, and the first quarter of a full run adds almost all of its films', () => {
  const load = new CheckedLoad({ users: 32_000, watchedUsers: 30, lagAdds: 4_800 }, new SeededRandom(1));
  const adds = Array.from({ length: 288_000 }, () => load.next()).flatMap(({ method, path }) => (method === 'PUT' ? path : []));
  const filmCount = (paths: string[]): number => new Set(paths.map((path) => path.split('/').at(-1))).size;
  expect(new Set(adds).size).toBe(72_000);
  expect(filmCount(adds.slice(0, 18_000)) / filmCount(adds)).toBeGreaterThan(0.95);
});
