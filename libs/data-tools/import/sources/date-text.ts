/**
 * Parses the date formats of databases, programs, spreadsheets and people. `Date.parse` is unsuitable: it silently reads 5/1/2024
 * as May and 2024-02-30 as March, and it assumes this machine's time zone.
 */

export const DAY_ORDERS = ['day-first', 'month-first', 'year-first'] as const;
export type DayOrder = (typeof DAY_ORDERS)[number];

export interface WrittenDate {
  /** Milliseconds since 1970. A date without a time zone is read as UTC. */
  readonly ms: number;
  readonly hasZone: boolean;
}

const ISO = /^(\d{4})-(\d\d)-(\d\d)(?:[T ](\d\d):(\d\d)(?::(\d\d)(?:[.,](\d{1,9}))?)?)? ?(?:(Z|UTC)|([+-])(\d\d):?(\d\d)?)?$/i;
const COMPACT = /^(\d{4})(\d\d)(\d\d)(?:T?(\d\d)(\d\d)(\d\d)(Z)?)?$/i;
const TIME =
  /(?<![\d:])(\d{1,2}):(\d\d)(?::(\d\d)(?:[.,](\d{1,9}))?)?(?: ?([ap])\.? ?m\b\.?)?(?: ?(z|utc|gmt)\b)?(?: ?([+-])(\d\d):?(\d\d)?(?!\d))?(?![\d:])/;
/**
 * Matches PT, CT and AT (Pacific, Central and Atlantic Time). These are time zones only after the time of day. Before it, the
 * same letters are an abbreviated weekday or the word "at", and are ignored.
 */
const ZONES_LIKE_IGNORED_WORDS = /\b[pca]t\b/;
const DATE_MAX_LENGTH = 120;
const DAY_MS = 86_400_000;
const MINUTE_MS = 60_000;

const withoutAccents = (text: string): string => text.normalize('NFKD').replaceAll(/\p{M}/gu, '').toLowerCase();

/**
 * Returns null if the text is not a valid date in this order.
 * @param order decides what 1/2/2024, 1.2.24 and 24-01-02 mean
 */
export function dateOf(text: string, order: DayOrder): WrittenDate | null {
  if (text.length > DATE_MAX_LENGTH) return null;
  const iso = ISO.exec(text);
  if (iso !== null) {
    const [, year, month, day, hour = '0', minute = '0', second = '0', fraction = '', utc, sign, zoneHour, zoneMinute] = iso;
    const dayMs = dayOf(Number(year), Number(month), Number(day));
    return at(dayMs, timeOf(Number(hour), minute, second, fraction), utc !== undefined, sign, zoneHour, zoneMinute);
  }
  const compact = COMPACT.exec(text);
  if (compact !== null) {
    const [, year, month, day, hour = '0', minute = '0', second = '0', utc] = compact;
    return at(dayOf(Number(year), Number(month), Number(day)), timeOf(Number(hour), minute, second, ''), utc !== undefined);
  }
  if (/^\d+(?:[.,]\d+)?(?:e\+?\d+)?$/i.test(text)) return ofNumber(text);
  const lower = withoutAccents(text);
  // A time zone name in parentheses is safe to ignore only if it follows an offset.
  const plain = lower
    .replace(/(?<=[+-]\d\d:?\d\d ?|utc ?|gmt ?)\([^)]*\)$/, '')
    .replace(/(?<=\d)t(?=\d)/, ' ')
    .trim();
  const time = TIME.exec(plain);
  if (time === null) return at(dayIn(plain, order), 0, false);
  const [all, hour, minute = '', second = '0', fraction = '', half, utc, sign, zoneHour, zoneMinute] = time;
  const afterTime = plain.slice(time.index + all.length);
  if (ZONES_LIKE_IGNORED_WORDS.test(afterTime)) return null;
  const dayMs = dayIn(`${plain.slice(0, time.index)} ${afterTime}`, order);
  return at(dayMs, timeOf(hourOf(Number(hour), half), minute, second, fraction), utc !== undefined, sign, zoneHour, zoneMinute);
}

function at(
  dayMs: number | null,
  timeMs: number | null,
  isUtc: boolean,
  sign?: string,
  zoneHour?: string,
  zoneMinute = '0',
): WrittenDate | null {
  if (dayMs === null || timeMs === null) return null;
  if (sign === undefined) return { ms: dayMs + timeMs, hasZone: isUtc };
  if (Number(zoneHour) > 14 || Number(zoneMinute) > 59) return null;
  const offsetMs = (Number(zoneHour) * 60 + Number(zoneMinute)) * MINUTE_MS;
  return { ms: dayMs + timeMs + (sign === '-' ? offsetMs : -offsetMs), hasZone: true };
}

function hourOf(hour: number, half: string | undefined): number {
  if (half === undefined) return hour;
  return hour < 1 || hour > 12 ? NaN : (hour % 12) + (half === 'p' ? 12 : 0);
}

function timeOf(hour: number, minute: string, second: string, fraction: string): number | null {
  const isTime = hour < 24 && Number(minute) < 60 && Number(second) < 60;
  return isTime
    ? ((hour * 60 + Number(minute)) * 60 + Number(second)) * 1_000 + Number(fraction.padEnd(3, '0').slice(0, 3))
    : null;
}

/** Returns null for a day that does not exist, such as 30 February. */
function dayOf(year: number, month: number, day: number): number | null {
  const ms = Date.UTC(year, month - 1, day);
  const exists = month >= 1 && month <= 12 && day >= 1 && (day <= 28 || ms < Date.UTC(year, month, 1));
  return year >= 1_000 && exists ? ms : null;
}

