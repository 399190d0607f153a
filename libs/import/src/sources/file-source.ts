/**
 * Favorites, bookmarks or ratings in a file, as a source to copy lists from: CSV or JSON lines, one film of a user a row.
 *
 * The whole file is read and checked before the first list is copied, so a file with an error changes nothing. The rows of a user can be
 * anywhere in it. They are sorted into groups on the disk, and a group is small enough to be put in order in memory.
 */
import { csvTable } from './csv-rows.js';
import type { FileOptions, FileSource } from './file-options.js';
import { GroupedScratch } from './grouped-scratch.js';
import { jsonTable } from './json-rows.js';
import { SortedLists } from './sorted-lists.js';
import { sortRows } from './sort-rows.js';
import { openText } from './text-file.js';

/** So many bytes of the file a group. */
const GROUP_BYTES = 1 << 21;
const GROUPS_MAX = 4_096;
/** What gzip saves of such files. */
const GZIP_RATIO = 8;

/** @throws SourceError with the line, the value and the cause, for each of the first errors */
export async function fileSource(name: string, options: FileOptions): Promise<FileSource> {
  const file = await openText(name, options.encoding, options.signal);
  const naming = { ...options, columns: options.columns ?? {}, isUndated: options.undatedMs !== undefined };
  const rows = /[[{]/.test(file.firstCharacter) ? jsonTable(file, naming) : await csvTable(file, naming);
  const groupCount = Math.ceil((file.sizeBytes * (file.isGzipped ? GZIP_RATIO : 1)) / GROUP_BYTES);
  const scratch = new GroupedScratch(Math.min(Math.max(groupCount, 1), GROUPS_MAX));
  try {
    const { table, reading } = await sortRows(file, rows, scratch, options);
    const undatedMs = options.undatedMs ?? Math.floor(Math.min(file.modifiedMs, options.nowMs));
    return await new SortedLists(file.name, scratch, reading, { ...options, table, undatedMs }).checked(options.signal);
  } catch (error) {
    scratch.close();
    throw error;
  }
}
