/** Parses hand-edited JSON. Errors name the position of the mistake. */
import { TriptychError } from './errors.js';

/** Removes a byte order mark, and rejects invalid UTF-8. */
const utf8 = new TextDecoder('utf-8', { fatal: true });

/**
 * @param json text, or bytes in UTF-8
 * @param what how error messages refer to the text, such as `the body`
 * @throws TriptychError REQUEST_INVALID
 */
export function parseJson(json: Uint8Array | string, what: string): unknown {
  let text: string;
  try {
    text = typeof json === 'string' ? json : utf8.decode(json);
  } catch {
    throw invalid(`${what} is not valid UTF-8`);
  }
  try {
    return JSON.parse(text);
  } catch (error) {
    throw invalid(`${what} is not valid JSON: ${withPlace(text, (error as Error).message)}`);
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
