/**
 * Checks the requests of clients, apart from the fields in client-state.ts. Each function throws REQUEST_INVALID or
 * STORE_VALUE_TOO_LARGE. A request may have any shape, whatever its type says.
 */
import {
  type AddAllRequest,
  BATCH_ITEMS_MAX,
  type CallContext,
  type CommitAllRequest,
  type CountRequest,
  DECLARED_LIST_TABLES,
  type FieldChange,
  FOLLOWER_PARTS,
  type GetRequest,
  type IndexRequest,
  isBuiltInList,
  ITEMS_AT_ONCE_MAX,
  type JournalPartRequest,
  type JournalRequest,
  LIST_NAME_PATTERN,
  type ListRequest,
  type NewItem,
  OWNERS_PAGE_MAX,
  type OwnersRequest,
  PART_LEAVES,
  type Placement,
  POSITION_LENGTH_MAX,
  type PrepareBatchRequest,
  type PrepareRequest,
  type RowRequest,
  type ScanRequest,
  USER_TABLES,
  WAIT_JOURNALS_MAX,
  WAIT_MAX_MS,
  WAIT_ROWS_MAX,
  type WaitRequest,
} from '@app/contracts';
import type { Dot } from '../../core/causality/dot.js';
import { MAX_PHYSICAL_MS } from '../../core/causality/hybrid-logical-clock.js';
import { isDecree } from '../../core/conditions/decree.js';
import { SLOT_COUNT } from '../../core/ring/token-allocator.js';
import { VALUE_MAX_BYTES } from '../../core/row/table-schema.js';
import { checkValueSize, valueTooLarge } from './client-state.js';
import { check, checkItem, checkRowKey, isId, isInteger, isList, isRowKey, isText, isWellFormedDot } from './fields.js';

export const LIST_LIMIT_MAX = 500;
const SCAN_LIMIT_MAX = 1_000;
const WHERE_MAX_CONDITIONS = 4;
const NAME_MAX_LENGTH = 128;
/** An owner and a list. */
const CURSOR_ROW_MAX_LENGTH = 2 * NAME_MAX_LENGTH;
const DIGEST_MAX_LENGTH = 24;

/** The wire builds a valid context, but a process that embeds a node passes its own. */
export const checkContext = (context: CallContext): void =>
  check(typeof context?.deadlineMs === 'number' && !Number.isNaN(context.deadlineMs), 'the call context needs a deadline');

export function checkRowRequest(request: RowRequest): void {
  checkRowKey(request);
  if (request.level !== undefined) check(isText(request.level, NAME_MAX_LENGTH), 'level must name a consistency level');
}

export function checkList(request: ListRequest): void {
  checkRowRequest(request);
  const { limit, after, before, where, fromEnd } = request;
  check(isInteger(limit, 1, LIST_LIMIT_MAX), `limit must be between 1 and ${LIST_LIMIT_MAX}`);
  if (after !== undefined) checkCursor(after);
  if (before !== undefined) checkCursor(before);
  if (where !== undefined) checkWhere(where);
  if (fromEnd !== undefined)
    check(after === undefined && where === undefined, 'fromEnd cannot be combined with a cursor or a filter');
}

function checkCursor(place: NonNullable<ListRequest['after']>): void {
  const isValid = isText(place?.position, POSITION_LENGTH_MAX) && isText(place.item, NAME_MAX_LENGTH);
  check(isValid, 'a cursor must have the position and the name of an item');
}

function checkWhere(where: NonNullable<ListRequest['where']>): void {
  const conditions = typeof where === 'object' && where !== null ? Object.entries(where) : [];
  const isCondition = (texts: readonly string[]): boolean => texts.every((text) => isText(text, VALUE_MAX_BYTES));
  check(
    conditions.length >= 1 && isList(conditions, WHERE_MAX_CONDITIONS, isCondition),
    `where must have 1 to ${WHERE_MAX_CONDITIONS} attributes, each with a string value`,
  );
}

export function checkGet(request: GetRequest): void {
  checkRowRequest(request);
  checkItems(request.items, ITEMS_AT_ONCE_MAX);
}

