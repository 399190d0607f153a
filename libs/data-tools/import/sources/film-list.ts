/** Builds a user's list from film records, in the format in which the services store it. */
import { hash } from 'node:crypto';
import type { Item, ListRequest } from '@app/contracts';
import type { ListReply } from '@app/list-store';
import { encodeAddedFrom, encodeMark, storedJson } from '@app/services';
import { placeOf } from '@app/settings';
import { type FilmRecord, type ListTable, MARKS, maxFilmsOf, nounOf, type RecordOptions } from './film-record.js';
import { quoted, SourceError } from './source-error.js';

export interface ListOptions extends Pick<RecordOptions, 'declared'> {
  readonly table: ListTable;
  /**
   * How to order films that have no position. By default, the films keep the source order, and the list is rejected if their
   * dates contradict that order.
   */
  readonly order?: 'rows' | 'dates' | undefined;
  /** Whether to keep the later of two records for the same film. By default, conflicting records are rejected. */
  readonly takesLatest?: boolean | undefined;
  /** The date for films that have none, in ms since 1970. */
  readonly undatedMs: number;
  /** Describes a record's location, for messages. */
  readonly place: (record: FilmRecord) => string;
  /** Returns the genre slug that is stored with a favorite. */
  readonly genreOf?: ((film: string) => string | null) | undefined;
}

/**
 * Removes duplicates, and sorts the films into list order.
 * @param records one user's records, in source order
 * @throws SourceError
 */
export function filmsOf(records: readonly FilmRecord[], options: ListOptions): FilmRecord[] {
  const films = inOrder(eachOnce(records, options), options);
  const max = maxFilmsOf(options.table);
  if (films.length > max)
    throw new SourceError(
      `the list of ${quoted(films[0]!.user)} has ${films.length} ${nounOf(options)}s, but the maximum is ${max}`,
    );
  return films;
}

export function itemsOf(films: readonly FilmRecord[], { table, genreOf, undatedMs }: Omit<ListOptions, 'place'>): Item[] {
  const kind = MARKS[table];
  return films.map(({ film, atMs, value, isJson }, at) => ({
    item: film,
    position: String(at).padStart(5, '0'),
    value: isJson
      ? storedJson(value as string)
      : kind === null
        ? addedFrom(value as string | null, genreOf?.(film) ?? null)
        : encodeMark(kind, value as number),
    writtenAtMs: atMs ?? undatedMs,
  }));
}

const VALUES_CACHED = 1_000;
/** Encoded values by device and then by genre. Most sources have few devices. */
const values = new Map<string | null, Map<string | null, Uint8Array>>();

function addedFrom(device: string | null, genre: string | null): Uint8Array {
  if (values.size > VALUES_CACHED) values.clear();
  const byGenre = values.get(device) ?? new Map<string | null, Uint8Array>();
  let value = byGenre.get(genre);
  if (value === undefined) values.set(device, byGenre.set(genre, (value = encodeAddedFrom({ zone: null, device }, genre))));
  return value;
}

function eachOnce(records: readonly FilmRecord[], { takesLatest, declared, place }: ListOptions): FilmRecord[] {
  const films = new Map<string, FilmRecord>();
  for (const record of records) {
    const other = films.get(record.film);
    if (other === undefined) films.set(record.film, record);
    else if (takesLatest) {
      if ((record.atMs ?? Infinity) < (other.atMs ?? Infinity)) continue;
      // Delete first, so that the film takes the position of the later record.
      films.delete(record.film);
      films.set(record.film, record);
    } else if (record.atMs !== other.atMs || record.order !== other.order || record.value !== other.value) {
      throw new SourceError(
        `${place(other)} and ${place(record)} have the ${nounOf({ declared })} ${quoted(record.film)} of ${quoted(record.user)} with different data: correct one of them, or keep the later one with --duplicates latest`,
      );
    }
  }
  return [...films.values()];
}

/**
 * Sorts films into list order.
 * @throws SourceError
 */
export function inOrder<T extends FilmRecord>(films: T[], { table, order, undatedMs, declared, place }: ListOptions): T[] {
  const byDate = (): T[] => films.toSorted((a, b) => (a.atMs ?? undatedMs) - (b.atMs ?? undatedMs));
  if (table !== 'favorites') return byDate();
  const unplaced = films.find((film) => film.order === null);
  if (unplaced === undefined) return films.toSorted((a, b) => a.order! - b.order!);
  if (films.some((film) => film.order !== null))
    throw new SourceError(
      `${place(unplaced)} has no position, but other ${nounOf({ declared })}s of ${quoted(unplaced.user)} do`,
    );
  if (order !== undefined) return order === 'dates' ? byDate() : films;
  const dated = films.filter(({ atMs }) => atMs !== null);
  const at = dated.findIndex(({ atMs }, index) => index > 0 && atMs! < dated[index - 1]!.atMs!);
  if (at === -1) return films;
  throw new SourceError(
    `the ${nounOf({ declared })}s of ${quoted(dated[at]!.user)} are not in date order (${place(dated[at - 1]!)} and ${place(dated[at]!)}): choose the list order with --order dates (oldest first) or --order rows (as in the source)`,
  );
}

export const orderWithoutEffect = (): SourceError =>
  new SourceError('--order has no effect, because the films have positions: remove the option, or the position column');

/** Returns a hash of the list's content. */
export function versionOf(items: readonly Item[]): string {
  const content = items
    .map(
      ({ item, value, writtenAtMs }) =>
        `${item}\t${writtenAtMs}\t${Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('latin1')}`,
    )
    .join('\n');
  return hash('sha1', content, 'base64url');
}

/** Returns the page that a store holding these items would return. */
export function pageOf(items: readonly Item[], { limit, after }: Pick<ListRequest, 'limit' | 'after'>): ListReply {
  const from = after === undefined ? 0 : items.findIndex(({ position }) => position > after.position);
  const rest = from === -1 ? [] : items.slice(from);
  return {
    items: rest.slice(0, limit),
    more: rest.length > limit,
    achieved: { level: 'QUORUM', fallback: false },
    seen: new Uint8Array(0),
  };
}

/** Assigns users to groups evenly and deterministically. */
export const groupOf = (user: string, groups: number): number => Math.floor(placeOf('copy', user) * groups);
