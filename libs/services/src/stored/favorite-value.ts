/**
 * The value of a favorite in the store: where the film was added from, and its genre. The film's id is the item's name, and the store keeps
 * the date.
 *
 * Bytes: version 1, then JSON {"zone","device","genre"}. An unknown device is null, an unknown genre is absent. The store can search
 * attributes in this form, so lists can be filtered by device and genre.
 */
import type { Item } from '@app/contracts';
import type { Favorite } from '../favorites-service.js';
import { isoOf } from './written-at.js';

type AddedFrom = Favorite['addedFrom'];

const VERSION = 1;
const UNREADABLE: AddedFrom = { zone: null, device: null };

export function encodeAddedFrom({ zone, device }: AddedFrom, genre: string | null = null): Uint8Array {
  return Buffer.from(`\u0001${JSON.stringify(genre === null ? { zone, device } : { zone, device, genre })}`);
}

/** Unknown versions and damaged bytes hide where a film came from, never the film. */
export function decodeAddedFrom(value: Uint8Array): AddedFrom {
  const text = Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString('latin1');
  let from = decoded.get(text);
  if (from === undefined) {
    if (decoded.size === DECODED_MAX) decoded.clear();
    decoded.set(text, (from = decode(value)));
  }
  lastValue = value;
  return (lastFrom = from);
}

const DECODED_MAX = 1_000;
/** Decoded values by their bytes: there are few zones and devices, but each reply has its own copy of the bytes. */
const decoded = new Map<string, AddedFrom>();
/** Items of one page share the bytes of equal values. */
let lastValue: Uint8Array | null = null;
let lastFrom = UNREADABLE;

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
