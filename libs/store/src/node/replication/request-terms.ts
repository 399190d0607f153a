/**
 * Validates a client request before it has any effect. The checks throw REQUEST_INVALID, LEVEL_UNKNOWN, LEVEL_NOT_ALLOWED or
 * STORE_VALUE_TOO_LARGE.
 */
import {
  BATCH_ITEMS_MAX,
  ITEMS_AT_ONCE_MAX,
  ID_PATTERN,
  TriptychError,
  type ConsistencyLevel,
  type ListRequest,
  type NewItem,
  type PrepareBatchRequest,
  type PrepareRequest,
  type RowRequest,
} from '@app/contracts';
import type { Clock } from '@app/time';
import { MAX_PHYSICAL_MS, type HybridLogicalClock } from '../../core/causality/hybrid-logical-clock.js';
import { decodeSeen, NOTHING_SEEN, type SeenRow } from '../../core/causality/seen-row.js';
import { parseLevel } from '../../core/quorum/consistency-level.js';
import { matches } from '../../core/row/attributes.js';
import { decodeDelta, isUpdate, type Delta } from '../../core/row/delta.js';
import { isRowName } from '../../core/row/row-keys.js';
import { NOTHING_PENDING, type PendingWrites } from '../../core/row/superseded-dots.js';
import { VALUE_MAX_BYTES, type TableSchema } from '../../core/row/table-schema.js';
import { rowNameInvalid, tableWaiting } from '../rows/row-records.js';

export interface Terms {
  /** Whether the read involves every linked region (G6). */
  readonly everyRegion: boolean;
  /** An import does not rewrite the items that it finds (G1). */
  readonly isImport?: true;
  readonly schema: TableSchema;
  readonly level: ConsistencyLevel;
  readonly seen: SeenRow;
  /** See `GetRequest.isBasis`. */
  readonly isBasis?: boolean;
}

export interface TermsPorts {
  readonly tables: ReadonlyMap<string, TableSchema>;
  /** Returns whether a table is active (features.ts). A request starts the activation of a table that is `activatedByUse`. */
  readonly requestTable: (table: string) => boolean;
  readonly hlc: HybridLogicalClock;
  readonly clock: Clock;
}

export function readTermsOf(request: RowRequest, ports: TermsPorts): Terms {
  const terms = termsOf(request, ports);
  refuseLevel(terms.level === 'ANY', 'ANY is only valid for writes');
  return terms;
}

export function writeTermsOf(request: RowRequest, ports: TermsPorts): Terms {
  const terms = termsOf(request, ports);
  if (terms.level === 'ANY')
    refuseLevel(terms.schema.sloppy !== true, `ANY needs a table that allows sloppy quorums; ${request.table} does not`);
  return terms;
}

/**
 * Also advances the local clock to the session's clock. The session's next write then gets a later timestamp than anything the
 * session has seen (F16).
 */
function termsOf(request: RowRequest, { tables, requestTable, hlc, clock }: TermsPorts): Terms {
  const schema = tables.get(request.table);
  if (schema === undefined) throw new TriptychError('REQUEST_INVALID', `unknown table ${String(request.table)}`);
  if (!requestTable(request.table)) throw tableWaiting(request.table);
  if (!isRowName(request.row)) throw rowNameInvalid();
  const level = request.level === undefined ? (schema.level ?? 'QUORUM') : parseLevel(String(request.level));
  const seen = request.seen === undefined ? NOTHING_SEEN : decodeRequestSeen(request.seen);
  if (seen.hlc > hlc.last) hlc.observe(seen.hlc, clock.wallMs());
  return { schema, level, seen, everyRegion: level === 'EACH_QUORUM' || (request as ListRequest).everyRegion === true };
}

export function refuseLevel(isRefused: boolean, message: string): void {
  if (isRefused) throw new TriptychError('LEVEL_NOT_ALLOWED', message);
}

export function check(condition: unknown, message: string): void {
  if (!condition) throw new TriptychError('REQUEST_INVALID', message);
}

export const checkItem = (item: string): void =>
  check(typeof item === 'string' && ID_PATTERN.test(item), 'an item name must be 1 to 128 characters from A-Z a-z 0-9 . _ ~ -');

/** Returns the error for a value that is too large, or null. */
export const valueRejection = (value: Uint8Array): TriptychError | null =>
  value.length > VALUE_MAX_BYTES
    ? new TriptychError('STORE_VALUE_TOO_LARGE', `a value must be at most ${VALUE_MAX_BYTES} bytes`)
    : null;

