/** Finds results of a catalog import that are valid, but probably not intended. */
import type { Film } from '@app/films';
import { counted } from '@app/terminal';
import { quoted } from '../sources/source-error.js';
import { isAmong, memberOf } from './catalog-columns.js';
import type { CatalogFile } from './catalog-file.js';
import { externalKeys } from './film-ids.js';

const SHARED_IDS_SHOWN = 10;

/** @param put the film to store for each row of the file, in row order */
export function warningsOf(
  file: CatalogFile,
  put: readonly Film[],
  catalog: readonly Film[],
  { ignore = [], replace }: { readonly ignore?: readonly string[] | undefined; readonly replace?: boolean | undefined },
): string[] {
  const ids = new Set(put.map(({ id }) => id));
  const others = replace ? [] : catalog.filter(({ id }) => !ids.has(id));
  const warnings = [...ignore.flatMap((name) => stillStored(name, [...others, ...put])), ...sharedIds(file, put, others)];
  return warnings.map((warning) => `warning: ${warning}`);
}

function stillStored(ignored: string, films: readonly Film[]): string[] {
  const isIgnored = isAmong([memberOf(ignored)?.[1] ?? ignored]);
  const { length } = films.filter(({ custom = {} }) => Object.keys(custom).some(isIgnored));
  if (length === 0) return [];
  return [
    `devices can still read ${quoted(ignored)} in ${counted(length, 'film')}, because --ignore keeps stored values. ` +
      'To remove them, import those films with empty cells in that column and without --ignore. ' +
      'Alternatively, add --replace, which also removes all films and fields that are not in the file.',
  ];
}

function sharedIds({ name, rows }: CatalogFile, put: readonly Film[], others: readonly Film[]): string[] {
  const owners = new Map(others.flatMap((film) => externalKeys(film).map((key) => [key, film.id] as const)));
  const warnings: string[] = [];
  for (const [at, film] of put.entries()) {
    for (const key of externalKeys(film)) {
      const owner = owners.get(key);
      if (owner === undefined) {
        owners.set(key, film.id);
        continue;
      }
      const [system, , ...id] = key.split(' ');
      warnings.push(
        `${name}, line ${rows[at]!.line}: ${film.id} has the same ${quoted(system!)} id as ${owner}, ${quoted(id.join(' '))}`,
      );
    }
  }
  const more = warnings.length - SHARED_IDS_SHOWN;
  return more > 0 ? [...warnings.slice(0, SHARED_IDS_SHOWN), `and ${counted(more, 'more shared external id')}`] : warnings;
}
