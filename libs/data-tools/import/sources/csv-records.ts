/**
 * Splits a text file into records, by the rules of one dialect.
 *
 * The csv-parse package is not used, for three reasons. Its size limit ignores separators and padding. It reads backslash escapes
 * only inside quotes. Finally, its mode that tolerates `"Big" TV` also lets a stray quote swallow the following rows.
 */
import { type Dialect, type DialectName, DIALECTS } from './dialects.js';
import { within } from './field-rows.js';
import { RECORD_MAX_BYTES, RECORD_MAX_VALUES, tooLarge, tooManyValues } from './record-limits.js';
import { quoted, SourceError } from './source-error.js';
import { chunksOf, lineEndsIn, type TextFile } from './text-file.js';

/** Null is the dialect's NULL. Undefined is a blank cell, in a dialect that writes an empty text like NULL. */
export type Cell = string | null | undefined;

export interface CsvRecord {
  readonly cells: readonly Cell[];
  /** The record as it is in the file, with its line break if it has one. */
  readonly written: string;
  /** The line on which the record begins, starting at 1. */
  readonly line: number;
}

export const CONTROLS: Readonly<Record<string, string>> = { 0: '\0', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' };

/** Reads a file once. */
export class CsvScanner {
  /** The spellings of NULL so far. */
  readonly nulls = new Set<string>();
  /** The last line with a quote that is readable, although the dialect would have escaped or omitted it; 0 if there is none. */
  strayQuoteLine = 0;
  readonly #dialect: Dialect;
  readonly #quotedText: RegExp;
  readonly #bareText: RegExp;
  #text = '';
  #at = 0;
  #line = 1;
  #isLast = false;
  /** Whether the first line ends with CRLF. In a dialect with bare returns, a final CR is otherwise part of the value. */
  #hasCrlf: boolean | undefined;

  /** @param separator a comma, a semicolon, a tab or a pipe */
  constructor(
    private readonly file: Pick<TextFile, 'name' | 'stream'>,
    private readonly separator: string,
    readonly name: DialectName,
  ) {
    const { escapes, hasBareReturns }: Dialect = (this.#dialect = DIALECTS[name]);
    const upTo = (ends: string): string => (escapes ? String.raw`[^\\${ends}]*(?:\\[^]?[^\\${ends}]*)*` : `[^${ends}]*`);
    const padding = `[${' \t'.replace(separator, '')}]*`;
    this.#quotedText = new RegExp(`${padding}"(${escapes ? upTo('"') : '[^"]*(?:""[^"]*)*'})("${padding})?`, 'y');
    this.#bareText = new RegExp(upTo(separator + (hasBareReturns ? '\n' : '\r\n')), 'y');
  }

  /**
   * Yields the records that are not blank, in batches, which avoids one promise per record. Consume each batch completely before
   * requesting the next.
   * @param lastLine records that begin after this line are not read
   * @throws SourceError with the line number, after yielding the preceding records
   */
  async *batches(lastLine = Infinity): AsyncGenerator<Iterable<CsvRecord>> {
    for await (const { chunk, isLast } of chunksOf(this.file)) {
      [this.#text, this.#at, this.#isLast] = [this.#text.slice(this.#at) + chunk, 0, isLast];
      yield this.#records(lastLine);
      if (this.#line > lastLine) return;
    }
  }

  *#records(lastLine: number): Generator<CsvRecord> {
    for (;;) {
      for (; this.#text[this.#at] === '\n'; this.#at++) this.#line++;
      if (this.#at >= this.#text.length || this.#line > lastLine) return;
      const record = within(this.file, this.#line, () => this.#record());
      if (record === null) return;
      if (record.cells.some((cell) => /[^ \t]/.test(cell ?? ''))) yield record;
      this.#line += lineEndsIn(record.written);
    }
  }

  /** Returns null if the record may continue in the next chunk. */
  #record(): CsvRecord | null {
    const [text, start] = [this.#text, this.#at];
    const cells: Cell[] = [];
    do {
      const from = this.#at;
      const content = this.#dialect.hasQuotes ? this.#quoted() : null;
      const bare = content === null ? this.#match(this.#bareText, from)![0] : '';
      if (this.#at - start > RECORD_MAX_BYTES)
        throw tooLarge(content === null ? '' : ': a quoted value is too long, or its closing quote (") is missing');
      // The last character may be the CR of a CRLF.
      if (!this.#isLast && this.#at >= text.length - 1) {
        this.#at = start;
        return null;
      }
      if (cells.push(content === null ? this.#bare(bare) : this.#unescaped(content, true)) > RECORD_MAX_VALUES)
        throw tooManyValues();
    } while (text[this.#at++] === this.separator);
    if (text.startsWith('\r\n', this.#at - 1)) this.#at++;
    return { cells, written: text.slice(start, this.#at), line: this.#line };
  }

  /** Returns the text between a value's quotes, or null if it is not enclosed in quotes. */
  #quoted(): string | null {
    const found = this.#match(this.#quotedText, this.#at);
    if (found === null) return null;
    const [all, content = '', close] = found;
    if (close === undefined && this.#isLast) throw new SourceError('a quote (") is opened here and never closed');
    const next = this.#text[this.#at] ?? '\n';
    if (next === this.separator || next === '\n' || next === '\r') return content;
    // In `"Big" TV`, the quotes are part of the value. This is unambiguous only if they enclose no separator or line break.
    if (!this.#dialect.escapes && lineEndsIn(content) === 0 && !content.includes(this.separator)) return null;
    throw new SourceError(`a quote (") is opened here, and text follows the quote that closes it: ${quoted(all + next)}`);
  }

  #bare(text: string): Cell {
    const { hasBareReturns, hasQuotes, escapes, nulls } = this.#dialect;
    if (hasBareReturns && this.#text[this.#at] === '\n' && (this.#hasCrlf ??= text.endsWith('\r')))
      text = text.replace(/\r$/, '');
    if (hasQuotes && (escapes ? text.replaceAll(/\\[^]/g, '') : text).includes('"')) this.strayQuoteLine = this.#line;
    if (!nulls.includes(text)) return this.#unescaped(text, false);
    this.nulls.add(text);
    return text === '' && this.name !== 'postgres-csv' ? undefined : null;
  }

  #unescaped(text: string, isQuoted: boolean): string {
    const { escapes, escapesTwice } = this.#dialect;
    if (escapes === undefined) return isQuoted ? text.replaceAll('""', '"') : text;
    if (!escapesTwice) return this.#withoutEscapes(text, this.separator + escapes);
    if (isQuoted && !text.includes(this.separator)) this.strayQuoteLine = this.#line;
    return this.#withoutEscapes(this.#withoutEscapes(text, '"'), escapes.replace('"', ''));
  }

  #withoutEscapes(text: string, escapes: string): string {
    return text.replaceAll(/\\(x[0-9a-f]{2}|[^x]?)/g, (escape, name: string) => {
      if (name === '' || !`\\${escapes}`.includes(name[0]!))
        throw new SourceError(`${quoted(escape)} is not a valid escape in ${this.name}: choose another --dialect`);
      if (name.length === 1) return CONTROLS[name] ?? name;
      return String.fromCharCode(Number.parseInt(name.slice(1), 16));
    });
  }

  #match(pattern: RegExp, from: number): RegExpExecArray | null {
    pattern.lastIndex = from;
    const found = pattern.exec(this.#text);
    if (found !== null) this.#at = pattern.lastIndex;
    return found;
  }
}
