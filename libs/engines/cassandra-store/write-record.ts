/**
 * Encodes a write whose outcome is unknown, so that it can be stored in a device's retry token. The record holds the kind of
 * change and its stamp (write timestamp). The item itself is in the token's `result`. A retry reuses the stamp, which makes the
 * retry idempotent.
 */
import { TriptychError } from '@app/contracts';
import type { PendingWrite } from '@app/list-store';
import type { Change, Mutation } from './cells.js';

const KINDS = ['put', 'place', 'remove'] as const;
/** No other engine's records start with this byte. */
export const VERSION = 0xca;
const RECORD_BYTES = 10;

export function recordOf({ stamp, changes: [change] }: Mutation): Uint8Array {
  const record = Buffer.alloc(RECORD_BYTES);
  record.writeUInt8(VERSION, 0);
  record.writeUInt8(
    KINDS.findIndex((kind) => kind === change!.kind),
    1,
  );
  record.writeBigUInt64BE(BigInt(stamp), 2);
  return record;
}

/** @throws TriptychError RETRY_TOKEN_INVALID if another engine made the write */
export function recordedStamp({ delta }: PendingWrite): number {
  return recorded(delta).stamp;
}

/**
 * Rebuilds the mutation for a retry.
 * @param headStamp a new stamp for the head
 * @param oldest the oldest stamp with which an add may be retried. If the item was removed after an older add, the tombstone may
 *   have expired, and the retry would bring the item back.
 * @throws TriptychError RETRY_TOKEN_INVALID if the add is older than `oldest`, or another engine made the write
 */
export function repeatedMutation({ item, delta, result }: PendingWrite, headStamp: number, oldest: number): Mutation {
  const { kind, stamp } = recorded(delta);
  if (kind === 'put') requireRecent(stamp, oldest);
  if ((result === null) !== (kind === 'remove')) throw foreign();
  const change: Change =
    result === null
      ? { kind: 'remove', item }
      : kind === 'place'
        ? { kind, place: { item, position: result.position } }
        : { kind: 'put', item: result };
  return { stamp, head: { stamp: headStamp, itemCount: null }, changes: [change] };
}

/** @throws TriptychError RETRY_TOKEN_INVALID */
export function requireRecent(stamp: number, oldest: number): void {
  if (stamp >= oldest) return;
  throw new TriptychError(
    'RETRY_TOKEN_INVALID',
    'the write is too old to be retried: read the list to see whether it took effect',
  );
}

function recorded(delta: Uint8Array): { readonly kind: (typeof KINDS)[number]; readonly stamp: number } {
  const record = Buffer.from(delta.buffer, delta.byteOffset, delta.byteLength);
  const kind = record.length === RECORD_BYTES && record[0] === VERSION ? KINDS[record[1]!] : undefined;
  const stamp = kind === undefined ? Infinity : Number(record.readBigUInt64BE(2));
  if (kind === undefined || !Number.isSafeInteger(stamp)) throw foreign();
  return { kind, stamp };
}

export const foreign = (): TriptychError =>
  new TriptychError('RETRY_TOKEN_INVALID', 'the pending write was made by another engine');
