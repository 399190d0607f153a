/**
 * Reads lists from a CSV or JSON file that has one record per owner and item.
 *
 * The whole file is validated before the first list is copied, so an invalid file changes nothing. A user's records can be
 * anywhere in the file, so they are first partitioned on disk into groups that are small enough to sort in memory.
 */
import { DeclaredRows } from '../declared/declared-rows.js';
import { csvTable } from './csv-rows.js';
import type { FileOptions, FileSource } from './file-options.js';
import { GroupedScratch } from './grouped-scratch.js';
import { isJson } from './json-reader.js';
import { jsonTable } from './json-rows.js';
import { sortedLists } from './sorted-lists.js';
import { sortRows } from './sort-rows.js';
import { openText } from './text-file.js';

/** The number of input bytes per group. */
const GROUP_BYTES = 1 << 20;
const GROUPS_MAX = 4_096;
/** The typical compression ratio for such files. */
const GZIP_RATIO = 8;

/** @throws SourceError that gives the line, the value and the cause for each of the first few errors */
export async function fileSource(name: string, given: FileOptions): Promise<FileSource> {
  const options: FileOptions = /^(?:postgres|mysql|cqlsh)/.test(given.dialect ?? '') ? { decimal: 'point', ...given } : given;
  const file = await openText(name, options.encoding, options.signal);
  const { declared } = options;
  const rows = declared ? new DeclaredRows(file, declared, options) : await (isJson(file) ? jsonTable : csvTable)(file, options);
  const groupCount = Math.ceil((file.sizeBytes * (file.isGzipped ? GZIP_RATIO : 1)) / GROUP_BYTES);
  const scratch = new GroupedScratch(Math.min(Math.max(groupCount, 1), GROUPS_MAX));
  try {
    const { table, reading } = await sortRows(file, rows, scratch, options);
    const undatedMs = options.undatedMs ?? Math.floor(Math.min(file.modifiedMs, options.nowMs));
    const order = options.order ?? (rows.isOrdered ? 'rows' : undefined);
    return await sortedLists(file.name, scratch, reading, { ...options, table, undatedMs, order });
  } catch (error) {
    scratch.close();
    throw error;
  }
}
