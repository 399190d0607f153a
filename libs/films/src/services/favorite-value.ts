/**
 * Encodes the stored value of a favorite: where the film was added from, and its genre. The film id is the item's name, and the
 * store records the date.
 *
 * Format: version 1, then JSON {"zone","device","genre"}. An unknown device is null, and an unknown genre is omitted. The store
 * can search attributes in this format, so lists can be filtered by device and genre.
 */
import type { Item } from '@app/contracts';
import type { Favorite } from './favorites-service.js';
import { isoOf } from '@app/services';

type AddedFrom = Favorite['addedFrom'];

const VERSION = 1;
const UNREADABLE: AddedFrom = { zone: null, device: null };

export function encodeAddedFrom({ zone, device }: AddedFrom, genre: string | null = null): Uint8Array {
  return Buffer.from(`\u0001${JSON.stringify(genre === null ? { zone, device } : { zone, device, genre })}`);
}

/** Returns null fields for an unknown version or corrupt bytes, so that the film itself is still listed. */
export function decodeAddedFrom(value: Uint8Array): AddedFrom {
  if (value.length > DECODED_VALUE_MAX_BYTES) return decode(value);
  let hash = 0;
  for (let i = 0; i < value.length; i++) hash = (Math.imul(hash, 31) + value[i]!) | 0;
  const slot = (hash >>> 0) % DECODED_MAX;
  let known = decoded[slot];
  if (known === undefined || !isSame(known.value, value))
    known = decoded[slot] = { value: new Uint8Array(value), from: decode(value) };
  lastValue = value;
  return (lastFrom = known.from);
}

const DECODED_MAX = 4_093;
/** Bounds the cache at about 4 MB. */
const DECODED_VALUE_MAX_BYTES = 256;
/** Caches decoded values by a hash of their content. There are few distinct ones, but each reply has its own copy of the bytes. */
const decoded = Array.from<{ readonly value: Uint8Array; readonly from: AddedFrom } | undefined>({ length: DECODED_MAX });
/** Within a page, equal values share one buffer, so an identity check usually avoids decoding. */
let lastValue: Uint8Array | null = null;
let lastFrom = UNREADABLE;

function isSame(a: Uint8Array, b: Uint8Array): boolean {
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return a.length === b.length;
}

function decode(value: Uint8Array): AddedFrom {
  if (value[0] !== VERSION) return UNREADABLE;
  try {
    const { zone = null, device = null } = JSON.parse(
      Buffer.from(value.buffer, value.byteOffset + 1, value.byteLength - 1).toString(),
    );
    return { zone, device };
  } catch {
    return UNREADABLE;
  }
}

export function favoriteOf({ item, value, writtenAtMs }: Item): Favorite {
  return { film: item, addedAt: isoOf(writtenAtMs), addedFrom: value === lastValue ? lastFrom : decodeAddedFrom(value) };
}
