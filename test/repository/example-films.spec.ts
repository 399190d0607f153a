import { readFilms } from '@app/films';
import { expect, it } from 'vitest';
import { filesBelow, readSource } from './source-tree.js';

const pages = ['README.md', ...filesBelow('docs'), ...filesBelow('examples')].filter((at) => /\.(md|ts)$/.test(at));

it('the films that pages and examples name are in the catalog', () => {
  const known = new Set(readFilms().map(({ id }) => id));
  const named = pages.flatMap((at) =>
    [...readSource(at).text.matchAll(/\b[a-z][a-z0-9]*(?:-[a-z0-9]+)*-(?:19|20)\d\d\b/g)].map(([id]) => `${at}: ${id}`),
  );
  expect(named.length).toBeGreaterThan(10);
  expect(named.filter((each) => !known.has(each.split(': ')[1]!))).toEqual([]);
});
