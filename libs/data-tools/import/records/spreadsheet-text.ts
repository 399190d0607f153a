/**
 * Writes CSV in which text stays text, and reads it back exactly. A spreadsheet runs `=1+1` as a formula, and turns `007` and
 * `9/11` into a number and a date. A leading apostrophe prevents this. Reading removes an apostrophe only where writing would have
 * added one, so the titles `'71` and `'Round Midnight` keep theirs.
 */
import { bare, isPlaceholder } from '../sources/item-record.js';

const FORMULA = /^[=+\-@\t\r＝＋－＠]/;
/** A spreadsheet shows these numbers as they are written. */
const SHORT_INTEGER = /^(?:0|[1-9]\d{0,10})$/;
const NUMERIC = /^[$€£(]?[.,]?\d[\d\s.,:/+-]*(?:e[+-]?\d+|[ap]m?|%|\)|t[\d:.]+z?)?$/i;
const MONTH = '(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]{0,6}';
const DAY_AND_MONTH = new RegExp(`^(?:${MONTH}[ ,-]{0,2}\\d[\\d ,-]*|\\d{1,2}[ -]?${MONTH}[\\d ,-]*)$`, 'i');
const CONSTANT = /^(?:true|false|#[a-z/0]+[!?])$/i;
/** Longer text is never converted. */
const VALUE_MAX_LENGTH = 400;

function needsApostrophe(marked: string): boolean {
  const text = marked.replace(/^'+/, '');
  if (FORMULA.test(text) || isPlaceholder(text) || bare(text) !== text.trim()) return true;
  if (text.length > VALUE_MAX_LENGTH || SHORT_INTEGER.test(text)) return false;
  return NUMERIC.test(text) || DAY_AND_MONTH.test(text) || CONSTANT.test(text);
}

/** @param text must not begin or end with whitespace, which reading removes */
export const textCell = (text: string): string => (needsApostrophe(text) ? `'${text}` : text);

/** Returns the text of a cell that is marked as text, by an apostrophe or as in `="007"`. Returns null for any other cell. */
export function markedText(cell: string): string | null {
  const content = cell.trim();
  if (content.startsWith("'")) return needsApostrophe(content.slice(1)) ? content.slice(1) : null;
  return /^="([^"]*)"$/.exec(content)?.[1] ?? null;
}

/** Also quotes the separators of other locales, because a spreadsheet may split on them. */
export const csvLine = (cells: readonly string[]): string =>
  cells.map((cell) => (/[",;\t\r\n]/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell)).join(',');

/** A spreadsheet reads a CSV file as UTF-8 only if it begins with this mark. */
export const BYTE_ORDER_MARK = '\uFEFF';
