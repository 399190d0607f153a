/** The catalog of the services contract suite. */
import type { Film } from '../index.js';
import { aFilm } from './catalog-writes.js';

/** In catalog order. */
export const CONTRACT_FILMS: readonly Film[] = [
  aFilm('heat-1995', { title: 'Heat', genre: 'Action', director: 'Michael Mann', imdbRating: 8.2, imdbVotes: 123_456 }),
  aFilm('emma-1996', { title: 'Emma', genre: 'Romantic Comedy', imdbRating: 6.7, imdbVotes: 9_999 }),
  aFilm('ran-1985', { title: 'Ran', genre: 'Action', director: 'Akira Kurosawa', imdbRating: 8.3, imdbVotes: 40_000 }),
  aFilm('collateral-2004', {
    title: 'Collateral',
    genre: 'Action',
    director: 'Michael Mann',
    imdbRating: 7.8,
    imdbVotes: 99_000,
  }),
  aFilm('jaws-1975', { title: 'Jaws', genre: null, director: 'Steven Spielberg', imdbRating: 8.3, imdbVotes: 138_000 }),
];
