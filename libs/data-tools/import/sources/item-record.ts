/** Parses the text fields of one record, and rejects values that the services would not accept. */
import { CLOCK_SKEW_MAX_MS, STORED_TABLES, ID_PATTERN } from '@app/contracts';
import { encodeId } from '@app/nest/access/user-ids';
import type { NamedList } from '@app/privacy';
import { BOOKMARKS, type MarkKind, RATINGS } from '@app/films/services';
import type { Field } from './columns.js';
import { type OrderOptions, readDate } from './date-order.js';
import type { DialectName } from './dialects.js';
import { type DecimalSign, numberOf } from './number-text.js';
import { quoted, SourceError } from './source-error.js';
import { type StarOptions, starsOf } from './stars.js';
import type { TimeZone } from './time-zone.js';

export type ListTable = 'favorites' | 'bookmarks' | 'ratings';

export interface ItemRecord {
  readonly user: string;
  readonly item: string;
  /** The date in ms since 1970, or null if the record has none. */
  readonly atMs: number | null;
  /** The date of a later write of the item, if the record has one. `atMs` then only orders the list. */
  readonly changedMs?: number;
  /** The item's position in the list, or null if the record has none. Positions may start at any number. */
  readonly order: number | null;
  /** The device of a favorite, the seconds of a bookmark, the stars of a rating, or JSON. */
  readonly value: string | number | null;
  /** Set if `value` is the JSON to store. */
  readonly isJson?: true;
  /** The record's line or entry number in the source. */
  readonly line: number;
}

/** The keys are those of `--column`, so a declared list has `item` in place of `film`. */
export type FieldTexts = Readonly<Partial<Record<Field | 'item', string>>>;

export interface RecordOptions extends OrderOptions, StarOptions {
  readonly table: ListTable;
  readonly declared?: { readonly list: NamedList } | undefined;
  /** The time zone of dates that have none. Default: UTC. */
  readonly timeZone?: TimeZone | undefined;
  /** The value of `--dialect`. */
  readonly dialect?: DialectName | undefined;
  /** The decimal separator, which decides how 1,234 is read. */
  readonly decimal?: DecimalSign | undefined;
  /** What to do with rows that are marked as deleted. Default: reject them. */
  readonly deleted?: 'skip' | 'keep' | undefined;
  /** Receives the number of skipped rows of a file, or of each list in a source that is read repeatedly. */
  readonly skipped?: Map<string, number> | undefined;
  /** Whether to accept ids that look like placeholders or reformatted numbers. */
  readonly exactIds?: boolean | undefined;
  /** Whether to convert the ids of owners and items with `encodeId`. */
  readonly encodeIds?: boolean | undefined;
  /**
   * The current time, in ms since 1970. A live source passes a function, so that films added during a long import are not
   * rejected as future-dated.
   */
  readonly nowMs: number | (() => number);
}

export const MARKS: Readonly<Record<ListTable, MarkKind<unknown> | null>> = {
  favorites: null,
  bookmarks: BOOKMARKS,
  ratings: RATINGS,
};
export const maxItemsOf = (table: ListTable): number => STORED_TABLES.find(({ name }) => name === table)!.maxItemsPerRow;

export const nounOf = ({ declared }: Pick<RecordOptions, 'declared'>): 'item' | 'film' => (declared ? 'item' : 'film');

