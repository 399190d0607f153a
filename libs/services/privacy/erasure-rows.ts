/**
 * How erasures are stored in the shared table. An erasure has two items, each in a row that is chosen by a hash of the user id:
 *
 *     erasures.N        item USER        {"erasedAtMs"}        the user's latest erasure; kept for ever
 *     open-erasures.N   item RANDOM-ID   {"user", "wallMs"}    an erasure that has not been swept yet (sweep.ts)
 *
 * The open item is written first, and the date that the store gives it is the time of the erasure. That time therefore comes
 * from the same clock as the dates of the user's items. Each attempt has its own open item, so closing one never closes another.
 */
import { crc32 } from 'node:zlib';
import { type Item, type RowKey, SHARED_TABLE } from '@app/contracts';

export interface Erasure {
  readonly user: string;
  /** In ms since 1970, on the store's clock. */
  readonly erasedAtMs: number;
}

export interface OpenErasure extends Erasure {
  readonly id: string;
}

/** The maximum clock skew that Triptych tolerates within a cluster. */
export const CLOCK_SKEW_MAX_MS = 60_000;

const rowsNamed = (name: string, count: number): readonly RowKey[] =>
  Array.from({ length: count }, (_, shard) => ({ table: SHARED_TABLE, row: `${name}.${shard}` }));

/** A row holds 10,000 items, so a cluster can record about 2.4 million users. The number of rows is part of the format. */
export const RECORD_ROWS = rowsNamed('erasures', 256);
/** Every gateway polls these rows, so there are few of them. */
export const OPEN_ROWS = rowsNamed('open-erasures', 16);

export const recordRowOf = (user: string): RowKey => RECORD_ROWS[crc32(user) % RECORD_ROWS.length]!;
export const openRowOf = (user: string): RowKey => OPEN_ROWS[crc32(user) % OPEN_ROWS.length]!;

export const isErasureRow = ({ table, row }: RowKey): boolean => table === SHARED_TABLE && /^(open-)?erasures\.\d+$/.test(row);

export const isOpenErasureRow = (key: RowKey): boolean => isErasureRow(key) && key.row.startsWith('open-');

export const recordValue = ({ erasedAtMs }: Erasure): Uint8Array => encode({ erasedAtMs });
export const openValue = (user: string, wallMs: number): Uint8Array => encode({ user, wallMs });

export const recordIn = ({ item, value }: Item): Erasure => ({ user: item, erasedAtMs: decode(value).erasedAtMs });

/**
 * Uses the time of the erasing process if the store's clock was far ahead. Other nodes do not follow such a clock, so they would
 * date new items before the erasure, and a sweep would remove those items.
 */
export function openErasureIn({ item, value, writtenAtMs }: Item): OpenErasure {
  const { user, wallMs } = decode(value);
  return { id: item, user, erasedAtMs: writtenAtMs > wallMs + CLOCK_SKEW_MAX_MS ? wallMs : writtenAtMs };
}

/** Returns the time of each user's latest erasure. */
export function latestErasures(...sources: readonly Iterable<Erasure>[]): Map<string, number> {
  const latest = new Map<string, number>();
  for (const source of sources)
    for (const { user, erasedAtMs } of source) latest.set(user, Math.max(erasedAtMs, latest.get(user) ?? 0));
  return latest;
}

type Fields = Erasure & { readonly wallMs: number };
const encode = (fields: Partial<Fields>): Uint8Array => Buffer.from(`\u0001${JSON.stringify(fields)}`);
const decode = (value: Uint8Array): Fields => JSON.parse(Buffer.from(value).toString('utf8', 1)) as Fields;
