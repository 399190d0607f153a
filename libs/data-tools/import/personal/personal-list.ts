/** Reads and validates one person's list: the films as the person's service describes them, with dates, order and stars. */
import { counted } from '@app/terminal';
import { type FilmFileOptions, openFilmFile } from '../records/film-file.js';
import {
  type ExternalIds,
  ID_SYSTEMS,
  idInUrl,
  type Kind,
  kindAmong,
  kindOf,
  splitYear,
  usualId,
} from '../records/film-identity.js';
import { columnsLine, type Layout, type NamedRecord } from '../records/named-record.js';
import { releaseYearIn, yearIn } from '../records/year-text.js';
import { looksLikeDate } from '../sources/date-order.js';
import { ErrorCollector } from '../sources/error-collector.js';
import { type FieldRow, within } from '../sources/field-rows.js';
import { inOrder, orderWithoutEffect } from '../sources/item-list.js';
import type { ItemRecord } from '../sources/item-record.js';
import { readUndated, type SourceOptions } from '../sources/open-source.js';
import { RowParser } from '../sources/sort-rows.js';
import { unknownDates } from '../sources/other-columns.js';
import { quoted, SourceError } from '../sources/source-error.js';
import { plainName, unclear } from '../sources/vocabulary.js';
import { isUnchosen, PERSONAL_FILE, type PersonalField, rivalRatings, type Service, serviceOf } from './personal-columns.js';

/** Each field corresponds to the command-line option of the same name. */
export interface PersonalOptions
  extends
    FilmFileOptions<PersonalField>,
    Pick<SourceOptions, 'table' | 'dates' | 'timeZone' | 'decimal' | 'order' | 'undated' | 'scale' | 'round'> {
  readonly user: string;
  readonly profile?: string | undefined;
  /** The stars for a thumb down, a thumb up and two thumbs up. */
  readonly thumbs?: readonly number[] | undefined;
}

/** The description of a film in a file. Missing text is ''. */
export interface Description {
  /** An id in the catalog. */
  readonly film: string;
  /** Whether the person has chosen `film`, so that it overrides the rest of the description. */
  readonly isChosen: boolean;
  readonly title: string;
  readonly originalTitle: string;
  readonly year: number | null;
  /** Null if the file does not specify it, and `unknown` if the file has a type that is not recognized. */
  readonly kind: Kind | 'unknown' | null;
  readonly externalIds: ExternalIds;
}

export interface Entry extends Description {
  readonly line: number;
  /** In ms since 1970. */
  readonly atMs: number;
  /** Whether `atMs` comes from the file. */
  readonly isDated: boolean;
  /** 1 to 5 for a rating, and null for a favorite. */
  readonly stars: number | null;
}

export interface PersonalList {
  readonly table: 'favorites' | 'ratings';
  /** In list order. */
  readonly entries: readonly Entry[];
  /** Lines that tell the user how the file was interpreted. */
  readonly reading: readonly string[];
}

type Row = NamedRecord<PersonalField>;

/** Counts the rows of all profiles. */
const PERSONAL_ROWS_MAX = 100_000;
const CHARACTERS_MAX = 64_000_000;
const PROFILES_SHOWN = 10;

