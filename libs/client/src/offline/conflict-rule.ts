/**
 * Decides whether a delayed change may be sent. Clocks cannot order it against the changes of other devices, so each change
 * records what this device had seen when the user made it. Any difference on the server counts as a later change.
 */
import { idOf, type Listed, valueOf, writeOf } from '../core/followed-list.js';
import { parsed } from '../outcome.js';
import { type AnyChange, isItemwise } from './change.js';

/** A change's date on the device, and the skew of that date, both in ms. */
export type Dating = readonly [deviceMs: number, skewMs: number];

/** An entry has a `position` only if it came from the event stream. */
export type Placed = Listed & { readonly position?: string | undefined };

/** Begins a version that is not an event id. */
export const VERSION_MARK = '#';

export interface ListState {
  readonly items: readonly Placed[];
  /**
   * Changes with every write to the list. Null if it is unknown. With gateways that send no versions, it is the event id, which
   * also changes with the region and the token secret.
   */
  readonly version: string | null;
  /** When the list or its owner was last erased, or null if never. Absent if the gateway did not say. */
  readonly erasedAt?: string | null | undefined;
  /** Whether the list evicts or expires its items. Absent if the gateway does not accept the age of a change. */
  readonly isLimited?: boolean | undefined;
}

/** Identifies one version of an item's entry. */
export interface Stamp {
  readonly written: string;
  readonly position?: string | undefined;
}

/** Summarizes a list, so that a change need not store all of it. */
export interface ListStamp {
  readonly version: string | null;
  readonly hash: number;
  /** The latest `writeOf`, which starts with the date, or '' if the list is empty. */
  readonly newest: string;
}

/** How likely it is that another device made a change that the item's entry does not show, such as an add and a removal. */
export type Doubt = typeof NONE | typeof POSSIBLE | typeof LIKELY;
export const NONE = 0;
export const POSSIBLE = 1;
export const LIKELY = 2;

export interface Entry extends AnyChange {
  /** The item's entry that the user saw, or null if there was none or it was not known. Only the item's first change has it current. */
  readonly base: Stamp | null;
  /** True if the device did not know whether the item had an entry. */
  readonly isBlind?: boolean | undefined;
  /** The list as the user saw it. Null if it was not known, or if this device has changed it since. */
  readonly listBase: ListStamp | null;
  /** Whether the change was held, and then queued again. Its `onlineMs` is then older than its `base` and `listBase`. */
  readonly wasHeld?: boolean;
  /** Absent if the device's date cannot tell the change's age. */
  readonly dating?: Dating | undefined;
  /** Whether a check has found the item as expected in a list with limits, from which earlier changes of the queue may evict it. */
  readonly isEvictable?: boolean | undefined;
  readonly doubt: Doubt;
  /** Whether an attempt to send the change may have taken effect. */
  readonly wasSent: boolean;
  /** Whether the application must be told, once the change has taken effect, that it may have undone another change. */
  readonly isUnsure: boolean;
}

export const stampOf = (item: Placed | null | undefined): Stamp | null =>
  item ? { written: writeOf(item), position: item.position } : null;

export const isSameWrite = (a: Placed | null, b: Placed | null): boolean => (a && writeOf(a)) === (b && writeOf(b));