const DEVICE_MAX_LENGTH = 128;
/** Placeholders that databases and programs write for a missing value. */
const NOTHING = /^(?:null|\(null\)|\\n|nan|n\/a|#n\/a|none|nil|undefined|-|0000-00-00(?: 00:00:00)?)$/i;

export const isPlaceholder = (text: string): boolean => NOTHING.test(text);

const PADDING = /[\s\0\u200B-\u200D\u2060\uFEFF]/;
const isPadding = (text: string, at: number): boolean => {
  const code = text.charCodeAt(at);
  return (code <= 0x20 || code > 0x7e) && PADDING.test(text[at]!);
};

/** Trims whitespace, including invisible characters. A single regular expression would take quadratic time. */
export function bare(text: string): string {
  let [start, end] = [0, text.length];
  while (start < end && isPadding(text, start)) start++;
  while (start < end && isPadding(text, end - 1)) end--;
  return text.slice(start, end);
}

export const isMissing = (text: string | null = null): boolean => given(text ?? '') === undefined;

const given = (text = ''): string | undefined => {
  const content = bare(text);
  return content === '' || NOTHING.test(content) ? undefined : content;
};

/** A spreadsheet saves booleans in its own language. */
const TRUE = /^(?:t|true|y|yes|on|1|wahr|vrai|verdadei?ro|vero|waar|san[tdn]|tosi|pra[wv]da|doğru|igaz|истина)$/i;
const FALSE = /^(?:f|false|n|no|off|0|falsch|faux|falso|onwaar|falskt?|usann|epätosi|fałsz|nepravda|yanl[iı]ş|hamis|ложь)$/i;
export const booleanOf = (text: string): boolean | null => TRUE.test(text) || (FALSE.test(text) ? false : null);

/** @throws SourceError that quotes the value; the caller adds the location */
export function recordOf(texts: FieldTexts, line: number, options: RecordOptions): ItemRecord {
  const noun = nounOf(options);
  return {
    user: storedIdOf(options.declared?.list.isShared ? 'group' : 'user', texts.user, options),
    item: storedIdOf(noun, texts[noun], options),
    atMs: dateMsOf(given(texts.date), options),
    order: placeOf(given(texts.order), options),
    value: valueOf(texts, options),
    line,
  };
}

const NOT_VALID = 'is not a valid id: expected 1 to 128 characters of A-Z a-z 0-9 . _ ~ -';
const ROUNDED = /^\d[.,]\d+e\+\d+$/i;
export const ENCODE_HELP = 'If your application converts such ids with encodeId, add --encode-ids';

/** @throws SourceError */
function storedIdOf(what: 'user' | 'group' | 'film' | 'item', id: string | undefined, options: RecordOptions): string {
  if (!id || ID_PATTERN.test(id) || (NOTHING.test(id) && !options.exactIds) || ROUNDED.test(id))
    return options.encodeIds ? encodeId(idOf(what, id, options)) : idOf(what, id, options);
  if (options.encodeIds && id.isWellFormed()) return encodeId(id);
  throw new SourceError(`the ${what} ${quoted(id)} ${NOT_VALID}. ${ENCODE_HELP}`);
}

/** @throws SourceError */
export function idOf(
  what: 'user' | 'group' | 'film' | 'item' | 'id',
  id: string | undefined,
  { exactIds }: Pick<RecordOptions, 'exactIds'>,
): string {
  if (id === undefined || id === '') throw new SourceError(`no ${what}`);
  if (!exactIds && NOTHING.test(id))
    throw new SourceError(`no ${what}: ${quoted(id)} looks like a placeholder (if it is an id, use --exact-ids)`);
  if (!ID_PATTERN.test(id)) {
    const cause = ROUNDED.test(id) ? 'is a number that a spreadsheet has rounded: export it again as text' : NOT_VALID;
    throw new SourceError(`the ${what} ${quoted(id)} ${cause}`);
  }
  if (!exactIds && /^\d+(?:\.\d+)+$/.test(id))
    throw new SourceError(
      `the ${what} ${quoted(id)} looks like a number that a program has reformatted: correct it, or keep it with --exact-ids`,
    );
  return id;
}

function dateMsOf(text: string | undefined, options: RecordOptions): number | null {
  if (text === undefined) return null;
  const ms = pastDateMs(text, options);
  if (ms < 0) throw new SourceError(`the date ${quoted(text)} is before 1970`);
  return ms;
}

/** @throws SourceError */
export function pastDateMs(text: string, options: RecordOptions): number {
  const { timeZone, nowMs } = options;
  const wallMs = typeof nowMs === 'number' ? nowMs : nowMs();
  const date = readDate(text, options, wallMs);
  const ms = date.hasZone || timeZone === undefined ? date.ms : timeZone.toUtc(date.ms);
  if (ms > wallMs + CLOCK_SKEW_MAX_MS)
    throw new SourceError(
      `the date ${quoted(text)} is in the future: this machine's clock shows ${new Date(wallMs).toISOString()}`,
    );
  return ms;
}

function placeOf(text: string | undefined, { table, decimal }: RecordOptions): number | null {
  if (text === undefined || table !== 'favorites') return null;
  return numberIn('position', text, decimal);
}

/** @throws SourceError that names `what` */
export function numberIn(what: string, text: string, decimal: DecimalSign | undefined): number {
  const number = numberOf(text.replace(/^#(?=\d)|(?<=\d)\.$/g, ''), decimal);
  if (number === 'ambiguous')
    throw new SourceError(
      `the ${what} ${quoted(text)} is ambiguous: choose the decimal separator with --decimal comma or --decimal point`,
    );
  if (number === null) throw new SourceError(`the ${what} ${quoted(text)} is not a number`);
  return number;
}

const CLOCK = /^(\d{1,2}):([0-5]\d):([0-5]\d)$/;

function valueOf(texts: FieldTexts, options: RecordOptions): string | number | null {
  const { table, decimal } = options;
  if (table === 'favorites') return deviceOf(texts.device || undefined);
  const what = table === 'bookmarks' ? 'seconds' : 'stars';
  const text = given(texts[what]);
  if (text === undefined)
    throw new SourceError(
      texts[what] === undefined ? `no ${what} column was found: specify it with --column ${what}=NAME` : `no ${what}`,
    );
  if (what === 'stars') return starsOf(numberIn(what, text, decimal), text, options);
  const clock = CLOCK.exec(text);
  const number =
    clock === null ? numberIn(what, text, decimal) : Number(clock[1]) * 3_600 + Number(clock[2]) * 60 + Number(clock[3]);
  // Video players report fractions of a second.
  const seconds = Math.floor(number);
  if (seconds >= BOOKMARKS.min && seconds <= BOOKMARKS.max) return seconds;
  throw new SourceError(`seconds: ${quoted(text)} is not a number from ${BOOKMARKS.min} to ${BOOKMARKS.max}`);
}

function deviceOf(text: string | undefined): string | null {
  const device = text?.normalize('NFC') ?? null;
  if (device === null || (device.length <= DEVICE_MAX_LENGTH && device.isWellFormed())) return device;
  throw new SourceError(
    `the device ${quoted(device)} ${device.isWellFormed() ? `has more than ${DEVICE_MAX_LENGTH} characters` : 'is not well-formed Unicode'}`,
  );
}
