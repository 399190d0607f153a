/** Decides, once for each set of columns, where unmapped columns are stored and which stored values a record replaces. */
import type { Film } from '@app/films';
import { ID_SYSTEMS } from '../records/film-identity.js';
import type { Layout } from '../records/named-record.js';
import { plainName } from '../sources/vocabulary.js';
import { type CatalogField, isAmong, isKeyAmong, memberOf } from './catalog-columns.js';

/** A column, by its index, and the key under which its values are stored. */
type Member = readonly [at: number, key: string];

export interface RecordPlan {
  readonly custom: readonly Member[];
  readonly externalIds: readonly Member[];
  /** The custom field that keeps the release date, if there is one. */
  readonly releasedKey: string | undefined;
  /** Whether `--ignore` names a custom field. */
  readonly ignores: (key: string) => boolean;
  /** Whether the record comes from TMDB, whose `id` is also an external id. */
  readonly isTmdb: boolean;
  /** The index of TMDB's `genre_ids`, or -1. */
  readonly genreIdsAt: number;
  /** Whether the record describes the whole film, as in an export. */
  readonly isWhole: boolean;
  /** The properties, external ids and custom fields that have a column. An empty value removes the stored one. */
  readonly covers: { readonly properties: readonly (keyof Film)[]; readonly externalIds: readonly string[] };
}

const PROPERTIES: Readonly<Partial<Record<CatalogField, readonly (keyof Film)[]>>> = {
  year: ['year'],
  released: ['year'],
  genre: ['genre', 'genres'],
  genres: ['genre', 'genres'],
  director: ['director'],
  runtime: ['runtimeMinutes'],
  'age-rating': ['mpaaRating'],
  distributor: ['distributor'],
  'imdb-rating': ['imdbRating'],
  'imdb-votes': ['imdbVotes'],
  'rotten-tomatoes': ['rottenTomatoes'],
  poster: ['posterUrl'],
};

const TMDB_KEYS: ReadonlySet<string> = new Set(['posterpath', 'backdroppath', 'genreids', 'voteaverage']);

export function planOf({ names, columns, isCsv, isOwn }: Layout<CatalogField>, ignore: readonly string[]): RecordPlan {
  const [isIgnored, ignores] = [isAmong(ignore), isKeyAmong(ignore)];
  // A film has only a year, so the release date is also kept as a custom field.
  const used = new Set(Object.values({ ...columns, released: -1 }));
  const members = { custom: new Map<string, number>(), externalIds: new Map<string, number>() };
  for (const [at, name] of names.entries()) {
    if (used.has(at) || isIgnored(name)) continue;
    const [parent, key] = memberOf(name) ?? ['custom', name];
    let unique = key;
    while (isCsv && (unique === '' || members[parent].has(unique))) unique = `${unique || 'column'} ${at + 1}`;
    if (parent !== 'custom' || !ignores(unique)) members[parent].set(unique, at);
  }
  const listed = (keys: ReadonlyMap<string, number>): Member[] => [...keys].map(([key, at]) => [at, key]);
  const plain = names.map(plainName);
  const fields = Object.keys(columns) as CatalogField[];
  return {
    custom: listed(members.custom),
    externalIds: listed(members.externalIds),
    releasedKey: [...members.custom].find(([, at]) => at === columns.released)?.[0],
    ignores,
    isTmdb:
      !isOwn &&
      columns.tmdb === undefined &&
      plain[columns.id ?? -1] === 'id' &&
      plain.filter((name) => TMDB_KEYS.has(name)).length + Number(plain.includes('originaltitle')) > 1,
    genreIdsAt: isOwn ? -1 : plain.indexOf('genreids'),
    isWhole: isOwn,
    covers: {
      properties: fields.flatMap((field) => PROPERTIES[field] ?? []),
      externalIds: [...ID_SYSTEMS.filter((system) => system in columns), ...members.externalIds.keys()],
    },
  };
}

/** Merges a record into the stored film. Values for which the record has no column are kept. */
export function updated(stored: Film, read: Film, { isWhole, covers, custom }: RecordPlan): unknown {
  if (isWhole) return read;
  const without = (object: object | undefined, keys: readonly string[]): object =>
    Object.fromEntries(Object.entries(object ?? {}).filter(([key]) => !keys.includes(key)));
  const given = Object.fromEntries(Object.entries(read).filter(([, value]) => value !== null));
  return {
    ...without(stored, read.genre === null ? covers.properties : [...covers.properties, 'genres']),
    ...given,
    externalIds: { ...without(stored.externalIds, covers.externalIds), ...read.externalIds },
    custom: {
      ...without(
        stored.custom,
        custom.map(([, key]) => key),
      ),
      ...read.custom,
    },
  };
}
