import { dateOf } from '../sources/date-text.js';
import { quoted, SourceError } from '../sources/source-error.js';

const NUMBER = /^(?:\d{4}|[12][.,]\d{1,3}0*e\+?0?3)$/i;
const YEAR = /(?<!\d)(?:1[89]|2[01])\d\d(?!\d)/;
const GROUPED_YEAR = /^([12])[\s,.'’](\d{3})(?:[.,]0+)?$/;
const COMPACT_DATE = /^((?:1[89]|2[01])\d\d)[01]\d[0-3]\d(?:T|$)/;
/** Spreadsheets count days from 30 December 1899. Five digits cover the years from 1927. */
const [SHEET_DAY, SHEET_DAY_OF_1970, DAY_MS] = [/^[1-7]\d{4}(?:[.,]\d+)?$/, 25_569, 86_400_000];

/**
 * Returns the year in a text such as `1995`, `1,995`, `15 Dec 1995` or `2008–2013`, or null for '' and `0`. The order of day and
 * month does not matter.
 * @throws SourceError
 */
export function yearIn(text: string): number | null {
  if (/^0*$/.test(text)) return null;
  if (NUMBER.test(text)) return Number(text.replace(',', '.'));
  const plain = text.normalize('NFKC');
  const year = GROUPED_YEAR.exec(plain)?.slice(1).join('') ?? COMPACT_DATE.exec(plain)?.[1] ?? YEAR.exec(plain)?.[0];
  if (year !== undefined) return Number(year);
  const date = dateOf(plain, 'day-first') ?? dateOf(plain, 'month-first');
  if (date !== null && /^\d{9,}$/.test(plain)) return new Date(date.ms).getUTCFullYear();
  const isShortened = date !== null || /^'?\d\d$/.test(plain);
  throw new SourceError(
    isShortened
      ? `${quoted(text)} has an ambiguous century: write the year with four digits`
      : `${quoted(text)} is not a year or a date`,
  );
}

/** Like `yearIn`, but also accepts a spreadsheet's date serial number. In a column of years, such a number would be a typo. */
export const releaseYearIn = (text: string): number | null =>
  SHEET_DAY.test(text) ? new Date((Number.parseInt(text, 10) - SHEET_DAY_OF_1970) * DAY_MS).getUTCFullYear() : yearIn(text);
