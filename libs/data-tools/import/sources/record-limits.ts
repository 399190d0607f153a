/** Limits on a single record, which bound the memory and time that any input can consume. docs/reference/file-formats.md lists them. */
import { SourceError } from './source-error.js';

/** The maximum size of a CSV row, a JSON object or a Redis entry. In a file, a UTF-16 code unit counts as one byte. */
export const RECORD_MAX_BYTES: number = 2 ** 20;
/** The maximum size of the export of a user or a group, which is one JSON object. */
export const EXPORT_MAX_BYTES: number = 2 ** 28;
/** Maximum number of values in a row, or keys in an object. It equals a spreadsheet's column limit. */
export const RECORD_MAX_VALUES = 16_384;
/** Maximum nesting depth of objects and arrays, counting the record itself. */
export const RECORD_MAX_DEPTH = 32;
/** Maximum number of entries in one Redis or Cassandra list, including duplicates. It exceeds the store's limit for a list. */
export const LIST_MAX_ENTRIES = 20_000;

/** @param hint is appended to the message */
export const tooLarge = (hint = ''): SourceError => new SourceError(`the record is larger than 1 MiB${hint}`);
export const tooManyValues = (): SourceError => new SourceError(`the record has more than ${RECORD_MAX_VALUES} values`);
export const tooDeep = (): SourceError => new SourceError(`the record is nested more than ${RECORD_MAX_DEPTH} levels deep`);