/** Returns the fields of the value that a stamp describes. */
const fieldsIn = (stamp: Stamp | null): Record<string, unknown> =>
  Object(stamp && Object(parsed(stamp.written.replace(/^[^[]*/, '')))[0]);

/** Returns the entry that the user has seen after their own update. `item` may also have other devices' fields. */
export function stampAfterUpdate({ base, fields }: Entry, item: Placed): Stamp | null {
  if (!base) return stampOf(item);
  const [seen, now] = [fieldsIn(base), Object(item.value)];
  const value = { ...now, ...seen };
  for (const name in value) value[name] = (name in fields! ? now : seen)[name];
  return stampOf({ ...item, value, position: base.position });
}

export function hashOf(text: string): number {
  let hash = 0;
  for (let at = 0; at < text.length; at++) hash = (Math.imul(hash, 31) + text.charCodeAt(at)) | 0;
  return hash;
}

/** An entry's share of a `ListStamp`. `scale` is 31 to the power of the length of the hashed text. */
type Term = readonly [written: string, hash: number, scale: number];
const terms = new WeakMap<Placed, Term>();

function termOf(item: Placed): Term {
  let term = terms.get(item);
  if (!term) {
    const written = writeOf(item);
    const text = idOf(item) + written;
    let scale = 1;
    for (let at = 0; at < text.length; at++) scale = Math.imul(scale, 31);
    terms.set(item, (term = [written, hashOf(text), scale]));
  }
  return term;
}

/** The hash is that of the ids and writes of all entries in a row. The text of an entry is read only once. */
export function listStampOf({ items, version }: ListState): ListStamp {
  let hash = 0;
  let newest = '';
  for (const item of items) {
    const term = termOf(item);
    hash = (Math.imul(hash, term[2]) + term[1]) | 0;
    if (term[0] > newest) newest = term[0];
  }
  return { version, hash, newest };
}

/** Whether the list may have been emptied since `base`, because none of its earlier entries remains. */
const mayBeEmptied = (base: ListStamp, { items }: ListState): boolean => items.every((item) => termOf(item)[0] > base.newest);

/**
 * Whether the erasure is later than everything that the device had seen when the user made the change. If the device knew no
 * gateway's time then, only its own clock can show that the erasure came first. That clock may be wrong, so both the change's date
 * and its age must show it.
 * @param now the device's date
 * @param gatewayMs a gateway's Unix time
 */
export function isErased({ onlineMs, madeAt, listBase, wasHeld }: Entry, erasedAt: string, now: string, gatewayMs = 0): boolean {
  const ageMs = Date.parse(now) - Date.parse(madeAt);
  const sinceMs = onlineMs || (ageMs > 0 ? Math.min(Date.parse(madeAt), gatewayMs - ageMs) : 0);
  return Date.parse(erasedAt) > sinceMs && (wasHeld || !(listBase && listBase.newest > erasedAt));
}

/** @param stamp the stamp of `now` */
export function doubtOf({ list, listBase }: Entry, now: ListState, stamp: ListStamp): Doubt {
  if (!listBase || isItemwise({ list })) return POSSIBLE;
  if (listBase.version && listBase.version === now.version) return NONE;
  if (mayBeEmptied(listBase, now)) {
    if (now.erasedAt !== undefined) return POSSIBLE;
    // The list may have been erased.
    if (listBase.newest) return LIKELY;
  }
  const [before, after] = [listBase.version, now.version];
  const isComparable = !!before && !!after && before.startsWith(VERSION_MARK) === after.startsWith(VERSION_MARK);
  const isUnexplained = isComparable && listBase.hash === stamp.hash;
  return isUnexplained ? LIKELY : POSSIBLE;
}

/**
 * - `send`: nobody else has changed the item.
 * - `unsure`: there is no evidence of another change, but one cannot be ruled out.
 * - `refresh`: the item already looks like the result. Send the change because it also dates the item, but do not move the item.
 * - `done`: the server already has the result of a move or a removal, which date nothing.
 * - `changed` and `unknown`: hold the change back, for that reason.
 */
export type Decision = 'send' | 'unsure' | 'refresh' | 'done' | 'changed' | 'unknown';

/**
 * @param theirs the item's entry on the server
 * @param isInPlace for an add or a move, whether the item is already at the requested position
 */
export function decide(
  { type, value, fields, upsert, base, isBlind, doubt, isEvictable, listBase }: Entry,
  theirs: Placed | null,
  isInPlace: boolean,
): Decision {
  const now = stampOf(theirs);
  const different = isBlind && !base ? 'unknown' : 'changed';
  if (!theirs || !now) {
    if (type === 'remove') return 'done';
    if (type === 'move' || (fields && !upsert)) return different;
    // Without a `listBase`, this device has written to the list since the user saw it.
    if (base) return isEvictable && !listBase ? 'unsure' : different;
    return doubt === NONE ? 'send' : doubt === LIKELY ? 'unknown' : 'unsure';
  }
  const isSame = !!base && base.written === now.written;
  if (fields) {
    // In an array, a missing field becomes null.
    const differsFrom = (other: Readonly<Record<string, unknown>>) => (name: string) =>
      JSON.stringify([Object(theirs.value)[name]]) !== JSON.stringify([other[name]]);
    const left = Object.keys(fields).filter(differsFrom(fields));
    if (left.length === 0) return 'refresh';
    // Another device has created the item too. A field that differs may hold its value, or only a default.
    if (upsert && !base) return left.some(differsFrom({})) ? 'unsure' : 'send';
    if (!base || left.some(differsFrom(fieldsIn(base)))) return different;
    // An item that was added again looks like one that was both moved and updated.
    return !isSame && base.position && now.position && base.position !== now.position ? 'unknown' : 'send';
  }
  if (type === 'move' && isInPlace) return 'done';
  if (type === 'add' && (!isSame || isInPlace)) return 'refresh';
  if (type === 'set' && !isSame && JSON.stringify(valueOf(theirs)) === JSON.stringify(value)) return 'refresh';
  // A new value does not conflict with a move. An item that was added again has a new position.
  if (type === 'move' && theirs.itemId && base && base.position && base.position === now.position) return 'send';
  if (!isSame) return different;
  if (base.position && now.position) return base.position === now.position ? 'send' : 'changed';
  // Without both positions, a move by another device cannot be seen.
  return doubt === NONE || type === 'set' || 'at' in theirs ? 'send' : 'unsure';
}
