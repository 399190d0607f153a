/** Recognizes what `triptych export` and `triptych users export` write. Both keep the order of each list. */
import { quoted, SourceError } from './source-error.js';

type JsonObject = Readonly<Record<string, unknown>>;

export const isExportedLine = (object: JsonObject): boolean =>
  ['row', 'item', 'writtenAt', 'value'].every((key) => key in object);

export const isOwnersExport = (object: JsonObject): boolean =>
  'exportedAt' in object && object['lists'] instanceof Object && ('userId' in object || 'groupId' in object);

/** Returns the entries of one list in the export of a user or a group. */
export const entriesIn = (list: unknown): JsonObject[] =>
  Array.isArray(list) ? list.map((entry) => Object(entry) as JsonObject) : [];

const NAME_MAX_LENGTH = 128;

/** Returns the `FieldRow.value` of an exported favorite, or undefined if the entry has no stored zone. */
export function exportedFavorite(entry: JsonObject): (() => string) | undefined {
  const { zone, device = null, genre = entry['genre'] ?? null } = Object(entry['addedFrom'] ?? entry['value']) as JsonObject;
  if (zone === undefined) return undefined;
  return () => {
    const json = JSON.stringify({ zone, device, genre: genre ?? undefined });
    if ([zone, device, genre].every((name) => name === null || (typeof name === 'string' && name.length <= NAME_MAX_LENGTH)))
      return json;
    throw new SourceError(`${quoted(json)}: each value must be null or a text of up to ${NAME_MAX_LENGTH} characters`);
  };
}
