/**
 * How erasures are stored in the system table. An erasure has three items, each in a row that is chosen by a hash of the user id:
 *
 *     open-erasures.N    item RANDOM-ID   {"user", "erasedAtMs", "bases"}            an erasure that has not been swept yet
 *     erasures.N         item USER        {"erasedAtMs"}                             the user's latest erasure; kept for ever
 *     swept-erasures.N   item USER        {"erasedAtMs", "sweptAtMs", "keptItems"}   the result of the latest sweep
 *
 * Each attempt has its own open item, so closing one never closes another. The result of a sweep is not part of the record, because
 * a slow sweep could then overwrite the record of a later erasure.
 *
 * A row holds 10,000 items. Each row of records or results has 64 *overflow rows* for the items that no longer fit, and so on. A
 * subject's item is thus on one path through a tree of rows. Items are never removed, so the size of a row tells a reader whether
 * the path continues. A marker would need room, which a row that 0.4.0 has filled lacks.
 *
 * Older releases write an open item as {"user", "wallMs"}, and sweep it by date (dated-sweep.ts).
 */
import { hash } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { CLOCK_SKEW_MAX_MS, FIRST_ERASURE_ROWS, type Item, type RowKey, STORED_TABLES, SYSTEM_TABLE } from '@app/contracts';
import { coveringSubjects } from './subjects.js';

export interface Erasure {
  /** The id of a user, or another subject (subjects.ts). */
  readonly user: string;
  /** In ms since 1970. It is later than the user's previous erasure, and than the dates of the erased items. */
  readonly erasedAtMs: number;
}

/** The writes to one row that precede an erasure. */
export interface RowBasis extends RowKey {
  /** See `LimitedClearRequest.within`. */
  readonly within: readonly Uint8Array[];
}

export interface OpenErasure extends Erasure {
  readonly id: string;
  /** What the erasure removes. Absent if an older release opened it. */
  readonly bases?: readonly RowBasis[] | undefined;
  /** Whether the bases may lack writes that only an unreachable replica or region had. */
  readonly isPartial?: boolean | undefined;
}

export interface SweptErasure extends Erasure {
  /** When every replica was known to have the removals, in ms since 1970. */
  readonly sweptAtMs: number;
  /** The number of items that a partial erasure kept, although their dates suggest that they preceded it. */
  readonly keptItems: number;
}

const rowsNamed = (name: string, count: number): readonly RowKey[] =>
  Array.from({ length: count }, (_, shard) => ({ table: SYSTEM_TABLE, row: `${name}.${shard}` }));

/** The first row of each path. The numbers of rows are part of the format. */
export const RECORD_ROWS = rowsNamed('erasures', FIRST_ERASURE_ROWS);
const USERS_OPEN_ROWS = 16;
/**
 * Every gateway reads these rows, so there are few of them. The last is for groups and single lists. Releases before 0.4.0 do not
 * read it, and would otherwise close such an erasure without sweeping its rows.
 */
export const OPEN_ROWS = rowsNamed('open-erasures', USERS_OPEN_ROWS + 1);
export const SWEPT_ROWS = rowsNamed('swept-erasures', FIRST_ERASURE_ROWS);

const isUser = (subject: string): boolean => !/[@/]/.test(subject);
/** All records of an owner share a path, so that one read of each row finds those that cover a list. */
const shardOf = (subject: string): number => crc32(coveringSubjects(subject)[0]!) % RECORD_ROWS.length;

/**
 * Returns the item name of a subject's record. Only a user's id is a valid name, so any other subject is hashed, and is kept in the
 * value. A user with the same name has a record in another row, and so cannot overwrite this one.
 */
export function recordNameOf(subject: string): string {
  if (isUser(subject)) return subject;
  let name = hash('sha256', subject);
  while (shardOf(name) === shardOf(subject)) name = hash('sha256', name);
  return name;
}

export const sweptRowOf = (user: string): RowKey => SWEPT_ROWS[shardOf(user)]!;
export const recordRowOf = (user: string): RowKey => RECORD_ROWS[shardOf(user)]!;
export const openRowOf = (user: string): RowKey => OPEN_ROWS[isUser(user) ? crc32(user) % USERS_OPEN_ROWS : USERS_OPEN_ROWS]!;

