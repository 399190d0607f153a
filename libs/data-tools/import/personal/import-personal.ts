/** Adds the list that a person has exported from another service to that person's favorites or ratings. */
import type { Item } from '@app/contracts';
import { genreIdOf, readCatalog } from '@app/films';
import { type ListStore, readList } from '@app/list-store';
import { callContext, type JobPorts } from '@app/migration-control';
import { ErasureTimes, subjectOfRow } from '@app/privacy';
import { CommandError, counted, UsageError } from '@app/terminal';
import { patientStore } from '../patient-store.js';
import { haveOtherIds } from '../records/film-identity.js';
import { writeText } from '../records/write-text.js';
import { resultOf } from '../result-of.js';
import { itemsOf } from '../sources/item-list.js';
import { maxItemsOf } from '../sources/item-record.js';
import { checkSource, kindOf, type SourceOptions } from '../sources/open-source.js';
import { ERASED, isErased } from '../user-changes.js';
import { additionsOf, addToList } from './add-to-list.js';
import { FilmFinder } from './film-finder.js';
import { type Match, reportOf, type Unmatched, unmatchedLine, unmatchedOf } from './match-report.js';
import { type Entry, type PersonalList, type PersonalOptions, readPersonalList } from './personal-list.js';

export interface PersonalImport extends PersonalOptions {
  readonly dryRun?: boolean | undefined;
  /** The file to which the list is written for correction. */
  readonly report?: string | undefined;
}

/** `triptych import --user --json` prints these fields. */
export interface PersonalSummary {
  readonly user: string;
  readonly table: PersonalList['table'];
  readonly isDryRun: boolean;
  /** The number of distinct films that were found in the catalog. It is the sum of the next four counts. */
  readonly found: number;
  readonly added: number;
  /** Ratings that replaced an older rating. */
  readonly changed: number;
  readonly unchanged: number;
  /** Films that were skipped because the list was erased. */
  readonly erased: number;
  readonly missing: readonly Unmatched[];
  readonly ambiguous: readonly Unmatched[];
}

/** @throws UsageError if an option is invalid or does not apply to a person's list */
export function checkPersonal(from: string, options: PersonalImport & Omit<SourceOptions, 'column'>, nowMs: number): void {
  if (kindOf(from) !== 'files') throw new UsageError('--user applies only to files');
  checkSource(from, options, nowMs);
  if (options.table === 'bookmarks') throw new UsageError('--user imports favorites or ratings, not bookmarks');
  if (options.thumbs !== undefined && (options.scale ?? 5) !== 5) throw new UsageError('--thumbs cannot be used with --scale');
}

/**
 * Validates the whole file before it writes anything.
 * @throws SourceError; CommandError if the list would exceed its limit; the errors of the store; the abort reason of the signal
 */
export async function importPersonal(
  from: string,
  options: PersonalImport,
  ports: Omit<JobPorts, 'pace'> & { readonly target: ListStore },
): Promise<PersonalSummary> {
  const { clock, output, signal } = ports;
  const target = patientStore(ports.target, clock);
  const { user, dryRun = false, report } = options;
  const context = () => callContext(clock);
  const { table, entries, reading } = await readPersonalList(from, options, clock.wallMs(), signal);
  reading.forEach(output.print);
  const catalog = await resultOf(readCatalog(target, context), signal);
  if (catalog.length === 0)
    throw new CommandError('the catalog is empty, so no film can be found: run `triptych catalog import` first');
  const finder = new FilmFinder(catalog);
  const matches = withoutRivals(entries.map((entry) => ({ entry, finding: finder.find(entry) })));

  const key = { table, row: user };
  const stored = new Map((await resultOf(readList(target, key, context), signal)).map((item) => [item.item, item]));
  const erasedAtMs = await resultOf(new ErasureTimes(target, clock, context).of(subjectOfRow(key)!), signal);
  const found = wantedItems(table, matches).length;
  const wanted = wantedItems(
    table,
    matches.filter(({ entry }) => !isErased({ writtenAtMs: entry.atMs, isUndated: !entry.isDated }, erasedAtMs)),
  );
  // Ratings are in date order, so they are always appended.
  const additions = additionsOf(
    wanted.map(({ item }) => item),
    new Set(stored.keys()),
  ).map((one) => (table === 'ratings' ? { ...one, before: null } : one));
  const changes =
    table === 'ratings' ? wanted.filter(({ item, isDated }) => isDated && replaces(item, stored.get(item.item))) : [];
  if (stored.size + additions.length > maxItemsOf(table)) {
    throw new CommandError(
      `the ${table} of ${user} would have ${stored.size + additions.length} films, but the maximum is ${maxItemsOf(table)}`,
    );
  }
  if (report !== undefined) await writeText(report, [reportOf(table, matches)]);
  if (!dryRun)
    await resultOf(
      addToList(target, key, [...changes.map(({ item }) => ({ item, before: null })), ...additions], context),
      signal,
    );

  const counts = {
    found,
    added: additions.length,
    changed: changes.length,
    unchanged: wanted.length - additions.length - changes.length,
    erased: found - wanted.length,
  };
  const summary = {
    user,
    table,
    isDryRun: dryRun,
    ...counts,
    missing: unmatchedOf(matches, 'missing'),
    ambiguous: unmatchedOf(matches, 'ambiguous'),
  };
  summaryLines(summary, matches, report).forEach(output.print);
  return summary;
}

