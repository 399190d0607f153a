/**
 * Loads the films in data/movies.json, plus a few additions, as records with stable ids. That file is a teaching data set and is
 * kept as published, errors included. This module corrects the errors that can be fixed without guessing:
 *
 * - There are no ids. An id is built from the lowercase ASCII title and the year (`gone-with-the-wind-1939`), and a duplicate
 *   gets the suffix `~2`. Sequential ids would shift whenever a film is omitted.
 * - Nine titles are numbers (such as 1776 and 300), and one is missing.
 * - Years had two digits when the data was collected in 2010, so films from 1915 to 1946 are dated a century late.
 * - Accented letters were decoded as Mac OS Roman instead of Latin-1, so `Léon` appears as `LÈon`.
 */
import { readFileSync } from 'node:fs';
import { assert, ID_PATTERN } from '@app/contracts';
import type { Film } from './film.js';

interface Published {
  readonly Title: string | number | null;
  readonly 'Release Date': string;
  readonly 'Major Genre': string | null;
  readonly Director: string | null;
  readonly 'Running Time min': number | null;
  readonly 'MPAA Rating': string | null;
  readonly Distributor: string | null;
  readonly 'IMDB Rating': number | null;
  readonly 'IMDB Votes': number | null;
  readonly 'Rotten Tomatoes Rating': number | null;
}

/** This relative path also works from dist/apps/<program>/, which is at the same depth as the sources. */
const PUBLISHED_FILE = new URL('../../../data/movies.json', import.meta.url);
/** Additional films, in the same format. Append new films at the end, because the file order is the catalog order. */
const ADDED_FILE = new URL('../../../data/added-films.json', import.meta.url);
const LATEST_YEAR = 2011;

/** Maps each wrongly decoded character to the correct one. */
const MISREAD: Readonly<Record<string, string>> = {
  È: 'é',
  Ë: 'è',
  Í: 'ê',
  Î: 'ë',
  Ù: 'ô',
  Û: 'ó',
  '˘': 'ù',
  '·': 'á',
  '‡': 'à',
  '‰': 'ä',
  Ω: '½',
  Ö: '…',
};

export function readFilms(): Film[] {
  return [PUBLISHED_FILE, ADDED_FILE].flatMap((file) => parseFilms(readFileSync(file, 'utf8')));
}

export function parseFilms(json: string): Film[] {
  const taken = new Map<string, number>();
  return (JSON.parse(json) as Published[]).map((published) => {
    const title = titleOf(published);
    const year = yearOf(published);
    const id = `${slugOf(title)}-${year}`;
    const count = (taken.get(id) ?? 0) + 1;
    taken.set(id, count);
    return {
      id: checked(count === 1 ? id : `${id}~${count}`),
      title,
      year,
      genre: published['Major Genre'],
      director: published.Director,
      runtimeMinutes: published['Running Time min'],
      mpaaRating: published['MPAA Rating'],
      distributor: published.Distributor,
      imdbRating: published['IMDB Rating'],
      imdbVotes: published['IMDB Votes'],
      rottenTomatoes: published['Rotten Tomatoes Rating'],
    };
  });
}

function titleOf(published: Published): string {
  return String(published.Title ?? 'Untitled').replaceAll(/[^\x20-\x7e]/g, (letter) => MISREAD[letter] ?? letter);
}

function yearOf(published: Published): number {
  const year = Number(published['Release Date'].slice(-4));
  return year > LATEST_YEAR ? year - 100 : year;
}

/** Removes accents and apostrophes, and replaces every other run of special characters with one hyphen. */
export function slugOf(title: string): string {
  const slug = title
    .normalize('NFD')
    .replaceAll(/[\u0300-\u036f']/g, '')
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-')
    .replaceAll(/^-|-$/g, '');
  return slug === '' ? 'film' : slug;
}

function checked(id: string): string {
  assert(ID_PATTERN.test(id), `generated an invalid film id: ${id}`);
  return id;
}