const OVERFLOW_ROWS = 64;
/** Tests lower this limit, together with that of their store. */
export const ROW_LIMIT: { readonly items: number } = {
  items: STORED_TABLES.find(({ name }) => name === SYSTEM_TABLE)!.maxItemsPerRow,
};

/**
 * The margin allows for adds that were in flight when the row rejected one. Cassandra's estimate needs a far wider margin: a late
 * write sets it back by all the items that overtook that write, such as a migration's batches, and no add corrects it in a full row.
 */
export const mayHaveOverflowed = (itemCount: number, isEstimate = false): boolean =>
  itemCount >= (isEstimate ? 0.1 : 0.99) * ROW_LIMIT.items;

/** Overflow rows continue the numbering, so every rule for the rows `erasures.N` applies to them. */
function overflowRow({ table, row }: RowKey, index: number): RowKey {
  const [name, number] = row.split('.');
  return { table, row: `${name}.${FIRST_ERASURE_ROWS + Number(number) * OVERFLOW_ROWS + index}` };
}

export const overflowRowsOf = (key: RowKey): RowKey[] => Array.from({ length: OVERFLOW_ROWS }, (_, at) => overflowRow(key, at));

/** Returns the row that follows `key` on a subject's path. */
export const nextRowOf = (key: RowKey, subject: string): RowKey =>
  overflowRow(key, hash('sha256', `${key.row} ${coveringSubjects(subject)[0]}`, 'buffer')[0]! % OVERFLOW_ROWS);

export const isErasureRow = ({ table, row }: RowKey): boolean => table === SYSTEM_TABLE && /^(open-)?erasures\.\d+$/.test(row);

export const isOpenErasureRow = (key: RowKey): boolean => isErasureRow(key) && key.row.startsWith('open-');

export const recordValue = ({ user, erasedAtMs }: Erasure): Uint8Array => encode({ erasedAtMs, ...(!isUser(user) && { user }) });
export const sweptValue = ({ user, erasedAtMs, sweptAtMs, keptItems }: SweptErasure): Uint8Array =>
  encode({ erasedAtMs, sweptAtMs, keptItems, ...(!isUser(user) && { user }) });

/** An older release reads `wallMs` as the time of the erasure, so its sweep finds nothing that is old enough to remove. */
export const openValue = ({ user, erasedAtMs, bases = [], isPartial }: Omit<OpenErasure, 'id'>): Uint8Array =>
  encode({
    user,
    wallMs: 1,
    erasedAtMs,
    isPartial,
    bases: bases.map(({ table, row, within }) => [table, row, ...within.map((seen) => Buffer.from(seen).toString('base64'))]),
  });

export function recordIn(record: Item): Erasure {
  const { user, erasedAtMs } = sweptIn(record);
  return { user, erasedAtMs };
}

export function sweptIn({ item, value }: Item): SweptErasure {
  const { user, erasedAtMs, sweptAtMs, keptItems } = decode(value);
  return { user: user ?? item, erasedAtMs, sweptAtMs, keptItems };
}

export function openErasureIn({ item: id, value, writtenAtMs }: Item): OpenErasure {
  const { user, wallMs, erasedAtMs, isPartial, bases } = decode(value);
  // Other nodes do not follow a clock that is far ahead, so they would date new items before such a time.
  if (bases === undefined) return { id, user, erasedAtMs: writtenAtMs > wallMs + CLOCK_SKEW_MAX_MS ? wallMs : writtenAtMs };
  const rows = bases.map(([table, row, ...within]) => ({
    table,
    row,
    within: within.map((text) => Buffer.from(text, 'base64')),
  }));
  return { id, user, erasedAtMs, isPartial, bases: rows };
}

interface Fields extends SweptErasure, Pick<OpenErasure, 'isPartial'> {
  readonly wallMs: number;
  readonly bases?: readonly (readonly [table: string, row: string, ...within: string[]])[];
}
const encode = (fields: Partial<Fields>): Uint8Array => Buffer.from(`\u0001${JSON.stringify(fields)}`);
const decode = (value: Uint8Array): Fields => JSON.parse(Buffer.from(value).toString('utf8', 1)) as Fields;
