/**
 * The limits of the fields that many messages share. This folder is the one place where a node checks its input. All replicas get the
 * same requests, and a client carries a failed request to the next replica, so input that harms one node harms every zone. The
 * mechanisms rely on these checks: an assertion that input can reach is a bug (server/extreme-messages.spec.ts).
 */
import { ID_PATTERN, type RowKey, TriptychError } from '@app/contracts';
import { COUNTER_MAX, type Dot } from '../../core/causality/dot.js';
import { isRowName } from '../../core/row/row-keys.js';
import { MAX_KEY_BYTES } from '../../ports/storage-engine.js';

/** For the names of a table and a row together. The row's entry in the token index adds 12 bytes to them. */
const NAMES_MAX_LENGTH = MAX_KEY_BYTES - 12;

/** @throws TriptychError REQUEST_INVALID unless `condition` holds */
export function check(condition: unknown, message: string): asserts condition {
  if (!condition) throw new TriptychError('REQUEST_INVALID', message);
}

export const isInteger = (value: unknown, min = 0, max = Number.MAX_SAFE_INTEGER): boolean =>
  Number.isInteger(value) && (value as number) >= min && (value as number) <= max;

export const isText = (value: unknown, maxLength: number): boolean => typeof value === 'string' && value.length <= maxLength;

export const isId = (value: unknown): boolean => typeof value === 'string' && ID_PATTERN.test(value);

export const isHex = (value: unknown): boolean => typeof value === 'string' && /^[0-9a-f]{16}$/.test(value);

export const isWellFormedDot = (dot: Dot): boolean => isHex(dot?.actor) && isInteger(dot.counter, 1, COUNTER_MAX);

export const isBytes = (value: unknown, maxLength = Infinity): boolean =>
  value instanceof Uint8Array && value.length <= maxLength;

export const isList = <T>(value: readonly T[], maxCount: number, isValid: (element: T) => boolean): boolean =>
  Array.isArray(value) && value.length <= maxCount && value.every((element: T) => isValid(element));

export const isRowKey = (key: RowKey): boolean =>
  isRowName(key?.table) && isRowName(key.row) && key.table.length + key.row.length <= NAMES_MAX_LENGTH;

/** @throws TriptychError REQUEST_INVALID */
export function checkRowKey(key: RowKey): void {
  if (isRowKey(key)) return;
  check(isId(key?.table), 'a request must name a table');
  const message = isRowName(key.row)
    ? `a row name or user id must be at most ${NAMES_MAX_LENGTH - key.table.length} characters`
    : 'a row name must be non-empty and use only U+0001 to U+00FF (Latin-1): encode other names, for example with encodeURIComponent';
  throw new TriptychError('REQUEST_INVALID', message);
}

/** @throws TriptychError REQUEST_INVALID */
export const checkItem = (item: string): void =>
  check(isId(item), 'an item name must be 1 to 128 characters from A-Z a-z 0-9 . _ ~ -');

/** Decodes a field. A failure is reported as an invalid request rather than as a corrupt record. */
export function decoded<T>(what: string, bytes: Uint8Array, decode: (bytes: Uint8Array) => T): T {
  try {
    if (bytes instanceof Uint8Array) return decode(bytes);
  } catch (cause) {
    throw new TriptychError('REQUEST_INVALID', `${what} cannot be decoded`, {}, { cause });
  }
  throw new TriptychError('REQUEST_INVALID', `${what} must be a Uint8Array`);
}
