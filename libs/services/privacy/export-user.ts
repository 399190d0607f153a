/**
 * Exports everything that the store holds about a subject, as one JSON document. Values are exported as they are stored, without the
 * schema of their list, so the export also has fields and lists that no gateway declares any longer.
 */
import { lastValueFrom } from 'rxjs';
import { BUILT_IN_LIST_TABLES, type Item, type RowKey } from '@app/contracts';
import type { ListStore } from '@app/list-store';
import type { Clock } from '@app/time';
import { erasedAt } from './erasure-records.js';
import { rowsOfUser } from './list-registry.js';
import { type NextContext, readCompleteRow, readerWithinLimits } from './read-row.js';
import { subjectView } from './saved-files.js';
import { storedValue } from './stored-value.js';
import { coveringSubjects, distinctNameOf, partsOfRow } from './subjects.js';

export interface ExportPorts {
  readonly store: Pick<ListStore, 'list' | 'get'>;
  readonly clock: Clock;
  readonly context: NextContext;
  /** Default: QUORUM. */
  readonly level?: 'QUORUM' | 'ALL';
  /** Data from outside the store, by the name of its source. */
  readonly external?: Readonly<Record<string, unknown>>;
}

type Fields = Readonly<Record<string, unknown>>;

const ENTRIES: Readonly<Record<(typeof BUILT_IN_LIST_TABLES)[number], (fields: Fields, at: string) => Fields>> = {
  favorites: ({ zone = null, device = null, genre = null, ...rest }, addedAt) => ({
    addedAt,
    addedFrom: { zone, device },
    genre,
    ...rest,
  }),
  // `last` marks the format of the value, and says nothing about the user.
  bookmarks: (fields, at) => ({ ...fields, last: undefined, at }),
  ratings: (fields, at) => ({ ...fields, at }),
};

/**
 * Yields the document in pieces that may be joined by line breaks, and holds one list in memory at a time. The last piece
 * closes the document, so a failed export is never valid JSON.
 * @throws any error from the store
 */
export async function* exportUser(ports: ExportPorts, user: string): AsyncGenerator<string> {
  const { store, clock, context, level = 'QUORUM', external = {} } = ports;
  const read = async (key: RowKey): Promise<readonly Item[]> =>
    (await lastValueFrom(readCompleteRow(store, { ...key, level }, context))).items;
  const erasedAtMs = await lastValueFrom(erasedAt(store, user, context, { level }));
  const keys = await lastValueFrom(rowsOfUser(store, user, context));
  const head = {
    ...subjectView(coveringSubjects(user)[0]!),
    exportedAt: isoOf(clock.wallMs()),
    erasedAt: erasedAtMs === null ? null : isoOf(erasedAtMs),
  };
  yield `${JSON.stringify(head).slice(0, -1)},`;
  for (const table of BUILT_IN_LIST_TABLES) {
    const key = keys.find((one) => one.table === table);
    if (key === undefined) continue;
    const entryOf = ({ item, value, writtenAtMs }: Item): Fields => {
      const stored = storedValue(value);
      const fields = typeof stored === 'object' && !Array.isArray(stored) ? { ...stored } : { value: stored };
      return { filmId: item, ...ENTRIES[table](fields, isoOf(writtenAtMs)) };
    };
    yield `"${table}":${JSON.stringify((await read(key)).map(entryOf))},`;
  }
  yield '"lists":{';
  const declared = keys.filter(({ table }) => !(table in ENTRIES));
  const readDeclared = declared.length === 0 ? read : await readerWithinLimits(store, clock, context, level);
  let separator = '';
  const lists = declared.map((key) => partsOfRow(key)!.list);
  for (const [at, key] of declared.entries()) {
    const name = distinctNameOf(lists[at]!, lists);
    const items = await readDeclared(key);
    const entries = items.map(({ item, value, writtenAtMs }) => ({
      itemId: item,
      value: storedValue(value),
      writtenAt: isoOf(writtenAtMs),
    }));
    yield `${separator}${JSON.stringify(name)}:${JSON.stringify(entries)}`;
    separator = ',';
  }
  yield `},"external":${JSON.stringify(external)}}`;
}

const isoOf = (ms: number): string => new Date(ms).toISOString();
