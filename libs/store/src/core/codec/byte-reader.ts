/**
 * Decodes the output of ByteWriter from possibly damaged bytes. It accepts only the canonical encoding (no overlong varints,
 * malformed UTF-8 or trailing bytes), so re-encoding an accepted value yields the same bytes. On any other input, its methods
 * throw TriptychError STORE_RECORD_CORRUPT with the offset.
 */
import { isUtf8 } from 'node:buffer';
import { TriptychError } from '@app/contracts';
import { bufferViewOf, latin1Of } from './byte-views.js';

/** Up to this size, a loop is faster than creating a view. */
const COPIED_BY_LOOP_MAX = 64;
/** Must be a power of two. */
const NAMES_KEPT = 64;
/** Cache of recently read names, hashed by length and by first and last character. */
const names: (string | undefined)[] = new Array<string | undefined>(NAMES_KEPT).fill(undefined);

/** Cache of recently read 8-byte ids, indexed by first byte. A row has few actors, and they recur in every operation. */
const ids = Array.from({ length: 256 }, () => ({ high: 0, low: 0, hex: '0000000000000000' }));

export class ByteReader {
  readonly #buffer: Uint8Array;
  readonly #end: number;
  #offset: number;

  /** Reads bytes[start, end). */
  constructor(bytes: Uint8Array, start = 0, end = bytes.length) {
    this.#buffer = bytes;
    this.#offset = start;
    this.#end = end;
  }

  /** Decodes a value that must span all of `bytes`. */
  static decode<Value>(bytes: Uint8Array, read: (reader: ByteReader) => Value): Value {
    const reader = new ByteReader(bytes);
    const value = read(reader);
    reader.end();
    return value;
  }

  get offset(): number {
    return this.#offset;
  }

  get remaining(): number {
    return this.#end - this.#offset;
  }

