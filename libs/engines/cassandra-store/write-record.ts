/**
 * Encodes a write whose outcome is unknown, so that it can be stored in a device's retry token. The record holds the kind of
 * change and its stamp (write timestamp). The item itself is in the token's `result`. A retry reuses the stamp, which makes the
 * retry idempotent.
 */
import { fieldsOfValue, TriptychError } from '@app/contracts';
import type { PendingWrite } from '@app/list-store';
import type { Change, Mutation } from './partitions.js';

const KINDS = ['put', 'place', 'remove', 'update', 'keep', 'create'] as const;
/** No other engine's records start with this byte. */
export const VERSION = 0xca;
const RECORD_BYTES = 10;
/** The record of a merge has its role as the kind, and ends with its generation. */
const MERGE_RECORD_BYTES = 18;

interface WriteRecord {
  readonly kind: (typeof KINDS)[number];
  readonly stamp: number;
  readonly generation: number;
}

export function recordOf({ stamp, changes }: Mutation): Uint8Array {
  const change = changes[0]!;
  const isMerge = change.kind === 'merge';
  const record = Buffer.alloc(isMerge ? MERGE_RECORD_BYTES : RECORD_BYTES);
  record.writeUInt8(VERSION, 0);
  record.writeUInt8(
    KINDS.findIndex((kind) => kind === (isMerge ? change.role : change.kind)),
    1,
  );
  record.writeBigUInt64BE(BigInt(stamp), 2);
  if (isMerge) record.writeBigUInt64BE(BigInt(change.generation), RECORD_BYTES);
  return record;
}

/** @throws TriptychError RETRY_TOKEN_INVALID if another engine made the write */
export function recordedStamp({ delta }: PendingWrite): number {
  return recorded(delta).stamp;
}

/**
 * Rebuilds the mutation for a retry.
 * @param headStamp a new stamp for the head
 * @param oldest the oldest stamp with which an add or an update may be retried. If the item was removed after an older one, the
 *   tombstone may have expired, and the retry would bring the item back.
 * @throws TriptychError RETRY_TOKEN_INVALID if the add is older than `oldest`, or another engine made the write
 */
export function repeatedMutation(pending: PendingWrite, headStamp: number, oldest: number): Mutation {
  const record = recorded(pending.delta);
  const { kind, stamp } = record;
  if (kind !== 'place' && kind !== 'remove') requireRecent(stamp, oldest);
  return { stamp, head: { stamp: headStamp, itemCount: null }, changes: changesOf(pending, record) };
}

function changesOf({ item, operation, result }: PendingWrite, { kind, generation }: WriteRecord): Change[] {
  if (kind === 'remove' && result === null) return [{ kind, item }];
  if (kind === 'remove' || result === null) throw foreign();
  if (kind === 'put') return [{ kind, item: result }];
  const place: Change = { kind: 'place', place: { item, position: result.position } };
  if (kind === 'place') return [place];
  const merge = { kind: 'merge', role: kind, item: result, generation } as const;
  if (operation.kind !== 'update') return [{ ...merge, fields: [] }, place];
  // The token does not tell written fields from defaults, so a retry keeps both.
  return [{ ...merge, fields: operation.fields, ...(kind === 'keep' && { carried: fieldsOfValue(result.value) }) }];
}

/** @throws TriptychError RETRY_TOKEN_INVALID */
export function requireRecent(stamp: number, oldest: number): void {
  if (stamp >= oldest) return;
  throw new TriptychError(
    'RETRY_TOKEN_INVALID',
    'the write is too old to be retried: read the list to see whether it took effect',
  );
}

function recorded(delta: Uint8Array): WriteRecord {
  const record = Buffer.from(delta.buffer, delta.byteOffset, delta.byteLength);
  const isMerge = record[1]! >= KINDS.indexOf('update');
  const kind =
    record.length === (isMerge ? MERGE_RECORD_BYTES : RECORD_BYTES) && record[0] === VERSION ? KINDS[record[1]!] : undefined;
  const stamp = kind === undefined ? Infinity : Number(record.readBigUInt64BE(2));
  if (kind === undefined || !Number.isSafeInteger(stamp)) throw foreign();
  return { kind, stamp, generation: isMerge ? Number(record.readBigUInt64BE(RECORD_BYTES)) : stamp };
}

export const foreign = (): TriptychError =>
  new TriptychError('RETRY_TOKEN_INVALID', 'the pending write was made by another engine');
