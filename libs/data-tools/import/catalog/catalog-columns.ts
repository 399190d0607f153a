/** The columns of a catalog file. */
import type { FilmFileRule } from '../records/film-file.js';
import { describesFilm, FILM_NAMES } from '../records/film-names.js';
import { plainName, Vocabulary } from '../sources/vocabulary.js';

const NAMES = {
  id: 'id > filmid movieid itemid titleid contentid assetid videoid showid',
  ...FILM_NAMES,
  genre: 'genre maingenre majorgenre primarygenre genero genere',
  genres: 'genres > categories category listedin',
  director: 'director directors directedby directorname regie regisseur realisateur regista',
  runtime:
    'runtime runtimeminutes runtimemins runtimemin runningtime runningtimemin runningtimeminutes durationminutes durationmin laufzeit > duration length minutes',
  'age-rating': 'mpaarating mpaa agerating contentrating > certification certificate rated',
  distributor: 'distributor',
  'imdb-rating': 'imdbrating imdbscore',
  'imdb-votes': 'imdbvotes > numvotes',
  'rotten-tomatoes': 'rottentomatoes rottentomatoesrating rottentomatoesscore tomatometer',
  poster: 'posterurl poster posterlink posterpath > imageurl coverurl',
  'external-ids': 'externalids',
  custom: 'custom',
} as const;

export type CatalogField = keyof typeof NAMES;
export const CATALOG_FIELDS = Object.keys(NAMES) as readonly CatalogField[];

/** The keys that every film has. An export begins with these columns. */
export const OWN_COLUMNS = [
  'id',
  'title',
  'year',
  'genre',
  'director',
  'runtimeMinutes',
  'mpaaRating',
  'distributor',
  'imdbRating',
  'imdbVotes',
  'rottenTomatoes',
] as const;

const VOCABULARY = new Vocabulary(NAMES);

/** Splits a column name such as `custom.studio` or `externalIds.imdb`. Returns null for any other name. */
export function memberOf(name: string): readonly [parent: 'custom' | 'externalIds', key: string] | null {
  const match = /^(?:(custom)|external[ _]?ids)\.(.+)$/is.exec(name.trim());
  return match === null ? null : [match[1] === undefined ? 'externalIds' : 'custom', match[2]!];
}

/** Returns a function that tells whether a column has one of the names. */
export function isAmong(names: readonly string[] = []): (name: string) => boolean {
  const plain = new Set(names.map((name) => plainName(name) || name));
  return (name) => plain.size > 0 && plain.has(plainName(name) || name);
}

/** Like `isAmong`, for the key of a custom field. The names may have the prefix `custom.`. */
export const isKeyAmong = (names: readonly string[] = []): ((key: string) => boolean) =>
  isAmong(names.map((name) => (memberOf(name)?.[0] === 'custom' ? memberOf(name)![1] : name)));

/** @param unmapped the columns that must not be mapped to a field, even if their names are recognized */
export function catalogFile(unmapped: readonly string[]): FilmFileRule<CatalogField> {
  const isUnmapped = isAmong(unmapped.filter((name) => memberOf(name) === null));
  return {
    needed: ['title'],
    examples: { column: '--column title=Movie_Name --column year=meta.year', header: 'id,title,year,genre' },
    columnsOf(cells, named) {
      const isNamed = isAmong(Object.values(named));
      const names = cells.map((name) => (!isNamed(name) && (isUnmapped(name) || memberOf(name) !== null) ? '' : name));
      const plain = names.map(plainName);
      // IMDb's data sets have the key `tconst`. In other files, an average rating has an unknown source and scale.
      const isImdb = plain.includes('tconst');
      const ratingAt = isImdb && !plain.some((name) => /^imdb(?:rating|score)$/.test(name)) ? plain.indexOf('averagerating') : -1;
      return VOCABULARY.columnsOf(
        ratingAt === -1 || isNamed(names[ratingAt]!) ? names : names.with(ratingAt, 'imdbrating'),
        named,
        (has) => (has('title') || has('id') || isImdb) && (Object.keys(named) as CatalogField[]).every(has),
      );
    },
    isData: describesFilm,
    isOwn: (names) => OWN_COLUMNS.every((name) => names.includes(name)),
  };
}