export function checkPrepare(request: PrepareRequest): void {
  checkRowRequest(request);
  const { item, operation, writtenAtMs, writtenBeforeMs } = request;
  checkItem(item);
  if (writtenBeforeMs !== undefined) check(isInteger(writtenBeforeMs), 'writtenBeforeMs must be a whole number');
  if (request.refreshAtMs !== undefined) checkRefresh(request.refreshAtMs);
  if (request.condition !== undefined) checkCondition(request.condition);
  switch (operation?.kind) {
    case 'add':
      checkNewItem({ item, value: operation.value, writtenAtMs });
      if (operation.placement !== undefined) checkPlacement(operation.placement);
      return checkValueSize(operation.value);
    case 'move':
      return checkPlacement(operation.placement);
    case 'update':
      if (operation.defaults !== undefined) {
        checkNewItem({ item, value: operation.defaults });
        checkValueSize(operation.defaults);
      }
      return checkFields(operation.fields);
    default:
      check(operation?.kind === 'remove', 'an operation must be an add, a remove, a move or an update');
  }
}

function checkCondition(condition: NonNullable<PrepareRequest['condition']>): void {
  check(typeof condition === 'object' && condition !== null, 'a condition must be an object');
  const dot = condition.spareDot as Dot | undefined;
  check(dot === undefined || (isWellFormedDot(dot) && !isDecree(dot)), 'the spare dot is invalid');
}

function checkPlacement(placement: Placement): void {
  if (placement === 'first' || placement === 'last') return;
  const isObject = typeof placement === 'object' && placement !== null;
  const isValid = isObject && isText('before' in placement ? placement.before : placement.after, NAME_MAX_LENGTH);
  check(isValid, "a position must be 'first', 'last', or the name of an item in `before` or `after`");
}

/** `checkUpdate` then compares the fields with the stored value. */
function checkFields(fields: readonly FieldChange[]): void {
  const isField = (field: FieldChange): boolean =>
    typeof field?.name === 'string' && (field.json === null || typeof field.json === 'string');
  check(isList(fields, VALUE_MAX_BYTES, isField), 'an update must have a list of fields, with values in JSON');
  if (fields.reduce((sum, { name, json }) => sum + name.length + (json?.length ?? 0), 0) > VALUE_MAX_BYTES) throw valueTooLarge();
}

/** A value that is too large rejects only its own add (batch-preparation.ts). */
export function checkPrepareBatch(request: PrepareBatchRequest): void {
  checkRowRequest(request);
  check(Array.isArray(request.remove), 'remove must be a list of item names');
  checkItems([...namesIn(request.add), ...request.remove], BATCH_ITEMS_MAX);
  request.add.forEach(checkNewItem);
  if (request.refreshAtMs !== undefined) checkRefresh(request.refreshAtMs);
}

export function checkPrepareAll(request: AddAllRequest): void {
  checkRowRequest(request);
  checkItems(namesIn(request.items), ITEMS_AT_ONCE_MAX);
  for (const item of request.items) {
    checkNewItem(item);
    checkValueSize(item.value);
  }
}

export function checkCommitAll(request: CommitAllRequest): void {
  checkRowRequest(request);
  const { deltas } = request;
  check(
    Array.isArray(deltas) && isInteger(deltas.length, 1, ITEMS_AT_ONCE_MAX),
    `a commit must contain 1 to ${ITEMS_AT_ONCE_MAX} writes`,
  );
}

export function checkCount(request: CountRequest): void {
  check(isId(request?.table) && isText(request.item, NAME_MAX_LENGTH), 'a count must name a table and an item');
}

export function checkScan(request: ScanRequest): void {
  check(isId(request?.table), 'a request must name a table');
  const { fromSlot, toSlot, after, limit } = request;
  const isRange = isInteger(fromSlot) && isInteger(toSlot, fromSlot + 1, SLOT_COUNT);
  check(isRange, `a scan needs integer slots with 0 <= fromSlot < toSlot <= ${SLOT_COUNT}`);
  check(isInteger(limit, 1, SCAN_LIMIT_MAX), `limit must be between 1 and ${SCAN_LIMIT_MAX}`);
  if (after != null) checkRowKey(after);
}

