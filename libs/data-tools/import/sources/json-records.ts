/**
 * Splits JSON into objects. Accepts one object per line, or an array of objects in any layout. `JSON.parse` receives one object
 * at a time, after its size and depth have been checked.
 */
import { CONTROLS } from './csv-records.js';
import type { CsvOptions } from './dialects.js';
import { within } from './field-rows.js';
import { isExportedLine, isOwnersExport } from './own-export.js';
import {
  EXPORT_MAX_BYTES,
  RECORD_MAX_BYTES,
  RECORD_MAX_DEPTH,
  RECORD_MAX_VALUES,
  tooDeep,
  tooLarge,
  tooManyValues,
} from './record-limits.js';
import { quoted, SourceError } from './source-error.js';
import { chunksOf, lineEndsIn, type TextFile } from './text-file.js';

/** Preserves the digits of a number. Converting to a double would change ids such as 1.10 and 12345678901234567890. */
export class JsonNumber {
  constructor(readonly source: string) {}

  toJSON(): number {
    return Number(this.source);
  }
}

/** A number is represented as a JsonNumber if converting it to a double and back would change its text. */
export type JsonObject = Readonly<Record<string, unknown>>;

export interface JsonRecord {
  readonly object: JsonObject;
  /** The line on which the record begins, starting at 1. */
  readonly line: number;
}