  u8(): number {
    if (this.#offset >= this.#end) throw this.#tooShort(1);
    return this.#buffer[this.#offset++]!;
  }

  u32(): number {
    return this.#int32At(this.#take(4)) >>> 0;
  }

  u64(): bigint {
    return (BigInt(this.u32()) << 32n) | BigInt(this.u32());
  }

  varint(): number {
    const buffer = this.#buffer;
    if (this.#offset < this.#end && buffer[this.#offset]! < 0x80) return buffer[this.#offset++]!;
    let low = 0;
    let high = 0;
    // Bitwise operators are limited to 32 bits, so the value is read in two halves of four 7-bit groups each.
    for (let shift = 0; shift < 56; shift += 7) {
      if (this.#offset >= this.#end) throw this.#tooShort(1);
      const byte = buffer[this.#offset++]!;
      if (shift < 28) low |= (byte & 0x7f) << shift;
      else high |= (byte & 0x7f) << (shift - 28);
      if (byte >= 0x80) continue;
      if (byte === 0 && shift > 0) throw this.corrupt('a varint is overlong');
      const value = high * 2 ** 28 + low;
      if (value > Number.MAX_SAFE_INTEGER) throw this.corrupt('a varint exceeds 2^53 - 1');
      return value;
    }
    throw this.corrupt('a varint is unterminated');
  }

  /** Returns the next bytes as a view of the input. */
  fixed(byteCount: number): Uint8Array {
    return bufferViewOf(this.#buffer, this.#take(byteCount), byteCount);
  }

  /** Returns a copy of the next bytes, so that the input can be garbage collected. */
  copied(byteCount: number): Uint8Array {
    if (byteCount > COPIED_BY_LOOP_MAX) return new Uint8Array(this.fixed(byteCount));
    const start = this.#take(byteCount);
    const copy = new Uint8Array(byteCount);
    for (let i = 0; i < byteCount; i++) copy[i] = this.#buffer[start + i]!;
    return copy;
  }

  /** Returns a copy of the bytes that were read since the offset `start`. */
  copiedSince(start: number): Uint8Array {
    return new Uint8Array(this.#buffer.subarray(start, this.#offset));
  }

  skip(byteCount: number): void {
    if (byteCount < 0) throw this.corrupt('a length is too short for its content');
    this.#take(byteCount);
  }

  /** Skips to the end, over fields that are all length-prefixed, and returns their number. */
  skipFields(): number {
    let count = 0;
    for (; this.#offset < this.#end; count++) {
      const length = this.#buffer[this.#offset]!;
      if (length < 0x80 && this.#offset + length < this.#end) this.#offset += 1 + length;
      else this.skip(this.varint());
    }
    return count;
  }

  /** Skips a string and returns whether it equals `text`, which must be ASCII. */
  skipString(text: string): boolean {
    const byteCount = this.varint();
    const start = this.#take(byteCount);
    return byteCount === text.length && this.#isText(text, start);
  }

  hex(byteCount: number): string {
    if (byteCount !== 8) return bufferViewOf(this.#buffer, this.#take(byteCount), byteCount).toString('hex');
    const start = this.#take(byteCount);
    const id = ids[this.#buffer[start]!]!;
    const high = this.#int32At(start);
    const low = this.#int32At(start + 4);
    if (id.high !== high || id.low !== low)
      Object.assign(id, { high, low, hex: bufferViewOf(this.#buffer, start, byteCount).toString('hex') });
    return id.hex;
  }

  /** Reads a format version byte, and checks that it is between `oldest` and `newest`. `what` names the format in the error. */
  format(what: string, newest: number, oldest = newest): number {
    const format = this.u8();
    if (format < oldest || format > newest) throw this.corrupt(`unknown ${what} format ${format}`);
    return format;
  }

  /** Reads a one-byte index into `choices`. */
  oneOf<Choice>(choices: readonly Choice[]): Choice {
    const index = this.u8();
    if (index >= choices.length) throw this.corrupt(`enum value ${index} is outside the range 0 to ${choices.length - 1}`);
    return choices[index]!;
  }

  /** Reads a count followed by that many elements. */
  list<Element>(read: () => Element): Element[] {
    const count = this.varint();
    // The first `push` allocates room for 17 elements.
    if (count === 1) return [read()];
    const elements: Element[] = [];
    for (let left = count; left > 0; left--) elements.push(read());
    return elements;
  }

  /** Reads length-prefixed bytes, as a view of the input. */
  bytes(): Uint8Array {
    return this.fixed(this.varint());
  }

  string(): string {
    const byteCount = this.varint();
    const start = this.#take(byteCount);
    if (byteCount < 0x80 && this.#isAscii(start, byteCount)) return latin1Of(this.#buffer, start, start + byteCount);
    const text = bufferViewOf(this.#buffer, start, byteCount);
    if (!isUtf8(text)) throw this.corrupt('text is not UTF-8');
    return text.toString();
  }

  /** Like `string`, for the few names that recur in every message (tables, levels, nodes): returns a cached string. */
  name(): string {
    const left = this.#end - this.#offset;
    const byteCount = left === 0 ? 0 : this.#buffer[this.#offset]!;
    if (byteCount >= 0x80 || byteCount >= left) return this.string();
    if (byteCount === 0) {
      this.#offset++;
      return '';
    }
    const start = this.#offset + 1;
    const slot = (byteCount * 31 + this.#buffer[start]! * 7 + this.#buffer[start + byteCount - 1]!) & (NAMES_KEPT - 1);
    const known = names[slot];
    if (known !== undefined && known.length === byteCount && this.#isText(known, start)) {
      this.#offset = start + byteCount;
      return known;
    }
    const name = this.string();
    if (name.length === byteCount) names[slot] = name;
    return name;
  }

  ordered(): string {
    const end = this.#buffer.indexOf(0, this.#offset);
    if (end < 0 || end >= this.#end) throw this.corrupt('a key is unterminated');
    const start = this.#take(end + 1 - this.#offset);
    for (let i = start; i < end; i++) if (this.#buffer[i]! > 0x7f) throw this.corrupt('a key is not ASCII');
    return latin1Of(this.#buffer, start, end);
  }

  end(): void {
    if (this.#offset < this.#end) throw this.corrupt(`${this.remaining} unexpected trailing bytes`);
  }

  #int32At(at: number): number {
    const buffer = this.#buffer;
    return (buffer[at]! << 24) | (buffer[at + 1]! << 16) | (buffer[at + 2]! << 8) | buffer[at + 3]!;
  }

  #isText(text: string, start: number): boolean {
    const buffer = this.#buffer;
    for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) !== buffer[start + i]) return false;
    return true;
  }

  /** Most strings are short ids, for which this loop is faster than a native call. */
  #isAscii(start: number, byteCount: number): boolean {
    const buffer = this.#buffer;
    for (let at = start; at < start + byteCount; at++) if (buffer[at]! > 0x7f) return false;
    return true;
  }

  #take(byteCount: number): number {
    const start = this.#offset;
    if (byteCount > this.#end - start) throw this.#tooShort(byteCount);
    this.#offset = start + byteCount;
    return start;
  }

  #tooShort(byteCount: number): TriptychError {
    return this.corrupt(`${byteCount} bytes expected, ${this.remaining} left`);
  }

  corrupt(what: string): TriptychError {
    return new TriptychError('STORE_RECORD_CORRUPT', `${what}, at byte ${this.#offset}`, { offset: this.#offset });
  }
}
