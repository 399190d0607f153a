import { ID_PATTERN } from '@app/contracts';
import { CATALOG_FILMS_MAX } from '@app/films';
import { type FilmFileOptions, type FilmFileRule, openFilmFile } from '../records/film-file.js';
import { NoHeader } from '../sources/csv-header.js';
import { within } from '../sources/field-rows.js';
import { idOf } from '../sources/item-record.js';
import { SourceError } from '../sources/source-error.js';
import { Vocabulary } from '../sources/vocabulary.js';

const VOCABULARY = new Vocabulary({ id: 'id > ids filmid movieid itemid tconst' });

const ID_FILE: FilmFileRule<'id'> = {
  needed: ['id'],
  examples: { column: '{"id": "heat-1995"}', header: 'id' },
  columnsOf: (cells, named) => VOCABULARY.columnsOf(cells, named, (has) => has('id')),
  isData: (cells, { id }) => ID_PATTERN.test(cells[id!]!.trim()) && /\d/.test(cells[id!]!),
  isOwn: () => true,
};

/**
 * Reads a file with one id on each line, or a CSV or JSON file with an `id` column, such as an export.
 * @throws SourceError
 */
export async function readIds(name: string, signal?: AbortSignal): Promise<string[]> {
  const read = async (options: FilmFileOptions<'id'>): Promise<string[]> => {
    const file = await openFilmFile(name, ID_FILE, options, signal);
    const ids: string[] = [];
    for await (const record of file.records()) {
      ids.push(within(file, record.line, () => idOf('id', record.verbatim('id'), { exactIds: true })));
      if (ids.length > CATALOG_FILMS_MAX)
        throw new SourceError(`${file.name} has more than ${CATALOG_FILMS_MAX} ids, which is the limit for a catalog`);
    }
    return ids;
  };
  return read({ escapes: 'none' }).catch((error: unknown) =>
    error instanceof NoHeader ? read({ header: ['id'] }) : Promise.reject(error),
  );
}