/** The start of an object that wraps the array of records, as in `{"page": 1, "results": [`. */
const ENVELOPE =
  /^\{((?:\s*"[^"\\]*"\s*:\s*(?:"(?:[^"\\]|\\.)*"|[-+.\w]+|\{[^{}]*\})\s*,)*)\s*"(?:(results|films|movies)|items|data|records|catalog)"\s*:\s*\[(?=\s*[{\]])/i;
const ENVELOPE_MAX_LENGTH = 4_096;
/** The start of the output of `triptych users export`. */
const OWNERS_EXPORT = /\{\s*"(?:user|group)Id"\s*:\s*"[^"]*"\s*,\s*"exportedAt"/y;

/** Returns the length of the envelope's start, or 0 if the object is a record. */
function envelopeAt(text: string, start: number): number {
  const [all = '', before = '', filmsKey] = ENVELOPE.exec(text.slice(start, start + ENVELOPE_MAX_LENGTH)) ?? [];
  // A film can have a field with a general name such as "data".
  return filmsKey === undefined && /"(?:id|title|name)"\s*:/i.test(before) ? 0 : all.length;
}

/** Returns the offset after the envelope whose array ends before `start`, or null if more text is needed. */
function envelopeEnd(text: string, start: number, isLast: boolean): number | null {
  const opening = '{"":0';
  const tail = opening + text.slice(start);
  if (isLast && !tail.includes('}')) throw new SourceError('the file is truncated: its JSON object is not closed');
  const extent = extentOf(tail, 0, isLast);
  if (extent === null) return null;
  const rest = Object.entries(parsed(tail.slice(0, extent.end), extent.keyCount));
  const other = rest.find(([, value]) => Array.isArray(value) && typeof value[0] === 'object');
  if (other !== undefined)
    throw new SourceError(`${quoted(other[0])} is a second array of records: put each array in its own file`);
  return start + extent.end - opening.length;
}

/** The escapes of JSON after PostgreSQL's `COPY` has doubled their backslashes. The result is still JSON, but has other texts. */
const DOUBLED_ESCAPES = /\\\\(?:\\\\|[bfnrt/]|u[\da-fA-F]{4})/g;
const IF_COPIED = "if PostgreSQL's COPY has doubled the backslashes, add --dialect postgres-text";

const uncopied = (text: string): string => text.replaceAll(/\\([\\nrt]|$)/g, (_, name: string) => CONTROLS[name] ?? name);

function beginsWithRecord(text: string): boolean {
  try {
    const { end } = extentOf(text, 0, true)!;
    JSON.parse(text.slice(0, end));
    return /^ *(?:[,\]\r\n]|$)/.test(text.slice(end));
  } catch {
    return false;
  }
}

/**
 * @param opensEnvelopes whether to unwrap an object such as `{"results": [...]}` and yield the records in its array
 * @throws SourceError with the line number, after yielding the preceding records
 */
export async function* jsonRecords(
  file: Pick<TextFile, 'name' | 'stream'>,
  { header, dialect, escapes }: CsvOptions = {},
  opensEnvelopes = false,
): AsyncGenerator<JsonRecord> {
  const isCopied = dialect === 'postgres-text';
  const misplaced = header ? 'header' : escapes === 'backslash' ? 'escapes' : !isCopied && dialect && `dialect ${dialect}`;
  if (misplaced) throw new SourceError(`--${misplaced} applies only to CSV, but ${file.name} is JSON`);
  let [mayBeCopied, escapedLine, backslash] = [!isCopied && escapes === undefined, 0, ''];
  const askForDialect = (at: number): SourceError =>
    new SourceError(`${file.name}, line ${at}: ${IF_COPIED}; otherwise add --escapes none`);
  const gap = /[ \t\r\n,]*/y;
  let [line, rest, isInArray, isInEnvelope] = [1, '', false, false];
  let scannedLength = 0;
  for await (const { chunk, isLast } of chunksOf(file)) {
    const written = backslash + chunk;
    backslash = isCopied && written.replaceAll('\\\\', ' ').endsWith('\\') ? '\\' : '';
    const text = rest + (isCopied ? uncopied(written) : chunk);
    rest = text;
    // Scanning a large export again after every chunk would take quadratic time.
    if (!isLast && scannedLength > RECORD_MAX_BYTES && text.length < 1.5 * scannedLength) continue;
    /** The offset after the last record or bracket. `line` is the line number at this offset. */
    let done = 0;
    for (;;) {
      gap.lastIndex = done;
      const before = gap.exec(text)![0];
      const [start, startLine] = [done + before.length, line + lineEndsIn(before)];
      if (before.length > RECORD_MAX_BYTES) throw new SourceError(`${file.name}, line ${startLine}: ${tooLarge().message}`);
      if (start === text.length) break;
      if (isInEnvelope && isInArray && text[start] === ']') {
        const end = within(file, startLine, () => envelopeEnd(text, start + 1, isLast));
        if (end === null) break;
        [isInArray, isInEnvelope, done, line] = [false, false, end, startLine + lineEndsIn(text.slice(start, end))];
        continue;
      }
      const opening = opensEnvelopes && !isInArray ? envelopeAt(text, start) : 0;
      if (opening > 0) {
        [isInArray, isInEnvelope, done] = [true, true, start + opening];
        line = startLine + lineEndsIn(text.slice(start, done));
        continue;
      }
      if (text[start] === (isInArray ? ']' : '[')) {
        [isInArray, done, line] = [!isInArray, start + 1, startLine];
        continue;
      }
      const extent = within(file, startLine, () => extentOf(text, start, isLast));
      if (extent === null) break;
      const record = text.slice(start, extent.end);
      // A doubled backslash no longer escapes a quote, so the object may only seem to end here. This check passes once per file.
      if (mayBeCopied && /(?<!\\)\\\\"/.test(record.replaceAll(DOUBLED_ESCAPES, ''))) {
        if (!isLast && text.length < start + RECORD_MAX_BYTES) break;
        if (beginsWithRecord(uncopied(text.slice(start)))) throw askForDialect(startLine);
      }
      const object = within(file, startLine, () => parsed(record, extent.keyCount));
      yield { object, line: startLine };
      // COPY writes each value on one line.
      mayBeCopied &&= !(isInArray && startLine > line) && !/[\\\n]/.test(record.replaceAll(DOUBLED_ESCAPES, ''));
      if (record.includes('\\') && !isExportedLine(object) && !isOwnersExport(object)) escapedLine ||= startLine;
      [done, line] = [extent.end, startLine + lineEndsIn(record)];
    }
    rest = text.slice(done);
    scannedLength = rest.length;
  }
  if (isInArray) throw new SourceError(`${file.name} is truncated: its JSON array is not closed`);
  if (mayBeCopied && escapedLine > 0) throw askForDialect(escapedLine);
}

/** @throws SourceError unless the text is a single object within the record limits */
export const objectIn = (text: string): JsonObject => parsed(text, extentOf(text, 0, true)!.keyCount);

/**
 * Finds the end of an object, or returns null if more text is needed. It checks only enough syntax to detect an unterminated
 * object.
 */
function extentOf(text: string, start: number, isLast: boolean): { readonly end: number; readonly keyCount: number } | null {
  const malformed = (): SourceError => notAnObject(text.slice(start, start + RECORD_MAX_BYTES).split(/[\r\n]/)[0]!);
  if (text[start] !== '{') throw malformed();
  OWNERS_EXPORT.lastIndex = start;
  const isExport = OWNERS_EXPORT.test(text);
  const maxBytes = isExport ? EXPORT_MAX_BYTES : RECORD_MAX_BYTES;
  const open: string[] = [];
  let [keyCount, previous, isInString] = [0, '', false];
  for (let at = start; at < text.length; at++) {
    if (at - start >= maxBytes)
      throw isExport ? new SourceError('the export is larger than 256 MiB: export one list with --list') : tooLarge();
    const character = text[at]!;
    if (isInString) {
      if (character === '\\') at++;
      else if (character === '"') isInString = false;
      else if (character === '\n' || character === '\r') throw malformed();
      continue;
    }
    if (character === '"') isInString = true;
    else if (character === '{' || character === '[') {
      if (open.at(-1) === '{' && previous !== ':') throw malformed();
      if (open.push(character) > RECORD_MAX_DEPTH) throw tooDeep();
    } else if (character === '}' || character === ']') {
      open.pop();
      if (open.length === 0) return { end: at + 1, keyCount };
    } else if (character === ':' && open.length === 1 && ++keyCount > RECORD_MAX_VALUES) throw tooManyValues();
    if (character > ' ') previous = character;
  }
  if (isLast) throw malformed();
  return null;
}

/**
 * Detects numbers that may lose digits. Parsing with a reviver is slow, so the reviver is used only for objects that contain such
 * a number.
 */
const INEXACT_NUMBER = /(?:"\s*:|[,[])\s*(?:-0|-?\d+[.eE]|-?\d{16})/;
export const keepDigits = (_: string, value: unknown, context?: { readonly source: string }): unknown =>
  typeof value === 'number' && String(value) !== context!.source ? new JsonNumber(context!.source) : value;

function parsed(text: string, keyCount: number): JsonObject {
  let object: JsonObject;
  try {
    object = JSON.parse(text, INEXACT_NUMBER.test(text) ? keepDigits : undefined) as JsonObject;
  } catch {
    throw notAnObject(text);
  }
  if (Object.keys(object).length !== keyCount) throw new SourceError(`${quoted(text)} has a duplicate key`);
  return object;
}

const EXPECTED = 'expected one per line or an array of them, such as {"user":"ann","film":"alien-1979"}';
const notAnObject = (text: string): SourceError =>
  new SourceError(`${quoted(text)} is not a JSON object: ${EXPECTED}${text.includes('\\') ? `; ${IF_COPIED}` : ''}`);
