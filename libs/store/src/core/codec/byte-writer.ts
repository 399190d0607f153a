/** Writes the binary formats of disk and wire. Equal values have equal bytes and equal hashes, which msgpack does not guarantee. */
import { assert, InvariantViolation, TriptychError } from '@app/contracts';

/** Hex digit values by character code. Any other character makes the byte too large. */
const NO_DIGIT = 256;
const HEX_VALUES = new Uint16Array(128).fill(NO_DIGIT);
for (let digit = 0; digit < 16; digit++) HEX_VALUES[digit.toString(16).charCodeAt(0)] = digit;

/**
 * Small writers take their memory from a common block, as Node's small buffers do, but without the calls that those cost. What they wrote
 * keeps the whole block in memory: copy what lives long.
 */
const BLOCK_BYTES = 64 * 1024;
let block = Buffer.allocUnsafeSlow(BLOCK_BYTES);
/** Kept beside it, because the getter `buffer` is a native call. */
let blockMemory = block.buffer;
let blockUsed = 0;

export class ByteWriter {
  #buffer = block;
  #memory = blockMemory;
  #start = 0;
  #end = 0;
  /** Where the next byte goes. */
  #at = 0;

  constructor(capacityBytes = 128) {
    this.#take(capacityBytes);
  }

  get length(): number {
    return this.#at - this.#start;
  }