/** @throws SourceError that gives the line and the cause for each of the first few errors */
export async function readPersonalList(
  name: string,
  options: PersonalOptions,
  nowMs: number,
  signal?: AbortSignal,
): Promise<PersonalList> {
  const file = await openFilmFile(name, PERSONAL_FILE, options, signal);
  const all: Row[] = [];
  let characters = 0;
  for await (const row of file.records()) {
    characters += JSON.stringify(row.values).length;
    if (characters > CHARACTERS_MAX)
      throw new SourceError(
        `${file.name} has more than ${CHARACTERS_MAX / 1e6} million characters, which is the limit for one person's list`,
      );
    if (all.push(row) > PERSONAL_ROWS_MAX)
      throw new SourceError(`${file.name} has more than ${PERSONAL_ROWS_MAX} rows, which is the limit for one person's list`);
  }
  if (all.length === 0) throw new SourceError(`${file.name} has no films`);
  const layouts = [...new Set(all.map(({ layout }) => layout))];
  const service = layouts.map(({ names }) => serviceOf(names)).find(Boolean);
  const table = tableOf(file.name, layouts, service, options);
  if (table === 'ratings' && options.column?.stars === undefined) {
    const rivals = rivalRatings([...new Set(layouts.flatMap(({ names }) => names))]);
    if (rivals.length > 0) throw unclear('stars', rivals);
    // In JSON, a film that the person has not rated may have only somebody else's rating.
    const chosen = new Set(layouts.flatMap(({ names, columns }) => (columns.stars === undefined ? [] : names[columns.stars]!)));
    if (new Set([...chosen].map(plainName)).size > 1) throw unclear('stars', [...chosen]);
  }
  const { rows: ofPerson, note } = ofProfile(file, all, options);
  const own = ofPerson.filter(({ layout, values }) => !isUnchosen(layout.names, values));
  if (own.length === 0) throw new SourceError(`${file.name} has only trailers and autoplayed videos`);
  const rows = table === 'ratings' ? own.filter((row) => within(file, row.line, () => isRated(row))) : own;
  if (rows.length === 0) throw new SourceError(`${file.name} has no ratings: name their column with --column stars=NAME`);

  const undatedMs =
    options.undated === undefined ? Math.floor(Math.min(file.modifiedMs, nowMs)) : readUndated(options.undated, nowMs);
  const errors = new ErrorCollector();
  const described = rows.flatMap(
    (row) =>
      errors.collect(() =>
        within(file, row.line, () => ({ description: descriptionOf(row, options), ...fieldRowOf(row, table, options) })),
      ) ?? [],
  );
  const fieldRows = {
    names: {},
    notes: () => [],
    async *batches() {
      yield described;
    },
  };
  const scale = options.scale ?? service?.scale ?? (plainName(rows[0]!.nameOf('stars')) === 'rating10' ? 10 : undefined);
  const parser = new RowParser(file, fieldRows, { ...options, table, nowMs, scale });
  const records: (ItemRecord & { readonly description: Description })[] = [];
  for (const row of described) {
    if (parser.observe(row)) await parser.learnDates(row);
    errors.collect(() => records.push({ ...parser.recordOf(row), user: options.user, description: row.description }));
  }
  errors.raise();
  if (options.order !== undefined && records.every(({ order }) => order !== null)) throw orderWithoutEffect();
  const place = ({ line }: ItemRecord): string => `${file.name}, line ${line}`;
  const ordered = inOrder(records, { table, order: options.order ?? 'rows', undatedMs, place });
  const undated = records.filter(({ atMs }) => atMs === null).length;
  return {
    table,
    entries: ordered.map(({ description, line, atMs, value }) => ({
      ...description,
      line,
      atMs: atMs ?? undatedMs,
      isDated: atMs !== null,
      stars: value as number | null,
    })),
    reading: [
      `${counted(records.length, table === 'ratings' ? 'rating' : 'film')}${service === undefined ? '' : ` from ${service.name}`}`,
      columnsLine(layouts),
      note,
      ofPerson.length > own.length && `skipped ${counted(ofPerson.length - own.length, 'row')} of trailers and autoplayed videos`,
      own.length > rows.length && `skipped ${counted(own.length - rows.length, 'row')} without a rating`,
      table === 'ratings' && scale !== undefined && `ratings are out of ${scale}`,
      table === 'favorites' &&
        options.table === undefined &&
        rows.some(isRated) &&
        'the file also has ratings: import them with --table ratings',
      ...parser.reading,
      undated > 0 && `default date for ${counted(undated, 'film')}: ${new Date(undatedMs).toISOString()}`,
    ].filter((line) => typeof line === 'string'),
  };
}

function tableOf(
  name: string,
  layouts: readonly Layout<PersonalField>[],
  service: Service | undefined,
  options: PersonalOptions,
): PersonalList['table'] {
  if (options.table !== undefined) return options.table as PersonalList['table'];
  const has = (field: PersonalField): boolean => layouts.some(({ columns }) => field in columns);
  // A Plex export lists a library or a playlist with any ratings, so its columns do not tell what the person wants.
  const isRecognized = service !== undefined && service.name !== 'Plex';
  // An IMDb watchlist also shows the person's ratings. It differs from the export of ratings by having positions.
  if (!(has('stars') || has('thumbs')) || (isRecognized && has('order'))) return 'favorites';
  if (isRecognized || (options.column?.stars ?? options.scale ?? options.round) !== undefined) return 'ratings';
  throw new SourceError(
    `${name} has stars, so it can hold ratings or favorites: choose with --table ratings or --table favorites`,
  );
}

