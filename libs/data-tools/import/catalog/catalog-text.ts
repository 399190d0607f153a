/** Writes a catalog as CSV or JSON that `readCatalogFile` reads back exactly. The same films always give the same text. */
import { isDeepStrictEqual } from 'node:util';
import type { Film } from '@app/films';
import { csvLine, textCell } from '../records/spreadsheet-text.js';
import { bare } from '../sources/item-record.js';
import { unambiguous } from '../sources/number-text.js';
import { OWN_COLUMNS } from './catalog-columns.js';
import { namesIn } from './film-values.js';

/** The most common custom fields get a column each. The others share one column, which avoids a large number of empty cells. */
const MEMBER_COLUMNS_MAX = 100;
const COLUMN_NAME = /^[\p{L}\p{N}_](?:[\p{L}\p{N}_ .()-]{0,98}[\p{L}\p{N}_)])?$/u;

const byKey = <T>(object: Readonly<Record<string, T>> = {}): [string, T][] =>
  Object.entries(object).toSorted(([a], [b]) => (a < b ? -1 : 1));

/** Yields the lines of a JSON array, with one film on each. */
export function* jsonLines(films: readonly Film[]): Generator<string> {
  yield '[';
  for (const [at, film] of films.entries()) {
    const { genres, posterUrl, externalIds, custom } = film;
    const ordered = {
      ...Object.fromEntries(OWN_COLUMNS.map((key) => [key, film[key] ?? null])),
      genres,
      posterUrl,
      externalIds: externalIds && Object.fromEntries(byKey(externalIds)),
      custom: custom && Object.fromEntries(byKey(custom)),
    };
    yield `  ${JSON.stringify(ordered)}${at < films.length - 1 ? ',' : ''}`;
  }
  yield ']';
}

/** Whether a value can be written as the text of a cell and read back unchanged. */
const fitsCell = (value: unknown): value is string =>
  typeof value === 'string' && value !== '' && value === value.trim() && value.isWellFormed();

/** Yields the header and one record for each film, without line ends. */
export function* csvLines(films: readonly Film[]): Generator<string> {
  const [idKeys, customKeys] = [commonKeys(films, 'externalIds'), commonKeys(films, 'custom')];
  const members = (parent: string, keys: ReadonlySet<string>): string[] => [
    ...[...keys].map((key) => `${parent}.${key}`),
    parent,
  ];
  yield csvLine([...OWN_COLUMNS, 'genres', 'posterUrl', ...members('externalIds', idKeys), ...members('custom', customKeys)]);
  for (const film of films) {
    const own = OWN_COLUMNS.map((key) => film[key] ?? '').map((value) =>
      typeof value === 'number' ? unambiguous(String(value)) : textCell(value),
    );
    yield csvLine([
      ...own,
      genresCell(film.genres),
      textCell(film.posterUrl ?? ''),
      ...memberCells(film.externalIds, idKeys),
      ...memberCells(film.custom, customKeys),
    ]);
  }
}

function commonKeys(films: readonly Film[], parent: 'externalIds' | 'custom'): ReadonlySet<string> {
  const counts = new Map<string, number>();
  for (const film of films) {
    for (const [key, value] of Object.entries(film[parent] ?? {}))
      if (fitsCell(value)) counts.set(key, (counts.get(key) ?? 0) + 1);
  }
  const keys = [...counts.keys()].filter((key) => COLUMN_NAME.test(key)).toSorted();
  return new Set(
    keys
      .toSorted((a, b) => counts.get(b)! - counts.get(a)!)
      .slice(0, MEMBER_COLUMNS_MAX)
      .toSorted(),
  );
}

/** Returns a cell for each key, and a last one with a JSON object of the remaining values. */
function memberCells(object: Readonly<Record<string, unknown>> | undefined, keys: ReadonlySet<string>): string[] {
  const rest = byKey(object).filter(([key, value]) => !keys.has(key) || !fitsCell(value));
  const cells = [...keys].map((key) => object?.[key]).map((value) => (fitsCell(value) ? textCell(value) : ''));
  return [...cells, rest.length === 0 ? '' : JSON.stringify(Object.fromEntries(rest))];
}

function genresCell(genres: readonly string[] | undefined): string {
  if (genres === undefined) return '';
  const joined = genres.join('|');
  return !/^[[{]/.test(bare(joined)) && isDeepStrictEqual(namesIn(joined), genres) ? textCell(joined) : JSON.stringify(genres);
}
