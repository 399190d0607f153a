/** Reads numbers as people and spreadsheets write them: 1234.5, 1,234.5, 1.234,5, 1 234,5, 1.2E+3. */

export type DecimalSign = 'comma' | 'point';

const NUMBER_MAX_LENGTH = 100;
const PLAIN = /^[+-]?\d+$/;
const EXPONENT = /^[+-]?\d+(?:[.,]\d+)?e[+-]?\d+$/i;
const GROUPED = /^[+-]?\d{1,3}(?:([.,])\d{3})(?:\1\d{3})*(?:(?!\1)[.,]\d+)?$/;
/** Spaces and apostrophes between groups of digits. */
const LOOSE_GROUPS = /(?<=\d)[\s'’](?=\d{3}(?!\d))/g;

/**
 * Returns null if the text is not a number. Returns 'ambiguous' if the value depends on the decimal separator and `decimal` is
 * not given. For example, "1.234" is 1234 in German, but not in English.
 */
export function numberOf(text: string, decimal?: DecimalSign): number | 'ambiguous' | null {
  if (text.length > NUMBER_MAX_LENGTH) return null;
  if (PLAIN.test(text)) return Number(text);
  const compact = text.normalize('NFKC').trim().replaceAll(LOOSE_GROUPS, '');
  if (PLAIN.test(compact) || EXPONENT.test(compact)) return Number(compact.replace(',', '.'));
  const [sign = null, other] = compact.match(/[.,]/g) ?? [];
  if (sign === null) return null;
  const isGrouped = GROUPED.test(compact);
  if (other !== undefined) return isGrouped ? decimalOf(compact.replaceAll(sign, '')) : null;
  if (!isGrouped || /^[+-]?0/.test(compact)) return decimalOf(compact);
  if (decimal === undefined) return 'ambiguous';
  return sign === (decimal === 'comma' ? ',' : '.') ? decimalOf(compact) : Number(compact.replace(sign, ''));
}

/**
 * Disambiguates a machine-written number, in which the point is always the decimal separator: 1.234 becomes 1.2340, which
 * `numberOf` can read in only one way.
 */
export const unambiguous = (text: string): string => (/^-?\d+\.\d{3}$/.test(text) ? `${text}0` : text);

const decimalOf = (text: string): number | null =>
  /^[+-]?\d*[.,]?\d+$|^[+-]?\d+[.,]$/.test(text) ? Number(text.replace(',', '.')) : null;
