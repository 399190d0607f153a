/**
 * Decodes and checks what a client carries from one request to the next: deltas and the state of its session. A node produced them,
 * but an application can send any bytes in their place. The coordinator calls these functions before it does anything else, so that
 * each field is decoded only once.
 */
import { isJsonField, POSITION_LENGTH_MAX, type RowKey, TriptychError } from '@app/contracts';
import { followedBy } from '../../core/row/superseded-dots.js';
import { COUNTER_MAX, type Dot } from '../../core/causality/dot.js';
import { decodeSeen, type PendingDot, type SeenRow } from '../../core/causality/seen-row.js';
import { ANY_ITEM } from '../../core/causality/seen-updates.js';
import { decodeDelta, type Delta, type Field } from '../../core/row/delta.js';
import { hasSeen } from '../../core/row/causal-map.js';
import { VALUE_MAX_BYTES } from '../../core/row/table-schema.js';
import { MAX_KEY_BYTES, MAX_VALUE_BYTES } from '../../ports/storage-engine.js';
import type { RowStore } from '../rows/row-store.js';
import { check, checkItem, decoded } from './fields.js';

/** A write names one dot for each concurrent write of its item. */
export const DOTS_MAX = 4_096;
const POSITION = new RegExp(`^[0-9A-Za-z]{0,${POSITION_LENGTH_MAX - 1}}[1-9A-Za-z]$`);
/** The separators in the key of an order index entry (row-keys.ts). */
const ORDER_KEY_BYTES = 4;

export const isDot = ({ counter }: Dot): boolean => counter >= 1 && counter <= COUNTER_MAX;
const areDots = (dots: readonly Dot[]): boolean => dots.length <= DOTS_MAX && dots.every(isDot);
/** The counter of a marker is a timestamp. */
const isPendingDot = ({ item, dot }: PendingDot): boolean => item === ANY_ITEM || isDot(dot);

/** @throws TriptychError REQUEST_INVALID */
export function decodeRequestSeen(bytes: Uint8Array): SeenRow {
  // A session holds the context of its row, which fits in one record.
  check(!(bytes?.length > MAX_VALUE_BYTES), 'the session state is too large');
  const seen = decoded('the session state', bytes, decodeSeen);
  const dots = seen.recent === undefined ? seen.pending : [...seen.pending, ...seen.recent];
  check(dots.length <= DOTS_MAX && dots.every(isPendingDot), 'the session state has an invalid dot, or too many');
  return seen;
}

/** @throws TriptychError REQUEST_INVALID, STORE_VALUE_TOO_LARGE */
export function decodeRequestDelta(bytes: Uint8Array, { table, row }: RowKey): Delta {
  const delta = decoded('the delta', bytes, decodeDelta);
  const { item, version } = delta;
  checkItem(item);
  const areSupersededValid = version === null ? delta.supersedes.every(isDot) : areDots(delta.supersedes);
  check(isDot(delta.dot) && areSupersededValid, 'the delta has an invalid dot, or too many');
  const position = version !== null && 'position' in version ? version.position : '';
  const keyBytes = table.length + row.length + position.length + item.length + ORDER_KEY_BYTES;
  // Earlier releases stored such items in rows that fit in one record, and those must stay removable.
  check(version === null || keyBytes <= MAX_KEY_BYTES, 'the row name or user id is too long for this item');
  if (version?.facet === 'update') {
    checkValueSize(bytes);
    const areValid = version.fields.every(isField);
    check(areValid, 'the delta has an invalid field');
  } else if (version !== null) {
    check(POSITION.test(position) && (version.facet === 'cell' || areDots(version.bases)), 'the delta has an invalid position');
    if (version.facet === 'cell') checkValueSize(version.creation ? bytes : version.value);
    if (version.facet === 'cell' && version.creation)
      check(
        version.creation.fields.every(isJsonField) &&
          (version.creation.carried ?? []).every(isField) &&
          areDots(followedBy(delta)),
        'the delta has an invalid field',
      );
  }
  return delta;
}

const isField = (field: Field): boolean => isJsonField(field) && isDot(field.dot) && areDots(field.bases);

/**
 * Limits what a COMMIT adds to its row's context. The writes that the row has seen do not count, so that every item can be removed.
 * @throws TriptychError REQUEST_INVALID
 */
export function checkSuperseded(deltas: readonly Delta[], key: RowKey, rows: Pick<RowStore, 'latestHeader'>): void {
  let dotCount = 0;
  for (const { supersedes } of deltas) dotCount += supersedes.length;
  if (dotCount <= DOTS_MAX) return;
  const header = rows.latestHeader(key);
  const unseen = deltas.flatMap(({ supersedes }) => supersedes.filter((dot) => !hasSeen(header, dot)));
  check(unseen.length <= DOTS_MAX, 'the write supersedes too many unknown writes');
}

export const valueTooLarge = (): TriptychError =>
  new TriptychError('STORE_VALUE_TOO_LARGE', `a value must be at most ${VALUE_MAX_BYTES} bytes`);

/** Returns the error for a value that is too large, or null. */
export const valueRejection = (value: Uint8Array): TriptychError | null =>
  value.length > VALUE_MAX_BYTES ? valueTooLarge() : null;

/** @throws TriptychError STORE_VALUE_TOO_LARGE */
export function checkValueSize(value: Uint8Array): void {
  if (value.length > VALUE_MAX_BYTES) throw valueTooLarge();
}
