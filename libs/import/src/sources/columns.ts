/** Maps columns to fields, using common column names or the names given with `--column`. */
import { quoted, SourceError } from './source-error.js';

export const FIELDS = ['user', 'film', 'date', 'order', 'device', 'seconds', 'stars'] as const;
export type Field = (typeof FIELDS)[number];

/** The index of each field's column. */
export type Columns = Partial<Record<Field, number>>;
/** The column name that the user has given for each field. */
export type NamedColumns = Partial<Record<Field, string>>;

/** Common column names for each field, in the form that `plainName` returns. */
const NAMES: Readonly<Record<Field, string>> = {
  user: 'user userid userkey useruuid uid username member memberid customer customerid account accountid profile profileid subscriber subscriberid viewer viewerid',
  film: 'film filmid filmkey movie movieid item itemid video videoid asset assetid content contentid',
  date: 'date datetime time timestamp at when added addedat addedon dateadded addeddate created createdat createdon datecreated savedat setat ratedat watchedat markedat',
  order: 'position pos rank ranking order orderno sortorder sort place index',
  device: 'device deviceid devicename addedwith addedfrom',
  seconds: 'seconds secondswatched watchedseconds secondswatch positionseconds progressseconds',
  stars: 'stars star rating ratings',
};
const FIELD_OF = new Map(FIELDS.flatMap((field) => NAMES[field].split(' ').map((name) => [name, field] as const)));

/** Converts "Added_At " to "addedat". Letters of every script are kept. */
const plainName = (name: string): string =>
  name
    .normalize('NFKD')
    .replaceAll(/[^\p{L}\p{N}]/gu, '')
    .toLowerCase();

/**
 * Returns null if a required field has no column, which means that `names` is not a header.
 * @param needed the required fields; by default user, film and every field in `named`
 * @throws SourceError if two columns match the same field
 */
export function columnsOf(names: readonly string[], named: NamedColumns, needed?: readonly Field[]): Columns | null {
  const plain = names.map(plainName);
  const found = new Map<Field, readonly number[]>();
  for (const field of FIELDS) {
    const name = named[field];
    if (name !== undefined) found.set(field, placesOf(name, names, plain));
  }
  const taken = new Set([...found.values()].flat());
  for (const field of FIELDS.filter((one) => !found.has(one))) {
    const places = [...plain.keys()].filter((at) => FIELD_OF.get(plain[at]!) === field && !taken.has(at));
    found.set(field, places);
  }
  const wanted = needed ?? FIELDS.filter((field) => named[field] !== undefined || field === 'user' || field === 'film');
  if (wanted.some((field) => found.get(field)!.length === 0)) return null;
  const columns: Columns = {};
  for (const [field, places] of found) {
    const candidates = places.map((at) => names[at]!);
    if (places.length > 1) throw unclear(field, candidates);
    if (places.length === 1) columns[field] = places[0]!;
  }
  return columns;
}

/** Returns the exact matches or, if there are none, the matches that ignore case and punctuation. */
function placesOf(name: string, names: readonly string[], plain: readonly string[]): number[] {
  const where = (all: readonly string[], wanted: string): number[] =>
    all.flatMap((one, at) => (one.trim() === wanted ? [at] : []));
  const exact = where(names, name.trim());
  return exact.length > 0 || plainName(name) === '' ? exact : where(plain, plainName(name));
}

function unclear(field: Field, names: readonly string[]): SourceError {
  const help = new Set(names).size === 1 ? 'rename one of them' : `choose one with --column ${field}=NAME`;
  return new SourceError(`the columns ${names.map(quoted).join(' and ')} could both be the ${field}: ${help}`);
}
