/**
 * Resolves an ambiguous date such as 04/03/24, using `--dates` or the other dates in the file. If neither settles the order of
 * day, month and year, the date is rejected.
 */
import { DAY_ORDERS, dateOf, type DayOrder, type WrittenDate } from './date-text.js';
import { quoted, SourceError } from './source-error.js';

export interface OrderOptions {
  /** The value of `--dates`, which takes precedence. */
  readonly dates?: DayOrder | undefined;
  /** The orders that are consistent with all dates in the file. Default: every order. */
  readonly possibleOrders?: readonly DayOrder[] | undefined;
}

const THREE_NUMBERS = /(?<!\d)\d{1,2}([-/.])\d{1,2}\1\d/;
const MONTH_BETWEEN = /(?<!\d)\d\d([-/])\p{L}{3,}\1\d\d(?!\d)/u;
/** Matches dates even if they cannot be parsed, for example because they include a time zone name. */
const DATE_SHAPE =
  /^\d{4}-\d\d-\d\d[T ]\d\d:\d\d|^\p{L}{3},? [\p{L}\d ]{5,12} \d\d:\d\d:\d\d |^\d\d-\p{L}{3}-\d{2,4} \d|^\/Date\(\d/u;
/** The usual export format, limited to days 1 to 28. `Date.parse` reads such dates correctly, and much faster than `dateOf`. */
const PLAIN_UTC = /^[12]\d{3}-(?:0[1-9]|1[0-2])-(?:0[1-9]|1\d|2[0-8])T(?:[01]\d|2[0-3]):[0-5]\d:[0-5]\d(?:\.\d{3})?Z$/;
const DAY_MS = 86_400_000;

/** Returns whether the date's first number could be the day, the month or the year, as in 04/03/24 and 24-Jan-05. */
export const dependsOnOrder = (text: string): boolean =>
  !PLAIN_UTC.test(text) && (THREE_NUMBERS.test(text) || MONTH_BETWEEN.test(text));
/** Dates with dots have the day first unless the user specifies otherwise. */
export const isDotted = (text: string): boolean => THREE_NUMBERS.exec(text)?.[1] === '.';

/**
 * Returns the orders in which the text is a valid date. Year-first is excluded if it gives a future date, so 31/01/24 cannot mean
 * a day in 2031 before that day has come.
 * @param nowMs ms since 1970
 */
export const ordersOf = (text: string, nowMs: number): DayOrder[] =>
  DAY_ORDERS.filter((order) => {
    const date = dateOf(text, order);
    return date !== null && (order !== 'year-first' || date.ms <= nowMs + DAY_MS);
  });

/**
 * Parses a date. An ambiguous date is read as year-first only with `--dates year-first`.
 * @throws SourceError if the text is not a date, or is ambiguous
 */
export function readDate(text: string, { dates, possibleOrders = DAY_ORDERS }: OrderOptions, nowMs: number): WrittenDate {
  if (PLAIN_UTC.test(text)) return { ms: Date.parse(text), hasZone: true };
  const rejected = (cause: string): SourceError => new SourceError(`the date ${quoted(text)} ${cause}`);
  const unknown = (): SourceError => rejected('is not recognized: expected a date such as 2024-12-31T23:59:59Z');
  if (dates !== undefined || !dependsOnOrder(text)) {
    const date = dateOf(text, dates ?? 'day-first');
    if (date !== null) return date;
    throw dates !== undefined && ordersOf(text, nowMs).length > 0
      ? rejected(`does not have ${partOf(dates)} first, as --dates specifies`)
      : unknown();
  }
  const valid = ordersOf(text, nowMs);
  if (valid.length === 0) throw unknown();
  const fitting = valid.filter((order) => possibleOrders.includes(order));
  if (fitting.length === 0) throw rejected(`does not have ${possibleOrders.map(partOf).join(' or ')} first, unlike other dates`);
  const likely = isDotted(text) && valid.includes('day-first') ? fitting.filter((order) => order !== 'month-first') : fitting;
  const readings = likely.map((order) => dateOf(text, order)!);
  if (likely[0] !== undefined && likely[0] !== 'year-first' && readings.every(({ ms }) => ms === readings[0]!.ms)) {
    return readings[0]!;
  }
  const choices = (fitting.length > 1 ? fitting : valid).filter((order) => order !== 'month-first' || THREE_NUMBERS.test(text));
  throw rejected(
    `can have ${choices.map(partOf).join(' or ')} first: choose with ${choices.map((order) => `--dates ${order}`).join(' or ')}`,
  );
}

const partOf = (order: DayOrder): string => `the ${order.replace('-first', '')}`;

/** Returns whether a value in an unknown column is probably a date. Numbers with fewer than 8 digits do not count. */
export function looksLikeDate(value: string): boolean {
  const text = value.trim();
  if (!/\d\d/.test(text) || /^\d{1,7}(?:[.,]\d+)?$/.test(text)) return false;
  if (DATE_SHAPE.test(text)) return true;
  return (dependsOnOrder(text) ? DAY_ORDERS : (['day-first'] as const)).some((order) => dateOf(text, order) !== null);
}