/** Selects the rows of the profile that `--profile` names, of the only profile, or of the profile that is named like the user. */
function ofProfile(
  file: { readonly name: string },
  all: readonly Row[],
  { user, profile }: PersonalOptions,
): { readonly rows: readonly Row[]; readonly note?: string } {
  if (!all.some((row) => row.has('profile'))) {
    if (profile === undefined) return { rows: all };
    throw new SourceError(`${file.name} has no profiles: remove --profile, or name their column with --column profile=NAME`);
  }
  const profiles = Map.groupBy(all, (row) => within(file, row.line, () => row.verbatim('profile').normalize('NFC')));
  const names = [...profiles.keys()];
  const wanted = (profile ?? user).normalize('NFC');
  const alike = profiles.has(wanted) ? [wanted] : names.filter((one) => one.toLowerCase() === wanted.toLowerCase());
  const [chosen, ...others] = profile === undefined && names.length === 1 ? names : alike;
  const size = (one: string): string => `${quoted(one)} (${counted(profiles.get(one)!.length, 'row')})`;
  const listed = (some: readonly string[]): string =>
    some.slice(0, PROFILES_SHOWN).map(size).join(', ') +
    (some.length > PROFILES_SHOWN ? ` and ${some.length - PROFILES_SHOWN} more` : '');
  if (chosen === undefined || others.length > 0) {
    const cause = profile === undefined ? 'has several profiles' : `has no profile ${quoted(profile)}`;
    throw new SourceError(`${file.name} ${cause}: choose one of ${listed(names)} with --profile NAME`);
  }
  const skipped = names.filter((one) => one !== chosen);
  return {
    rows: profiles.get(chosen)!,
    note: `profile ${quoted(chosen)}${skipped.length === 0 ? '' : `; skipped ${listed(skipped)}`}`,
  };
}

/** Services write 0 for a film without a rating. Netflix writes a negative number for "not interested". */
const hasValue = (row: Row, field: PersonalField): boolean => !/^(?:|0+(?:[.,]0+)?|-[12])$/.test(row.text(field));
const isRated = (row: Row): boolean => hasValue(row, 'stars') || hasValue(row, 'thumbs');

function descriptionOf(row: Row, { column }: PersonalOptions): Description {
  const written = row.verbatim('title');
  const year = yearIn(row.text('year')) ?? releaseYearIn(row.text('released'));
  const ids = ID_SYSTEMS.filter((system) => !/^0*$/.test(row.text(system))).map(
    (system) => [system, usualId(system, row.text(system))] as const,
  );
  const linked = idInUrl(row.text('url'));
  const description = {
    film: row.verbatim('film'),
    isChosen: row.verbatim('film') !== '' && (column?.film !== undefined || plainName(row.nameOf('film')) === 'film'),
    ...(year === null ? splitYear(written) : { title: written, year }),
    originalTitle: row.verbatim('original-title'),
    // Letterboxd does not state the type, because it lists only films.
    kind: kindIn(row, column?.type !== undefined) ?? (row.has('letterboxd') || linked?.[0] === 'letterboxd' ? 'film' : null),
    externalIds: Object.fromEntries(linked === null ? ids : [linked, ...ids]),
  } as const;
  if (description.film + written + description.originalTitle === '' && ids.length === 0 && linked === null)
    throw new SourceError('the row has neither a title nor an id');
  return description;
}

function kindIn(row: Row, isNamed: boolean): Description['kind'] {
  const { layout, values } = row;
  const type = row.text('type');
  if (isNamed) return type === '' ? null : (kindOf(type) ?? 'unknown');
  return kindAmong(layout.names.map((name, at) => [name, at === layout.columns.type ? type : values[at]]));
}

/** Returns the fields that every import has. The film is not known yet. */
function fieldRowOf(row: Row, table: PersonalList['table'], options: PersonalOptions): FieldRow {
  const [first, second] =
    table === 'ratings' && options.column?.date === undefined ? (['rated', 'date'] as const) : (['date', 'rated'] as const);
  const date = row.has(first) || row.has(second) ? row.text(first) || row.text(second) : undefined;
  if (date === undefined && options.undated === undefined) rejectUnknownDates(row);
  const stars = table === 'ratings' ? starsText(row, options) : undefined;
  return { line: row.line, texts: { user: 'user', film: 'film', order: row.text('order'), date, stars } };
}

function rejectUnknownDates({ layout: { names, columns }, values }: Row): void {
  const used = Object.values(columns);
  const at = values.findIndex(
    (value, place) =>
      !used.includes(place) &&
      typeof value === 'string' &&
      !/description|note/.test(plainName(names[place]!)) &&
      looksLikeDate(value),
  );
  if (at !== -1) throw unknownDates('column', names[at]!);
}

function starsText(row: Row, { thumbs }: PersonalOptions): string {
  if (!hasValue(row, 'thumbs')) return row.text('stars');
  if (thumbs === undefined) {
    throw new SourceError(
      'the rating is in thumbs: give the stars for a thumb down, a thumb up and two thumbs up, such as --thumbs 1,4,5',
    );
  }
  const stars = thumbs[Number(row.text('thumbs').replace(',', '.')) - 1];
  if (stars === undefined) throw new SourceError(`thumbs: ${quoted(row.text('thumbs'))} is not 1, 2 or 3`);
  return String(stars);
}