export function checkIndex(request: IndexRequest): void {
  const isDeclared = (Object.values(DECLARED_LIST_TABLES) as string[]).includes(request?.table);
  const isNamed = isDeclared && typeof request.list === 'string' && LIST_NAME_PATTERN.test(request.list);
  check(isNamed && !isBuiltInList(request.list), 'a request must name a declared list');
}

export function checkOwners(request: OwnersRequest): void {
  checkIndex(request);
  const { table, item, after, limit, epoch } = request;
  checkItem(item);
  check(isInteger(limit, 1, OWNERS_PAGE_MAX), `limit must be between 1 and ${OWNERS_PAGE_MAX}`);
  check(isInteger(epoch), 'a request must name an epoch');
  if (after !== undefined)
    check(isText(after, CURSOR_ROW_MAX_LENGTH) && isRowKey({ table, row: after }), 'the cursor is invalid');
}

export function checkJournal(request: JournalRequest): void {
  const isName = (name: unknown): boolean => typeof name === 'string' && LIST_NAME_PATTERN.test(name);
  const isPart = (asked: JournalPartRequest): boolean =>
    isInteger(asked?.part, 0, FOLLOWER_PARTS - 1) &&
    (asked.cursor === undefined || (isId(asked.cursor?.journal) && isInteger(asked.cursor.offset))) &&
    (asked.lagMs === undefined || isInteger(asked.lagMs)) &&
    (asked.scanFrom === undefined || isInteger(asked.scanFrom, 0, PART_LEAVES - 1));
  check((USER_TABLES as readonly string[]).includes(request?.table), 'only lists have journals');
  const { table, suffix, follower, parts } = request;
  const isDeclared = typeof suffix === 'string' && /^[:@]/.test(suffix) && isName(suffix.slice(1));
  check(isBuiltInList(table) ? suffix === '' : isDeclared, 'a request must name a list');
  check(isName(follower), 'a request must name a follower');
  check(isList(parts, FOLLOWER_PARTS, isPart), `a request must name up to ${FOLLOWER_PARTS} valid parts`);
  check(parts.filter(({ scanFrom }) => scanFrom !== undefined).length <= 1, 'a request may scan only one part');
}

export function checkWait(request: WaitRequest): void {
  check(isInteger(request?.waitMs, 0, WAIT_MAX_MS), `waitMs must be between 0 and ${WAIT_MAX_MS}`);
  const { epoch, rows, journals } = request;
  check(isInteger(epoch), 'a request must name an epoch');
  check(
    isList(rows, WAIT_ROWS_MAX, (row) => isRowKey(row) && (row.digest === null || isText(row.digest, DIGEST_MAX_LENGTH))),
    `a request must name up to ${WAIT_ROWS_MAX} valid rows`,
  );
  check(
    Array.isArray(journals) && journals.length <= WAIT_JOURNALS_MAX,
    `a request must name up to ${WAIT_JOURNALS_MAX} journals`,
  );
  for (const journal of journals) checkJournal(journal);
}

function checkNewItem({ value, writtenAtMs }: NewItem): void {
  check(value instanceof Uint8Array, 'a value must be a Uint8Array');
  if (writtenAtMs !== undefined)
    check(isInteger(writtenAtMs, 0, MAX_PHYSICAL_MS), 'writtenAtMs must be a whole number of milliseconds since 1970');
}

const checkRefresh = (atMs: number): void =>
  check(isInteger(atMs, 0, MAX_PHYSICAL_MS), 'refreshAtMs must be a whole number of milliseconds since 1970');

function namesIn(items: readonly NewItem[]): string[] {
  check(Array.isArray(items), 'items must be a list of items with their values');
  return items.map((each: NewItem) => each?.item);
}

function checkItems(items: readonly string[], maxCount: number): void {
  const isValid = Array.isArray(items) && items.length >= 1 && items.length <= maxCount && new Set(items).size === items.length;
  check(isValid, `a request must name 1 to ${maxCount} distinct items`);
  for (const item of items) checkItem(item);
}
