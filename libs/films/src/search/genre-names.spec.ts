import { expect, it } from 'vitest';
import { genreMeant } from './genre-names.js';

const GENRES = ['Romantic Comedy', 'Comedy', 'Thriller/Suspense', 'Western', 'Documentary', 'Science Fiction', 'Business'].map(
  (name) => ({ id: name.toLowerCase().replaceAll(/\W/g, '-'), name, count: 1 }),
);

it.each([
  ['romantic-comedy', 'Romantic Comedy'],
  ['ROMANTIC COMEDY', 'Romantic Comedy'],
  ['romcom', 'Romantic Comedy'],
  ['Rom-Coms', 'Romantic Comedy'],
  ['comedies', 'Comedy'],
  ['thriller', 'Thriller/Suspense'],
  ['Suspense', 'Thriller/Suspense'],
  ['thrillers', 'Thriller/Suspense'],
  ['Westerns', 'Western'],
  ['documentaries', 'Documentary'],
  ['Sci-Fi', 'Science Fiction'],
  ['business', 'Business'],
  ['opera', undefined],
])('%s means %s', (text, name) => {
  expect(genreMeant(text, GENRES)?.name).toBe(name);
});
