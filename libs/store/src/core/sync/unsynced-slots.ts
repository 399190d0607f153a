/**
 * Records the slots in which this node may lack acknowledged writes. One bitmap marks the slots in which any table may be
 * affected. The other marks those in which only tables with `periodic` durability may be affected.
 */
import { TriptychError } from '@app/contracts';
import { ByteReader } from '../codec/byte-reader.js';
import { ByteWriter } from '../codec/byte-writer.js';
import { SLOT_COUNT } from '../ring/token-allocator.js';

/** The state of a slot: complete, possibly incomplete in periodic tables, or possibly incomplete in any table. */
export const SYNCED = 0;
export const PERIODIC_UNSYNCED = 1;
export const UNSYNCED = 2;

const FORMAT = 1;
const BITMAP_BYTES = SLOT_COUNT / 8;

/** Why slots are unsynced, in increasing severity. From 'cut-log' onwards, the node's internal records may be incomplete too. */
export const UNSYNCED_REASONS = ['joining', 'regained', 'unclean-stop', 'cut-log', 'old-disk', 'lost-disk'] as const;
export type UnsyncedReason = (typeof UNSYNCED_REASONS)[number];

export interface UnsyncedSlots {
  readonly slots: Uint8Array;
  readonly reason: UnsyncedReason;
}

export function encodeUnsynced({ slots, reason }: UnsyncedSlots): Uint8Array {
  const writer = new ByteWriter(2 * BITMAP_BYTES + 2);
  writer.u8(FORMAT);
  writer.u8(UNSYNCED_REASONS.indexOf(reason));
  for (const scope of [UNSYNCED, PERIODIC_UNSYNCED]) {
    const bits = new Uint8Array(BITMAP_BYTES);
    for (let slot = 0; slot < SLOT_COUNT; slot++) if (slots[slot] === scope) bits[slot >> 3]! |= 1 << (slot & 7);
    writer.fixed(bits);
  }
  return writer.finish();
}

/** @throws TriptychError STORE_RECORD_CORRUPT */
export function decodeUnsynced(bytes: Uint8Array): UnsyncedSlots {
  return ByteReader.decode(bytes, (reader) => {
    reader.format('unsynced slots', FORMAT);
    const reason = reader.oneOf(UNSYNCED_REASONS);
    const slots = new Uint8Array(SLOT_COUNT);
    for (const scope of [UNSYNCED, PERIODIC_UNSYNCED]) {
      const bits = reader.fixed(BITMAP_BYTES);
      for (let slot = 0; slot < SLOT_COUNT; slot++) if ((bits[slot >> 3]! >> (slot & 7)) & 1) slots[slot] = scope;
    }
    return { slots, reason };
  });
}

export function encodeSlots(slots: readonly number[]): Uint8Array {
  const writer = new ByteWriter();
  writer.list(slots, (slot) => writer.varint(slot));
  return writer.finish();
}

/** @throws TriptychError STORE_RECORD_CORRUPT */
export function decodeSlots(bytes: Uint8Array): number[] {
  const slots = ByteReader.decode(bytes, (reader) => reader.list(() => reader.varint()));
  const missing = slots.find((slot) => slot >= SLOT_COUNT);
  if (missing !== undefined) throw new TriptychError('STORE_RECORD_CORRUPT', `there is no slot ${missing}`);
  return slots;
}

/** Returns a mask over the ring, with 1 for each of the given slots. */
export function slotMap(slots: Iterable<number>): Uint8Array {
  const map = new Uint8Array(SLOT_COUNT);
  for (const slot of slots) map[slot] = 1;
  return map;
}
