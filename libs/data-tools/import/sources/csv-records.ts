/**
 * Splits a CSV file into records. Supports the dialects of spreadsheets (RFC 4180) and of cqlsh.
 *
 * The csv-parse package is not used, for three reasons. Its size limit ignores separators and padding. It reads backslash escapes
 * only inside quotes. Finally, its mode that tolerates `"Big" TV` also lets a stray quote swallow the following rows.
 */
import { type Escapes, within } from './field-rows.js';
import { RECORD_MAX_BYTES, RECORD_MAX_VALUES, tooLarge, tooManyValues } from './record-limits.js';
import { quoted, SourceError } from './source-error.js';
import { chunksOf, lineEndsIn, type TextFile } from './text-file.js';

export interface CsvRecord {
  /** The raw bytes as Latin-1, regardless of the file's encoding. Decode them with `textOf`. */
  readonly cells: readonly string[];
  /** The line on which the record begins, starting at 1. */
  readonly line: number;
  /** False only for the final record of a file that does not end with a line break. */
  readonly hasLineEnd: boolean;
}

export interface CsvDialect {
  /** One ASCII character. */
  readonly separator: string;
  /** If this is a function, it is called once, at the first backslash. */
  readonly escapes: Escapes | (() => Promise<Escapes>);
  /** Whether quotes are ordinary text, so that no value can contain a separator or a line break. Default: false. */
  readonly isUnquoted?: boolean;
  /** The cell to return for `""`. Default: an empty one. */
  readonly quotedEmpty?: string;
}

/**
 * Yields the records that are not blank.
 * @param lastLine records that begin after this line are not read
 * @throws SourceError with the line number, after yielding the preceding records
 */
export async function* csvRecords(
  file: Pick<TextFile, 'name' | 'stream'>,
  dialect: CsvDialect,
  lastLine = Infinity,
): AsyncGenerator<CsvRecord> {
  for await (const records of csvChunks(file, dialect, lastLine)) yield* records;
}

/**
 * Like `csvRecords`, but yields the records of a whole chunk, which avoids one promise per record. The records are parsed
 * lazily, so consume all of them before requesting the next chunk.
 */
export async function* csvChunks(
  file: Pick<TextFile, 'name' | 'stream'>,
  { separator, escapes, isUnquoted = false, quotedEmpty = '' }: CsvDialect,
  lastLine = Infinity,
): AsyncGenerator<Iterable<CsvRecord>> {
  let [line, rest] = [1, ''];
  function* recordsOf(scanner: RecordScanner): Generator<CsvRecord> {
    for (;;) {
      line += scanner.skipEmptyLines();
      const cells = line > lastLine ? null : within(file, line, () => scanner.next());
      if (cells === null) return;
      if (cells.some((cell) => /[^ \t]/.test(cell))) yield { cells, line, hasLineEnd: scanner.hasLineEnd };
      line += 1 + scanner.innerLineEnds;
    }
  }
  for await (const { chunk, isLast } of chunksOf(file)) {
    if (typeof escapes === 'function' && chunk.includes('\\')) escapes = await escapes();
    const scanner = new RecordScanner(rest + chunk, isLast, separator, escapes === 'backslash', isUnquoted, quotedEmpty);
    yield recordsOf(scanner);
    if (line > lastLine) return;
    rest = scanner.rest;
  }
}

const [LF, CR, QUOTE, BACKSLASH] = [10, 13, 34, 92];
/** `\N` is MySQL's null. It is kept here, and recognized later as a placeholder. */
const ESCAPED: Readonly<Record<string, string>> = { '"': '"', '\\': '\\', n: '\n', r: '\r', t: '\t', N: '\\N' };

class RecordScanner {
  /** The number of line breaks inside the quoted values of the last record. */
  innerLineEnds = 0;
  /** Whether the most recently scanned record ended with a line break. */
  hasLineEnd = true;
  #start = 0;
  #at = 0;
  readonly #separatorCode: number;
  readonly #padding: RegExp;
  readonly #unquotedText: RegExp;

  constructor(
    private readonly text: string,
    private readonly isLast: boolean,
    private readonly separator: string,
    private readonly hasEscapes: boolean,
    private readonly isUnquoted: boolean,
    private readonly quotedEmpty: string,
  ) {
    this.#separatorCode = separator.charCodeAt(0);
    this.#padding = new RegExp(`[${' \t'.replace(separator, '')}]*`, 'y');
    this.#unquotedText = new RegExp(`[^\\x${this.#separatorCode.toString(16).padStart(2, '0')}\r\n]*`, 'y');
  }

