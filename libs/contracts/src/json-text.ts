/** Parses hand-edited JSON: UTF-8, with or without a byte order mark. Errors name the likely encoding or the position. */
import { TriptychError } from './errors.js';

const MARK = '\ufeff';
const utf8 = new TextDecoder('utf-8', { ignoreBOM: true });

/**
 * @param what how error messages refer to the text, such as `the body`
 * @throws TriptychError REQUEST_INVALID
 */
export function parseJson(bytes: Uint8Array, what: string): unknown {
  if (isUtf16(bytes)) throw invalid(`${what} must be UTF-8, but is UTF-16`);
  const decoded = utf8.decode(bytes);
  const badLine = lineOfBadByte(bytes, decoded);
  if (badLine !== null) throw invalid(`${what} must be UTF-8, but line ${badLine} is not; it may be Latin-1 or Windows-1252`);
  const text = decoded.startsWith(MARK) ? decoded.slice(MARK.length) : decoded;
  try {
    return JSON.parse(text);
  } catch (error) {
    throw invalid(`${what} is not valid JSON: ${withPlace(text, (error as Error).message)}`);
  }
}

/** Detects UTF-16 by its byte order mark, or by a NUL byte next to the first character. */
function isUtf16([first, second]: Uint8Array): boolean {
  const isMarked = (first === 0xff && second === 0xfe) || (first === 0xfe && second === 0xff);
  return isMarked || (second !== undefined && (first === 0) !== (second === 0));
}

function lineOfBadByte(bytes: Uint8Array, decoded: string): number | null {
  const at = decoded.indexOf('\ufffd');
  if (at < 0) return null;
  try {
    new TextDecoder('utf-8', { fatal: true }).decode(bytes);
    return null; // The input contains a literal U+FFFD.
  } catch {
    return decoded.slice(0, at).split('\n').length;
  }
}

/** Adds the line and column where V8 omits them, as it does for a comment or a trailing comma in an array. */
function withPlace(text: string, message: string): string {
  const [, cause] = /^(Unexpected token '.*?'), /su.exec(message) ?? [];
  if (cause === undefined) return message;
  const { line, column } = jsonErrorPosition(text);
  return `${cause} (line ${line} column ${column})`;
}

/** Returns the 1-based position of the first syntax error in text that is not valid JSON. */
export function jsonErrorPosition(text: string): { readonly line: number; readonly column: number } {
  // Binary search for the longest prefix that could still become valid JSON. The error is at the next character.
  let [valid, tooLong] = [0, text.length + 1];
  while (tooLong - valid > 1) {
    const middle = Math.floor((valid + tooLong) / 2);
    if (isJsonPrefix(text.slice(0, middle))) valid = middle;
    else tooLong = middle;
  }
  const lines = text.slice(0, valid).split('\n');
  return { line: lines.length, column: lines.at(-1)!.length + 1 };
}

function isJsonPrefix(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch (error) {
    return new RegExp(`^Unexpected end|JSON at position ${text.length}\\b`).test((error as Error).message);
  }
}

const invalid = (message: string): TriptychError => new TriptychError('REQUEST_INVALID', message);