type NewValue = Omit<NewItem, 'item'>;

/** @throws REQUEST_INVALID, STORE_VALUE_TOO_LARGE */
export function checkNewItem(item: NewValue): void {
  checkTypes(item);
  const rejection = valueRejection(item.value);
  if (rejection !== null) throw rejection;
}

function checkTypes({ value, writtenAtMs }: NewValue): void {
  check(value instanceof Uint8Array, 'a value must be a Uint8Array');
  const isDate =
    writtenAtMs === undefined || (Number.isInteger(writtenAtMs) && writtenAtMs >= 0 && writtenAtMs <= MAX_PHYSICAL_MS);
  check(isDate, 'writtenAtMs must be a whole number of milliseconds since 1970');
}

/** @throws REQUEST_INVALID, STORE_VALUE_TOO_LARGE */
export function checkNewItems(items: readonly NewItem[]): void {
  checkItems(namesIn(items));
  items.forEach(checkNewItem);
}

/**
 * Returns the names of a batch's adds and then of its removals. A value that is too large rejects only its own add.
 * @throws REQUEST_INVALID
 */
export function checkBatch({ add, remove }: PrepareBatchRequest): string[] {
  check(Array.isArray(remove), 'remove must be a list of item names');
  const names = [...namesIn(add), ...remove];
  checkItems(names, BATCH_ITEMS_MAX);
  add.forEach(checkTypes);
  return names;
}

function namesIn(items: readonly NewItem[]): string[] {
  check(
    Array.isArray(items) && items.every((each) => typeof each === 'object' && each !== null),
    'items must be a list of items with their values',
  );
  return items.map(({ item }) => item);
}

export function checkItems(items: readonly string[], maxCount = ITEMS_AT_ONCE_MAX): void {
  const isSound = Array.isArray(items) && items.length >= 1 && items.length <= maxCount && new Set(items).size === items.length;
  check(isSound, `a request must name 1 to ${maxCount} distinct items`);
  items.forEach(checkItem);
}

const WHERE_MAX_CONDITIONS = 4;

export function filterOf({ where, table }: ListRequest, schema: TableSchema): ((value: Uint8Array) => boolean) | undefined {
  if (where === undefined) return undefined;
  check(schema.attributes === true, `table ${table} cannot be filtered by attributes`);
  const conditions = typeof where === 'object' && where !== null ? Object.values(where) : [];
  const isSound =
    conditions.length >= 1 &&
    conditions.length <= WHERE_MAX_CONDITIONS &&
    conditions.every((wanted) => typeof wanted === 'string');
  check(isSound, `where must have 1 to ${WHERE_MAX_CONDITIONS} attributes, each with a string value`);
  return (value) => matches(value, where);
}

/** @throws REQUEST_INVALID */
export const decodeRequestSeen = (bytes: Uint8Array): SeenRow => decoded('the session state', () => decodeSeen(bytes));

/** Decodes a delta from a request. A failure is reported as an invalid request rather than as a corrupt record. */
export function decodeRequestDelta(bytes: Uint8Array, item?: string): Delta {
  const delta = decoded('the delta', () => decodeDelta(bytes));
  check(item === undefined || delta.item === item, 'the pending delta belongs to another item');
  return delta;
}

/**
 * Returns the session's earlier writes to this item whose outcome is unknown.
 * @throws REQUEST_INVALID
 */
export function pendingOf(request: PrepareRequest, seen: SeenRow): PendingWrites {
  if (request.pending === undefined && seen.pending.length === 0) return NOTHING_PENDING;
  const dots = seen.pending.filter(({ item }) => item === request.item).map(({ dot }) => dot);
  const delta = request.pending === undefined ? null : decodeRequestDelta(request.pending, request.item);
  // A pending update is never superseded. It ends with its cell, or loses to a later timestamp (F27).
  if (delta !== null && isUpdate(delta)) return { dots, delta: { ...delta, supersedes: [] } };
  return { dots: delta === null ? dots : [...dots, delta.dot], delta };
}

function decoded<T>(what: string, decode: () => T): T {
  try {
    return decode();
  } catch (error) {
    throw new TriptychError('REQUEST_INVALID', `${what} cannot be decoded`, {}, { cause: error });
  }
}