  u8(value: number): void {
    if ((value & 0xff) !== value) throw new InvariantViolation('u8 out of range');
    if (this.#at === this.#end) this.#grow(1);
    this.#buffer[this.#at++] = value;
  }

  /** Four bytes, big-endian, so that bytes sort like numbers. */
  u32(value: number): void {
    if (value >>> 0 !== value) throw new InvariantViolation('u32 out of range');
    if (this.#end - this.#at < 4) this.#grow(4);
    const buffer = this.#buffer;
    buffer[this.#at++] = value >>> 24;
    buffer[this.#at++] = value >>> 16;
    buffer[this.#at++] = value >>> 8;
    buffer[this.#at++] = value;
  }

  u64(value: bigint): void {
    assert(value >= 0n && value < 1n << 64n, 'u64 out of range');
    this.#reserve(8);
    this.#at = this.#buffer.writeBigUInt64BE(value, this.#at);
  }

  /** LEB128, 1 to 8 bytes: an integer, 0 to 2^53 - 1. */
  varint(value: number): void {
    if (value < 0 || !Number.isSafeInteger(value)) throw new InvariantViolation('varint out of range');
    if (this.#end - this.#at < 8) this.#grow(8);
    const buffer = this.#buffer;
    let at = this.#at;
    let rest = value;
    if (rest > 0x7fffffff) {
      // Bitwise operators are limited to 32 bits: write four groups of 7 bits first, which leaves at most 25 bits.
      rest = Math.floor(value / 2 ** 28);
      for (let low = value - rest * 2 ** 28, count = 0; count < 4; count++, low >>>= 7) buffer[at++] = (low & 0x7f) | 0x80;
    }
    for (; rest >= 0x80; rest >>>= 7) buffer[at++] = (rest & 0x7f) | 0x80;
    buffer[at++] = rest;
    this.#at = at;
  }

  /** Without a count, which the reader must know. */
  fixed(bytes: Uint8Array): void {
    if (this.#end - this.#at < bytes.length) this.#grow(bytes.length);
    this.#buffer.set(bytes, this.#at);
    this.#at += bytes.length;
  }

  /** Like `fixed`. @returns a view of the copy, valid until `clear` */
  kept(bytes: Uint8Array): Uint8Array {
    this.fixed(bytes);
    return new Uint8Array(this.#memory, this.#buffer.byteOffset + this.#at - bytes.length, bytes.length);
  }

  /** Writes from[start, end), without a count. */
  copy(from: Uint8Array, start: number, end: number): void {
    if (this.#end - this.#at < end - start) this.#grow(end - start);
    this.#buffer.set(new Uint8Array(from.buffer, from.byteOffset + start, end - start), this.#at);
    this.#at += end - start;
  }

  /** The bytes that these hex digits stand for, without their count. @param digits an even number of 0-9 a-f */
  hex(digits: string): void {
    const { length } = digits;
    if (length % 2 !== 0) throw new InvariantViolation('not hex digits: half a byte');
    if (this.#end - this.#at < length / 2) this.#grow(length / 2);
    for (let i = 0; i < length; i += 2) {
      const byte = (HEX_VALUES[digits.charCodeAt(i)] ?? NO_DIGIT) * 16 + (HEX_VALUES[digits.charCodeAt(i + 1)] ?? NO_DIGIT);
      if (byte > 0xff) throw new InvariantViolation('not hex digits');
      this.#buffer[this.#at++] = byte;
    }
  }

  /** A varint with the count, then what `write` writes for each element. */
  list<Element>(elements: readonly Element[], write: (element: Element) => void): void {
    this.varint(elements.length);
    for (const element of elements) write(element);
  }

  bytes(bytes: Uint8Array): void {
    this.varint(bytes.length);
    this.fixed(bytes);
  }

  /** A varint with the byte count, then UTF-8. @throws TriptychError REQUEST_INVALID on an unpaired surrogate, which UTF-8 cannot encode */
  string(text: string): void {
    const { length } = text; // read once: V8 cannot cache the property, since strings have many shapes
    if (length < 0x80 && this.#shortAscii(text, length)) return;
    const byteCount = Buffer.byteLength(text);
    this.varint(byteCount);
    this.#reserve(byteCount);
    const start = this.#at;
    this.#at += this.#buffer.write(text, start, 'utf8');
    if (byteCount !== length && this.#buffer.toString('utf8', start, this.#at) !== text) {
      throw new TriptychError('REQUEST_INVALID', 'text is not well-formed Unicode');
    }
  }

  /** The low byte of each character, without a count. */
  latin1(text: string): void {
    const { length } = text;
    if (this.#end - this.#at < length) this.#grow(length);
    const buffer = this.#buffer;
    const start = this.#at;
    for (let i = 0; i < length; i++) buffer[start + i] = text.charCodeAt(i);
    this.#at = start + length;
  }

  /** ASCII, then a byte 0, so that keys sort like the tuple of their strings. @throws TriptychError REQUEST_INVALID on other characters */
  ordered(text: string): void {
    this.#reserve(text.length + 1);
    for (let i = 0; i < text.length; i++) {
      const code = text.charCodeAt(i);
      if (code === 0 || code > 0x7f) throw new TriptychError('REQUEST_INVALID', 'a key holds ASCII without the character 0');
      this.#buffer[this.#at + i] = code;
    }
    this.#at += text.length;
    this.#buffer[this.#at++] = 0;
  }

  /** What was written, as a view. Do not write again until you are done with it; then call `clear`. */
  finish(): Uint8Array {
    return new Uint8Array(this.#memory, this.#buffer.byteOffset + this.#start, this.#at - this.#start);
  }

  clear(): void {
    this.#at = this.#start;
  }

  /** Begins bytes whose count is not known yet: `endBytes` puts it before them. @returns what `endBytes` needs */
  beginBytes(): number {
    this.u8(0);
    return this.length;
  }

  endBytes(begun: number): void {
    const byteCount = this.length - begun;
    if (byteCount < 0x80) {
      this.#buffer[this.#start + begun - 1] = byteCount;
      return;
    }
    // The count takes more than the byte that was kept for it. Written at the end first, it shows how far the bytes have to move.
    this.varint(byteCount);
    const countBytes = this.length - begun - byteCount;
    const start = this.#start + begun - 1;
    this.#buffer.copyWithin(start + countBytes, start + 1, start + 1 + byteCount);
    this.#at = start;
    this.varint(byteCount);
    this.#at = start + countBytes + byteCount;
  }

  /** Most strings are short ids, for which this loop is faster than a native call. Returns false if the text is not ASCII. */
  #shortAscii(text: string, length: number): boolean {
    if (this.#end - this.#at <= length) this.#grow(1 + length);
    const buffer = this.#buffer;
    const start = this.#at + 1;
    for (let i = 0; i < length; i++) {
      const code = text.charCodeAt(i);
      if (code > 0x7f) return false;
      buffer[start + i] = code;
    }
    buffer[start - 1] = length;
    this.#at = start + length;
    return true;
  }

  #reserve(byteCount: number): void {
    if (this.#end - this.#at < byteCount) this.#grow(byteCount);
  }

  #grow(byteCount: number): void {
    const [full, start, end] = [this.#buffer, this.#start, this.#at];
    this.#take(Math.max(end - start + byteCount, 2 * (end - start)));
    this.#at += full.copy(this.#buffer, this.#start, start, end);
  }

  #take(capacityBytes: number): void {
    if (capacityBytes >= BLOCK_BYTES / 4) {
      this.#buffer = Buffer.allocUnsafeSlow(capacityBytes);
      this.#memory = this.#buffer.buffer;
      this.#start = 0;
    } else {
      if (blockUsed + capacityBytes > BLOCK_BYTES) {
        block = Buffer.allocUnsafeSlow(BLOCK_BYTES);
        blockMemory = block.buffer;
        blockUsed = 0;
      }
      this.#buffer = block;
      this.#memory = blockMemory;
      this.#start = blockUsed;
      blockUsed += capacityBytes;
    }
    this.#at = this.#start;
    this.#end = this.#start + capacityBytes;
  }
}
