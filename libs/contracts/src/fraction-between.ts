/**
 * Chooses a position between two others, for every engine. A position is a string of the digits 0-9 A-Z a-z, read as a fraction.
 *
 * Halving the gap adds a digit for every six inserts at one place. So each position records how it came about, and an insert leaves
 * most of the gap where the next insert is likely to go. After n inserts on one side of an item, the next takes 1/n of the gap, and
 * positions grow with the logarithm of n. No rule can do that for every series of inserts, without changing other positions.
 *
 *     fraction   writer   X generation   Y zigzags   Z
 *
 * The record is only a hint: the fraction alone decides the order, so a position without a record is a valid neighbour.
 */

/** An insert that needs a longer position is rejected. */
export const POSITION_LENGTH_MAX = 256;

export const POSITION_DIGITS = '0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz';
const BASE = POSITION_DIGITS.length;
const POSITION = /^[0-9A-Za-z]*$/;
/** The counts are in base 36, which has no capitals. */
const RECORD = /X([0-9a-z]{1,8})Y([0-9a-z]{1,8})Z$/;

interface History {
  /** One more than the higher generation of the two neighbours at the time of the insert. */
  readonly generation: number;
  /** How many inserts in a row went between the two previous ones, as when items are always added in the middle of a list. */
  readonly zigzags: number;
}

/** A gap, measured in units of the last of `length` digits. */
interface Gap {
  readonly length: number;
  readonly units: number;
}

/**
 * Returns a position that sorts after `low` and before `high`, and does not end in 0. Returns null if there is no room.
 * @param writer digits that no concurrent insert has. Equal positions would leave no room between them.
 */
export function fractionBetween(low: string, high: string, writer: string): string | null {
  if (!POSITION.test(low) || !POSITION.test(high)) return null;
  const [below, above] = [historyOf(low), historyOf(high)];
  const isLowNewer = below.generation > above.generation;
  const newer = isLowNewer ? below : above;
  // The older neighbour has had this many inserts beside it, so the next one probably goes there too.
  const lead = Math.abs(below.generation - above.generation);
  const zigzags = lead === 1 ? newer.zigzags + 1 : 0;
  const isNearLow = zigzags > 0 ? !isLowNewer : isLowNewer;
  const parts = Math.max(2, lead, zigzags);

  const suffix = `${writer}X${(newer.generation + 1).toString(36)}Y${zigzags.toString(36)}Z`;
  const { length, units } = gapOf(low, high, parts);
  if (units < parts || length + suffix.length > POSITION_LENGTH_MAX) return squeezedBetween(low, high, writer);
  const step = Math.floor(units / parts);
  return added(low, length, isNearLow ? step : units - step) + suffix;
}

function historyOf(position: string): History {
  const [, generation = '0', zigzags = '0'] = RECORD.exec(position) ?? [];
  return { generation: parseInt(generation, 36), zigzags: parseInt(zigzags, 36) };
}

/** Small enough that one more digit still gives a safe integer. */
const SQUEEZED_UNITS = 2 ** 46;
const SQUEEZED_PARTS = 2 ** 22;

/**
 * Uses the last digits of a gap that has no room for a suffix, such as one that 0.4.0 has halved a thousand times. The longer
 * neighbour counts as the newer one. The writer decides the size of the step, so concurrent inserts are unlikely to be equal.
 */
function squeezedBetween(low: string, high: string, writer: string): string | null {
  const { length, units } = gapOf(low, high, SQUEEZED_UNITS);
  if (units < 2) return null;
  const stepMax = Math.ceil(units / (low.length === high.length ? 2 : SQUEEZED_PARTS));
  let hash = 0;
  for (const digit of writer) hash = Math.imul(hash ^ digit.charCodeAt(0), 0x01000193) >>> 0;
  const step = stepMax - (hash % stepMax);
  return added(low, length, low.length > high.length ? step : units - step).replace(/(?<!0)0+$/, '');
}

/** Takes as few digits as give the gap `wanted` units, but no more than a position may have. */
function gapOf(low: string, high: string, wanted: number): Gap {
  let [length, units] = [0, 0];
  for (; units >= 0 && units < wanted && length < POSITION_LENGTH_MAX; length++)
    units = BASE * units + digitAt(high, length) - digitAt(low, length);
  return { length, units };
}

/** Returns the first `length` digits of a position, plus a number of units. */
function added(position: string, length: number, units: number): string {
  let [at, digits] = [length, ''];
  for (let carry = units; carry > 0; carry = Math.floor(carry / BASE)) {
    carry += digitAt(position, --at);
    digits = POSITION_DIGITS[carry % BASE] + digits;
  }
  return position.slice(0, at).padEnd(at, '0') + digits;
}

function digitAt(position: string, at: number): number {
  if (at >= position.length) return 0;
  const code = position.charCodeAt(at);
  return code - (code <= 0x39 ? 0x30 : code <= 0x5a ? 0x41 - 10 : 0x61 - 36); // 0-9, A-Z, a-z
}
