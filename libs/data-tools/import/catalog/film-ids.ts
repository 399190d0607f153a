/**
 * Assigns ids to the films of a file that have none. Users' lists refer to films by id, so a stored film must keep its id, and a
 * different film must never take that id. If the data is ambiguous, the user must decide.
 */
import { hash } from 'node:crypto';
import { type Film, slugOf } from '@app/films';
import { haveOtherIds, idKeys, indexBy, kindOfFilm, splitYear, titleKey, wordsOf } from '../records/film-identity.js';
import { ErrorCollector } from '../sources/error-collector.js';
import { within } from '../sources/field-rows.js';
import { quoted, SourceError } from '../sources/source-error.js';
import { type CatalogFile, contentKey, type FilmRow } from './catalog-file.js';

/** The user's decision whether a row and a stored film with the same title and year are the same film, if that is ambiguous. */
export type Namesakes = 'same' | 'different';

const SLUG_MAX_LENGTH = 100;
/** Bounds the work for a title that very many films share. */
const RIVALS_EXAMINED = 50;
/** `/favorites/events` is the event stream, so it cannot address a film. */
const RESERVED = ['events'];

export const externalKeys = (film: Film): string[] => idKeys(film.externalIds, kindOfFilm(film));

function nameKey(film: Film): string {
  const { title, year } = splitYear(film.title);
  return `${titleKey(year === film.year ? title : film.title)} ${film.year} ${kindOfFilm(film)}`;
}

/**
 * Returns the id of each row, in order.
 * @throws SourceError that names the rows that could be one of several films
 */
export function idsOf(
  { name, rows }: Pick<CatalogFile, 'name' | 'rows'>,
  catalog: readonly Film[],
  namesakes?: Namesakes,
): string[] {
  const ids = new Map(rows.filter(({ hasId }) => hasId).map((row) => [row, row.film.id]));
  if (ids.size === rows.length) return [...ids.values()];
  const claimed = new Set(ids.values());
  const openRows = (): FilmRow[] => rows.filter((row) => !ids.has(row));
  const freeFilms = (): Film[] => catalog.filter(({ id }) => !claimed.has(id));
  const assign = (row: FilmRow, id: string): void => {
    ids.set(row, id);
    claimed.add(id);
  };
  const slugs = indexBy(openRows(), ({ film }) => [slugIdOf(film)]);

  /** Pairs a row with a stored film if they share a key that no other row or stored film has. */
  const pairBy = (keysOf: (film: Film) => string[], isSame: (a: Film, b: Film) => boolean): void => {
    const [open, free] = [openRows(), freeFilms()];
    if (open.length === 0 || free.length === 0) return;
    const stored = indexBy(free, keysOf);
    for (const [key, [row, ...otherRows]] of indexBy(open, ({ film }) => keysOf(film))) {
      const films = stored.get(key) ?? [];
      if (films.length !== 1 || otherRows.length > 0 || ids.has(row!) || claimed.has(films[0]!.id)) continue;
      if (isSame(row!.film, films[0]!)) assign(row!, films[0]!.id);
    }
  };
  const agreeInIds = (a: Film, b: Film): boolean => !haveOtherIds(a.externalIds, b.externalIds);
  pairBy(
    (film) => [contentKey(film)],
    () => true,
  );
  pairBy(externalKeys, () => true);
  pairBy((film) => (film.director === null ? [] : [`${nameKey(film)} ${titleKey(film.director, false)}`]), agreeInIds);

  const errors = new ErrorCollector();
  const open = openRows();
  const stored = indexBy(open.length === 0 ? [] : freeFilms(), (film) => [nameKey(film)]);
  for (const [key, group] of indexBy(stored.size === 0 ? [] : open, ({ film }) => [nameKey(film)])) {
    const examined = stored.get(key)?.slice(0, RIVALS_EXAMINED) ?? [];
    for (const row of group) {
      const rivals = examined.filter((film) => agreeInIds(row.film, film));
      const isOneToOne = rivals.length === 1 && group.length === 1;
      if (isOneToOne && (namesakes === 'same' || shareDirector(row.film, rivals[0]!))) assign(row, rivals[0]!.id);
      else if (rivals.length > 0 && namesakes !== 'different')
        errors.collect(() => within({ name }, row.line, () => rejectUnclear(row.film, rivals, isOneToOne)));
    }
  }
  errors.raise();

  const taken = new Set([...RESERVED, ...claimed, ...catalog.map(({ id }) => id)]);
  for (const row of openRows()) {
    const slug = slugIdOf(row.film);
    // A hash, unlike a counter, does not depend on the order of the rows.
    const isPlain = slugs.get(slug)!.length === 1 && !taken.has(slug) && /[a-z0-9]/.test(titleKey(row.film.title));
    let id = isPlain ? slug : `${slug}~${shortHash(contentKey(row.film))}`;
    while (taken.has(id)) id = `${slug}~${shortHash(id)}`;
    taken.add(id);
    ids.set(row, id);
  }
  return rows.map((row) => ids.get(row)!);
}

const shortHash = (text: string): string => hash('sha1', text, 'hex').slice(0, 8);

/** Returns an id such as `heat-1995`, like those of the sample films. */
const slugIdOf = ({ title, year }: Film): string =>
  slugOf(title).slice(0, SLUG_MAX_LENGTH).replace(/-$/, '') + (year === null ? '' : `-${year}`);

/** Also true if either director is unknown. "J. Coen" and "Ethan Coen, Joel Coen" share a surname. */
function shareDirector(a: Film, b: Film): boolean {
  if (a.director === null || b.director === null) return true;
  const surnames = (names: string): string[] => names.split(/[,;&|]| and /).map((one) => wordsOf(one, false).at(-1)!);
  const others = surnames(b.director);
  return surnames(a.director).some((surname) => surname !== '' && others.includes(surname));
}

function rejectUnclear(film: Film, rivals: readonly Film[], isOneToOne: boolean): never {
  const by = ({ director }: Film): string => (director === null ? '' : ` by ${quoted(director)}`);
  const candidates = rivals.slice(0, 5).map((rival) => rival.id + by(rival));
  const options = isOneToOne ? '--namesakes same to update that film, or --namesakes different' : '--namesakes different';
  throw new SourceError(
    `${quoted(film.title)}${by(film)} has the title and year of ${candidates.join(' and ')}, but may be another film: ` +
      `give the row an id, or add ${options} to add a new film`,
  );
}
