/**
 * The limits of one record of a source. They bound the memory and the time that any input can take. docs/MIGRATION.md lists them.
 */
import { SourceError } from './source-error.js';

/** The maximum size of a CSV row, a JSON object or a Redis entry. */
export const RECORD_MAX_BYTES: number = 2 ** 20;
/** Values of a row, or keys of an object: as many as a spreadsheet has columns. */
export const RECORD_MAX_VALUES = 16_384;
/** Objects and arrays inside each other, including the record itself. */
export const RECORD_MAX_DEPTH = 32;
/** Entries of one list in Redis or Cassandra, including duplicates. More than a list can have. */
export const LIST_MAX_ENTRIES = 20_000;

/** @param hint continues the sentence */
export const tooLarge = (hint = ''): SourceError => new SourceError(`the record is larger than 1 MiB${hint}`);
export const tooManyValues = (): SourceError => new SourceError(`the record has more than ${RECORD_MAX_VALUES} values`);
export const tooDeep = (): SourceError => new SourceError(`the record is nested more than ${RECORD_MAX_DEPTH} levels deep`);
