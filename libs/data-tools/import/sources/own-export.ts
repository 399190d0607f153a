/** Recognizes what `triptych export` and `triptych users export` write. Both keep the order of each list. */
import { isNested } from './json-reader.js';
import type { JsonObject } from './json-records.js';

export const isExportedLine = (object: JsonObject): boolean =>
  ['row', 'item', 'writtenAt', 'value'].every((key) => key in object);

export const isOwnersExport = (object: JsonObject): boolean =>
  'exportedAt' in object && isNested(object['lists']) && ('userId' in object || 'groupId' in object);

/** Returns the entries of one list in the export of a user or a group. */
export const entriesIn = (list: unknown): JsonObject[] =>
  Array.isArray(list) ? list.map((entry) => Object(entry) as JsonObject) : [];