  /** The unparsed text, which is the start of an incomplete record. */
  get rest(): string {
    return this.text.slice(this.#start);
  }

  /** Returns the number of lines skipped. */
  skipEmptyLines(): number {
    const from = this.#start;
    while (this.text.charCodeAt(this.#start) === LF) this.#start++;
    return this.#start - from;
  }

  /** Returns the next record, or null if the text ends before the record does. */
  next(): string[] | null {
    const { text } = this;
    if (this.#start === text.length) return null;
    const cells: string[] = [];
    this.innerLineEnds = 0;
    for (this.#at = this.#start; ; this.#at++) {
      const cell = this.#cell();
      if (cell === null) return null;
      if (cells.push(cell) > RECORD_MAX_VALUES) throw tooManyValues();
      if (text.charCodeAt(this.#at) !== this.#separatorCode) break;
    }
    if (this.#at - this.#start > RECORD_MAX_BYTES) throw tooLarge();
    // The next chunk may begin with the LF of a CRLF.
    if (!this.isLast && this.#at >= text.length - (text.endsWith('\r') ? 1 : 0)) return null;
    this.hasLineEnd = this.#at < text.length;
    this.#start = Math.min(this.#at + (text.startsWith('\r\n', this.#at) ? 2 : 1), text.length);
    return cells;
  }

  /**
   * Reads a value, and stops at the following separator, line break or end of text. Returns null if the value is quoted and its
   * closing quote may be in the next chunk.
   */
  #cell(): string | null {
    const from = this.#at;
    const open = this.#skip(this.#padding, from);
    if (this.isUnquoted || this.text.charCodeAt(open) !== QUOTE) return this.#unquoted(from);
    const close = this.#closingQuote(open + 1);
    if (close === -1) {
      if (this.text.length - this.#start > RECORD_MAX_BYTES) {
        throw tooLarge(': a quoted value is too long, or its closing quote (") is missing');
      }
      if (this.isLast) throw new SourceError('a quote (") is opened here and never closed');
      return null;
    }
    const content = this.text.slice(open + 1, close);
    const lineEnds = lineEndsIn(content);
    this.#at = this.#skip(this.#padding, close + 1);
    if (this.#endsCell(this.#at)) {
      this.innerLineEnds += lineEnds;
      if (content === '') return this.quotedEmpty;
      return this.hasEscapes ? unescaped(content) : content.replaceAll('""', '"');
    }
    // In `"Big" TV`, the quotes are part of the value. This is unambiguous only if they enclose no separator or line break.
    if (!this.hasEscapes && lineEnds === 0 && !content.includes(this.separator)) return this.#unquoted(from);
    throw new SourceError(
      `a quote (") is opened here, and text follows the quote that closes it: ${quoted(this.text.slice(open, this.#at + 1))}`,
    );
  }

  #unquoted(from: number): string {
    const at = this.#skip(this.#unquotedText, from);
    this.#at = at;
    const cell = this.text.slice(from, at);
    // The end of a chunk may split an escape. In that case the record is scanned again with the next chunk.
    return this.hasEscapes && (this.isLast || at < this.text.length) ? unescaped(cell) : cell;
  }

  #closingQuote(from: number): number {
    const { text, hasEscapes } = this;
    for (let at = from; at < text.length; at++) {
      const code = text.charCodeAt(at);
      if (hasEscapes ? code === BACKSLASH : code === QUOTE && text.charCodeAt(at + 1) === QUOTE) at++;
      else if (code === QUOTE) return at;
    }
    return -1;
  }

  #skip(pattern: RegExp, from: number): number {
    pattern.lastIndex = from;
    return pattern.test(this.text) ? pattern.lastIndex : from;
  }

  #endsCell(at: number): boolean {
    const code = this.text.charCodeAt(at);
    return code === this.#separatorCode || code === LF || code === CR || at >= this.text.length;
  }
}

function unescaped(cell: string): string {
  return cell.replaceAll(/\\(x[0-9a-f]{2}|[^]?)/g, (escape, name: string) => {
    if (name.length === 3) return Buffer.from(String.fromCharCode(Number.parseInt(name.slice(1), 16))).toString('latin1');
    const character = ESCAPED[name];
    if (character !== undefined) return character;
    throw new SourceError(
      `${quoted(escape)} is not a valid escape: if backslashes are ordinary text in this file, add --escapes none`,
    );
  });
}
