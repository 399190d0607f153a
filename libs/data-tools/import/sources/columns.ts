/** Maps columns to fields, using common column names or the names given with `--column`. */
import { type ColumnsOf, type NamesOf, Vocabulary } from './vocabulary.js';

export const FIELDS = ['user', 'film', 'date', 'order', 'device', 'seconds', 'stars'] as const;
export type Field = (typeof FIELDS)[number];

export type Columns = ColumnsOf<Field>;
export type NamedColumns = NamesOf<Field>;

export const LIST_NAMES: Readonly<Record<Field, string>> = {
  user: 'user userid userkey useruuid uid username member memberid customer customerid account accountid profile profileid subscriber subscriberid viewer viewerid',
  film: 'film filmid filmkey movie movieid item itemid video videoid asset assetid content contentid',
  date: 'date datetime time timestamp at when added addedat addedon dateadded addeddate created createdat createdon datecreated savedat setat ratedat watchedat markedat',
  order: 'position pos rank ranking order orderno sortorder sort place index',
  device: 'device deviceid devicename addedwith addedfrom',
  seconds: 'seconds secondswatched watchedseconds secondswatch positionseconds progressseconds',
  stars: 'stars star rating ratings yourrating myrating userrating',
};
const VOCABULARY = new Vocabulary(LIST_NAMES);

/**
 * Returns null if a required field has no column, which means that `names` is not a header.
 * @param needed the required fields; by default user, film and every field in `named`
 * @throws SourceError if two columns match the same field
 */
export const columnsOf = (
  names: readonly string[],
  named: NamedColumns,
  needed: readonly Field[] = ['user', 'film', ...(Object.keys(named) as Field[])],
): Columns | null => VOCABULARY.columnsOf(names, named, (has) => needed.every(has));