const YEAR_FIRST = /^(\d{4})([-/.])(\d{1,2})\2(\d{1,2})\.?$/;
const ANY_ORDER = /^(\d{1,2})([-/.])(\d{1,2})\2(\d{4}|\d{1,2})$/;

/** Parses a date from which the time of day has been removed. */
function dayIn(text: string, order: DayOrder): number | null {
  const words = text.split(/[\s,]+/).filter((word) => word !== '' && !IGNORED.has(word.replace(/\.$/, '')));
  const [only = ''] = words;
  if (words.length > 1 || /[a-z]/.test(only)) return dayInWords(words.join('-').split(/[-/.]/).filter(Boolean), order);
  const yearFirst = YEAR_FIRST.exec(only);
  if (yearFirst !== null) return dayOf(Number(yearFirst[1]), Number(yearFirst[3]), Number(yearFirst[4]));
  const numbers = ANY_ORDER.exec(only);
  if (numbers === null) return null;
  const [, first = '', , second, third = ''] = numbers;
  if (order !== 'year-first') {
    const [day, month] = order === 'day-first' ? [first, second] : [second, first];
    return third.length === 1 ? null : dayOf(yearOf(third), Number(month), Number(day));
  }
  return first.length === 2 && third.length <= 2 ? dayOf(yearOf(first), Number(second), Number(third)) : null;
}

/** Parses "5 Jan 2024", "January 5th 2024" and "5-Jan-24". If the order is year-first, it also parses "24-Jan-05". */
function dayInWords(words: readonly string[], order: DayOrder): number | null {
  const months = words.filter((word) => MONTHS.has(word));
  const numbers = words.filter((word) => !MONTHS.has(word)).map((word) => word.replace(/^(\d{1,2})(?:st|nd|rd|th|er|o)$/, '$1'));
  const [first = '', second = ''] = numbers;
  if (months.length !== 1 || numbers.length !== 2 || !numbers.every((number) => /^(?:\d{1,2}|\d{4})$/.test(number))) return null;
  const isYearFirst = first.length === 4 || (order === 'year-first' && second.length <= 2);
  const [day, year] = isYearFirst ? [second, first] : [first, second];
  return year.length === 1 || day.length > 2 ? null : dayOf(yearOf(year), MONTHS.get(months[0]!)!, Number(day));
}

const yearOf = (digits: string): number =>
  digits.length > 2 ? Number(digits) : Number(digits) + (Number(digits) < 70 ? 2_000 : 1_900);

/**
 * The unit of a Unix timestamp is inferred from its magnitude. Each entry gives the range of one unit, and the power of ten that
 * converts the unit to ms. The range for seconds begins in March 1973, because smaller numbers are dates such as 20240105. The
 * ranges for milliseconds and microseconds begin in 1980, and the range for nanoseconds in 1992. These bounds exclude numbers
 * such as 202401051304, and .NET ticks.
 */
const UNITS: readonly (readonly [from: number, below: number, power: number])[] = [
  [1e8, 1e10, 3],
  [3.15e11, 1e13, 0],
  [3.15e14, 1e16, -3],
  [7e17, 1e19, -6],
];
/** Spreadsheets count days from 30 December 1899. The accepted range is 2000 to 2099. */
const [FIRST_SHEET_DAY, LAST_SHEET_DAY, SHEET_DAY_OF_1970] = [36_526, 73_050, 25_569];

function ofNumber(text: string): WrittenDate | null {
  const value = Number(text.replace(',', '.'));
  if (value >= FIRST_SHEET_DAY && value < LAST_SHEET_DAY)
    return { ms: Math.round((value - SHEET_DAY_OF_1970) * (DAY_MS / 1_000)) * 1_000, hasZone: false };
  // Reject a number that has lost digits, such as "1.70446E+12".
  const [digits = '', exponent] = text.toLowerCase().split('e');
  if (exponent !== undefined && digits.replace(/\D/, '').length <= Number(exponent)) return null;
  const unit = UNITS.find(([from, below]) => value >= from && value < below);
  if (unit === undefined) return null;
  // Change the exponent in the text, because multiplication has rounding errors: 1086567890.123 * 1000 can be less than
  // 1086567890123.
  return { ms: Math.floor(Number(`${digits.replace(',', '.')}e${Number(exponent ?? 0) + unit[2]}`)), hasZone: true };
}

const LANGUAGES = ['en', 'de', 'fr', 'es', 'it', 'pt', 'nl', 'sv', 'da', 'nb', 'fi', 'pl', 'cs', 'tr'];

/** Returns the names of months or weekdays as they appear in dates. No name refers to two different months in these languages. */
function namesOf(part: 'month' | 'weekday'): [name: string, number: number][] {
  return LANGUAGES.flatMap((language) =>
    (['long', 'short'] as const).flatMap((style) => {
      const format = new Intl.DateTimeFormat(language, { [part]: style, day: 'numeric', timeZone: 'UTC' });
      return Array.from({ length: 12 }, (_, at): [string, number] => {
        const date = part === 'month' ? Date.UTC(2024, at, 5) : Date.UTC(2024, 0, at + 1);
        const name = format.formatToParts(date).find(({ type }) => type === part)!.value;
        return [withoutAccents(name).replaceAll('.', ''), at + 1];
      });
    }),
  ).filter(([name]) => /^\p{L}+$/u.test(name));
}

const MONTHS: ReadonlyMap<string, number> = new Map([...namesOf('month'), ['sept', 9]]);
const IGNORED: ReadonlySet<string> = new Set([
  ...namesOf('weekday')
    .map(([name]) => name)
    .filter((name) => !MONTHS.has(name)),
  ...'at of de um uhr le om kl'.split(' '),
]);
