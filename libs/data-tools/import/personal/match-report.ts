/** Reports the films that were not found, both as messages and as a CSV file that the person can correct and import again. */
import type { Film } from '@app/films';
import { ID_SYSTEMS } from '../records/film-identity.js';
import { BYTE_ORDER_MARK, csvLine, textCell } from '../records/spreadsheet-text.js';
import { quoted } from '../sources/source-error.js';
import type { Finding } from './film-finder.js';
import type { Entry, PersonalList } from './personal-list.js';

export interface Match {
  readonly entry: Entry;
  readonly finding: Finding;
}

/** A film of the file that was not imported. */
export interface Unmatched extends Pick<Entry, 'line' | 'title' | 'year' | 'kind' | 'externalIds'> {
  /** The catalog id that the file gives, or null. */
  readonly film: string | null;
  /** At most 10. */
  readonly candidates: readonly Pick<Film, 'id' | 'title' | 'year' | 'director'>[];
}

const CANDIDATES_SHOWN = 10;

/** Omits a numeric id that may come from another catalog, because importing the report would treat it as the person's choice. */
function namedFilm({ film, isChosen, title, originalTitle, externalIds }: Entry): string {
  const isForeign = /^\d+$/.test(film) && (originalTitle !== '' || Object.keys(externalIds).length > 0);
  return isChosen || (title === '' && !isForeign) ? film : '';
}

export function unmatchedOf(matches: readonly Match[], status: 'missing' | 'ambiguous'): Unmatched[] {
  return matches.flatMap(({ entry, finding }) => {
    const { line, title, originalTitle, year, kind, externalIds } = entry;
    if (finding.status !== status) return [];
    const candidates = finding.candidates
      .slice(0, CANDIDATES_SHOWN)
      .map(({ id, title, year, director }) => ({ id, title, year, director }));
    return [{ line, film: namedFilm(entry) || null, title: title || originalTitle, year, kind, externalIds, candidates }];
  });
}

const KIND_TEXTS = { film: null, series: 'a series', other: 'not a film', unknown: null };

const details = (...parts: readonly (string | number | null)[]): string => {
  const known = parts.filter((part) => part !== null);
  return known.length === 0 ? '' : ` (${known.join(', ')})`;
};

export function unmatchedLine(
  { line, film, title, year, kind, externalIds, candidates }: Unmatched,
  status: 'missing' | 'ambiguous',
): string {
  const name = quoted(film ?? (title || Object.values(externalIds).join(' '))) + details(year, kind && KIND_TEXTS[kind]);
  const choices = candidates.map(({ id, title: other, year: otherYear }) => id + details(quoted(other), otherYear)).join(' or ');
  if (status === 'ambiguous') return `line ${line}: ${name} is ambiguous: it could be ${choices}`;
  const cause = kind === 'unknown' && film === null ? 'has an unknown type, so it can match only by id' : 'is not in the catalog';
  return `line ${line}: ${name} ${cause}${choices === '' ? '' : `; similar: ${choices}`}`;
}

const TYPES = { film: 'movie', series: 'series', other: 'episode', unknown: 'unrecognized' };

/**
 * Returns the whole list as CSV, with the films that need a decision first. It includes the films that were found, because their
 * positions tell the next import where the corrected films belong.
 */
export function reportOf(table: PersonalList['table'], matches: readonly Match[]): string {
  const rows = matches.map(({ entry, finding }, at) => {
    const isFound = finding.status === 'found';
    const candidates = isFound ? [] : finding.candidates.slice(0, CANDIDATES_SHOWN);
    const texts = [
      isFound ? finding.film.id : namedFilm(entry),
      finding.status,
      candidates.map(({ id, title, year, director }) => id + details(title, year, director)).join(' | '),
      entry.title,
      entry.originalTitle,
      String(entry.year ?? ''),
      entry.kind === null ? '' : TYPES[entry.kind],
      ...ID_SYSTEMS.map((system) => entry.externalIds[system] ?? ''),
      String(entry.stars ?? at + 1),
    ];
    return { isFound, cells: [...texts.map(textCell), entry.isDated ? new Date(entry.atMs).toISOString() : ''] };
  });
  const header = [
    'film',
    'status',
    'candidates',
    'title',
    'original title',
    'year',
    'type',
    ...ID_SYSTEMS,
    table === 'ratings' ? 'stars' : 'position',
    'date',
  ];
  const sorted = rows.toSorted((a, b) => Number(a.isFound) - Number(b.isFound));
  return BYTE_ORDER_MARK + [header, ...sorted.map(({ cells }) => cells)].map((cells) => `${csvLine(cells)}\r\n`).join('');
}
