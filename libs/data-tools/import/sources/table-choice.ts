/** Decides whether a source has favorites, bookmarks or ratings, and rejects options that the table would not use. */
import type { Field, NamedColumns } from './columns.js';
import type { ListTable } from './item-record.js';
import { SourceError } from './source-error.js';

const FIELDS_OF: Readonly<Record<ListTable, readonly Field[]>> = {
  favorites: ['user', 'film', 'date', 'order', 'device'],
  bookmarks: ['user', 'film', 'date', 'seconds'],
  ratings: ['user', 'film', 'date', 'stars'],
};

/**
 * Returns the table that the options name or imply, or undefined if they do not determine it.
 * @param hasOrder whether `--order` is given
 * @throws SourceError if an option does not apply to the table
 */
export function chosenTable(given: ListTable | undefined, columns: NamedColumns, hasOrder: boolean): ListTable | undefined {
  const table = given ?? (columns.seconds === undefined ? (columns.stars === undefined ? undefined : 'ratings') : 'bookmarks');
  if (table === undefined) return undefined;
  const unused = (Object.keys(columns) as Field[]).find((field) => !FIELDS_OF[table].includes(field));
  if (unused !== undefined) {
    throw new SourceError(`--column ${unused} does not apply to ${table}, which have ${FIELDS_OF[table].join(', ')}`);
  }
  if (hasOrder && table !== 'favorites') {
    throw new SourceError(`--order applies only to favorites: ${table} are ordered by date`);
  }
  return table;
}

/**
 * Call this if the options do not determine the table.
 * @param name the name of the source
 * @throws SourceError if the source has seconds or stars
 */
export function rejectUnclearTable(name: string, { seconds, stars }: Partial<Record<Field, string>>): void {
  if (seconds === undefined && stars === undefined) return;
  const [field, other] = seconds === undefined ? ['stars', 'ratings'] : ['seconds', 'bookmarks'];
  throw new SourceError(
    `${name} has ${field}, so it can hold ${other} or favorites: choose with --table ${other} or --table favorites`,
  );
}