/** If entries with different external ids all have the title and year of one film, at most one of them can be that film. */
function withoutRivals(matches: readonly Match[]): Match[] {
  const byFilm = Map.groupBy(matches, ({ finding }) => (finding.status === 'found' && finding.by !== 'id' ? finding.film : null));
  const contested = new Set(
    [...byFilm].flatMap(([film, group]) => {
      const first = group.find(({ entry }) => Object.keys(entry.externalIds).length > 0);
      return film !== null && group.some(({ entry }) => haveOtherIds(entry.externalIds, first?.entry.externalIds)) ? group : [];
    }),
  );
  return matches.map((match) =>
    contested.has(match) && match.finding.status === 'found'
      ? { ...match, finding: { status: 'ambiguous', candidates: [match.finding.film] } }
      : match,
  );
}

/** If the file has a film twice, keeps its first position for favorites, and its latest rating for ratings. */
function wantedItems(
  table: PersonalList['table'],
  matches: readonly Match[],
): { readonly item: Item; readonly isDated: boolean }[] {
  const entries = new Map<string, Entry>();
  const genres = new Map<string, string | null>();
  for (const { entry, finding } of matches) {
    if (finding.status !== 'found' || (table === 'favorites' && entries.has(finding.film.id))) continue;
    entries.set(finding.film.id, entry);
    genres.set(finding.film.id, genreIdOf(finding.film));
  }
  const records = [...entries].map(([film, { atMs, stars, line }]) => ({
    user: '',
    item: film,
    atMs,
    order: null,
    value: stars,
    line,
  }));
  const items = itemsOf(records, { table, undatedMs: 0, genreOf: (film) => genres.get(film) ?? null });
  return items.map((item) => ({ item, isDated: entries.get(item.item)!.isDated }));
}

/** A rating that the person has given since the export is not replaced. */
const replaces = (imported: Item, stored: Item | undefined): boolean =>
  stored !== undefined && imported.writtenAtMs >= stored.writtenAtMs && Buffer.compare(imported.value, stored.value) !== 0;

function summaryLines(summary: PersonalSummary, matches: readonly Match[], report: string | undefined): string[] {
  const { user, table, isDryRun, found, added, changed, unchanged, erased, missing, ambiguous } = summary;
  const byTitle = matches.filter(({ finding }) => finding.status === 'found' && finding.by === 'title').length;
  const repeated = matches.length - missing.length - ambiguous.length - found;
  const counts = [
    `${added} added`,
    table === 'ratings' && `${changed} changed`,
    `${unchanged} unchanged`,
    erased > 0 && `${erased} ${ERASED}`,
    `${missing.length} not in the catalog`,
    `${ambiguous.length} ambiguous`,
  ];
  const advice =
    report === undefined
      ? 'run the command again with --report FILE, fill in the film column of that file'
      : `fill in the film column of ${report}`;
  return [
    byTitle > 0 && `${counted(byTitle, 'film')} without a year found by title alone`,
    repeated > 0 && `${counted(repeated, 'repeated film')} imported once`,
    ...missing.map((one) => unmatchedLine(one, 'missing')),
    ...ambiguous.map((one) => unmatchedLine(one, 'ambiguous')),
    missing.length + ambiguous.length > 0 && `To choose films yourself, ${advice}, and import it.`,
    `${isDryRun ? 'dry run: ' : ''}${table} of ${user}: ${counts.filter(Boolean).join(', ')}`,
  ].filter((line) => typeof line === 'string');
}
