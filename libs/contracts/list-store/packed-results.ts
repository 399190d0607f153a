/** Converts the results of a batch to and from JSON values for a pending state. The item names are left out: a retry repeats them. */
import { type ErrorCode, type ErrorDetails, TriptychError } from '@app/contracts';
import type { ItemResult } from './list-store.js';

export type PackedResult =
  | readonly [result: 'added' | 'present' | 'removed', position: string, valueBase64: string, writtenAtMs: number]
  | readonly [result: 'absent']
  | readonly [result: 'rejected', code: ErrorCode, message: string, details: ErrorDetails];

export function packResult(one: ItemResult): PackedResult {
  if (one.result === 'absent') return [one.result];
  if (one.result === 'rejected') return [one.result, one.error.code, one.error.message, one.error.details];
  const { position, value, writtenAtMs } = one.item;
  return [one.result, position, Buffer.from(value).toString('base64'), writtenAtMs];
}

export function unpackResult(packed: PackedResult, item: string): ItemResult {
  if (packed[0] === 'absent') return { result: packed[0] };
  if (packed[0] === 'rejected') return { result: packed[0], error: new TriptychError(packed[1], packed[2], packed[3]) };
  const [result, position, value, writtenAtMs] = packed;
  return { result, item: { item, position, value: Uint8Array.from(Buffer.from(value, 'base64')), writtenAtMs } };
}
