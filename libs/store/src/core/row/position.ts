/**
 * Positions in a list are strings of the digits 0-9 A-Z a-z, read as fractions and compared as ASCII. So an item can be put between two
 * others without changing them. Items are sorted by (position, item).
 *
 *     H  9 digits of (MAX - hlc)  dot        put first: later ones sort before earlier ones
 *     T  9 digits of hlc          dot        put last: later ones sort after earlier ones
 *     anything in between         dot        put between two others
 *
 * At the ends of the list the position comes from the clock. Most items are put there, and halving the space each time would make keys
 * grow: 200 characters after a thousand items, instead of about 20. A node whose clock is behind puts "last" slightly too early.
 *
 * Each position ends in digits of its operation's dot. So two writers who choose the same place never create equal positions, between
 * which nothing could be inserted (row model, C12). No position ends in the digit 0, since no fraction fits below it. Refused:
 * floating-point numbers, which run out after 50 halvings.
 * Source: Weiss et al., Logoot (2009), for identifiers made of digits and a site.
 */
import { assert, InvariantViolation } from '@app/contracts';
import type { Dot } from '../causality/dot.js';
import { latin1Of } from '../codec/byte-views.js';

/** If a position would be longer, the insert is refused: too many items were put at that place. */
export const MAX_POSITION_LENGTH = 256;

const DIGITS = '0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz';
const BASE = DIGITS.length;
const CODES = Uint8Array.from(DIGITS, (digit) => digit.charCodeAt(0));
const HEAD = 'H';
const TAIL = 'T';
const CLOCK_DIGITS = 9;
const ACTOR_DIGITS = 6;
const HALF_DIGITS = 5;
const HALF = BASE ** HALF_DIGITS;
/** Positions are spelled here first: every write and every read of a small row computes some, and joining strings costs five times as much. */
const spelled = new Uint8Array(32);

/** 18 to 26 characters. */
export const firstPosition = (hlc: number, dot: Dot): string => HEAD + lastPosition(Number.MAX_SAFE_INTEGER - hlc, dot).slice(1);

/** 18 to 26 characters. Part of the record format: item-record.ts leaves out positions that this function can compute. */
export function lastPosition(hlc: number, dot: Dot): string {
  return latin1Of(spelled, 0, spellLast(hlc, dot));
}

/** Whether `position` equals `lastPosition(hlc, dot)`, without making that string. */
export function isLastPosition(position: string, hlc: number, dot: Dot): boolean {
  const length = spellLast(hlc, dot);
  if (position.length !== length) return false;
  for (let i = 0; i < length; i++) if (position.charCodeAt(i) !== spelled[i]) return false;
  return true;
}

/**
 * @param a '' at the start of the list   @param b null at the end of the list
 * @returns null if there is no room: `a` and `b` are equal (possible only if two actors agree in 32 bits), the result would exceed
 * MAX_POSITION_LENGTH, or `a` or `b` was not created here
 */
export function positionBetween(a: string, b: string | null, hlc: number, dot: Dot): string | null {
  assert(b === null || a <= b, 'positions out of order');
  let position: string;
  if (b === null) {
    position = lastPosition(hlc, dot);
    // A clock ahead of ours dated the neighbour. Go just beyond it; what is put last later still sorts after both.
    if (position <= a) position = lastPosition(clockOf(a) + 1, dot);
  } else if (a === '') {
    position = firstPosition(hlc, dot);
    if (position >= b) position = firstPosition(Number.MAX_SAFE_INTEGER - clockOf(b) + 1, dot);
  } else position = midpoint(a, b) + dotDigits(dot);
  // Always true for positions created here; guards against any others.
  const isBetween = position > a && (b === null || position < b);
  return isBetween && position.length <= MAX_POSITION_LENGTH ? position : null;
}

/** The dot's counter, 6 digits of its actor, and the counter's length: read from the end, they identify the dot whatever precedes them. */
export function dotDigits(dot: Dot): string {
  return latin1Of(spelled, 0, spellDot(dot, 0));
}

/** @returns the length */
function spellLast(hlc: number, dot: Dot): number {
  spelled[0] = TAIL.charCodeAt(0);
  return spellDot(dot, spellNumber(Math.min(Math.max(hlc, 0), Number.MAX_SAFE_INTEGER), 1, CLOCK_DIGITS));
}

/** @returns where it ends */
function spellDot({ actor, counter }: Dot, at: number): number {
  let counterDigits = 1;
  for (let limit = BASE; counter >= limit && counterDigits < CLOCK_DIGITS; limit *= BASE) counterDigits++;
  let actorStart = 0;
  for (let i = 0; i < 8; i++) {
    const code = actor.charCodeAt(i);
    actorStart = 16 * actorStart + (code <= 0x39 ? code - 0x30 : code - 0x57); // 0-9, a-f
  }
  const end = spellNumber(actorStart, spellNumber(counter, at, counterDigits), ACTOR_DIGITS);
  spelled[end] = CODES[counterDigits]!;
  return end + 1;
}

/** With leading zeros. @returns where it ends */
function spellNumber(value: number, at: number, digitCount: number): number {
  if (value < 0 || !Number.isSafeInteger(value)) throw new InvariantViolation('not a safe integer');
  // In two halves of 32-bit integers, which divide several times as fast as larger numbers.
  const high = Math.floor(value / HALF);
  let rest = (value - high * HALF) | 0;
  for (let done = 0; done < digitCount; done++) {
    if (done === HALF_DIGITS) rest = high | 0;
    spelled[at + digitCount - 1 - done] = CODES[rest % BASE]!;
    rest = (rest / BASE) | 0;
  }
  return at + digitCount;
}

function clockOf(position: string): number {
  let reading = 0;
  for (let i = 1; i <= CLOCK_DIGITS; i++) reading = reading * BASE + digitAt(position, i, 0);
  return reading;
}

function midpoint(low: string, high: string): string {
  let digits = '';
  for (let i = 0, isBelow = false; ; i++) {
    const from = digitAt(low, i, 0);
    const to = isBelow ? BASE : digitAt(high, i, BASE);
    if (to - from > 1) return digits + DIGITS[(from + to) >> 1];
    digits += DIGITS[from];
    // The digits differ by one: whatever follows stays below `high`.
    if (from < to) isBelow = true;
  }
}

const digitAt = (text: string, index: number, beyond: number): number =>
  index < text.length ? DIGITS.indexOf(text[index]!) : beyond;
