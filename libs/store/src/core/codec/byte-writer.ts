/** Writes the binary disk and wire formats. Unlike with msgpack, equal values always have equal bytes and hashes. */
import { assert, InvariantViolation, TriptychError } from '@app/contracts';

/**
 * HEX_VALUES maps character codes to digit values. A non-digit maps to NO_DIGIT, which makes the computed byte exceed 0xff, so
 * that one range check detects it.
 */
const NO_DIGIT = 256;
const HEX_VALUES = new Uint16Array(128).fill(NO_DIGIT);
for (let digit = 0; digit < 16; digit++) HEX_VALUES[digit.toString(16).charCodeAt(0)] = digit;

/**
 * Small writers allocate from a shared block, like Node's buffer pool but without its call overhead. Their output keeps the whole
 * block in memory, so copy any output that is long-lived.
 */
const BLOCK_BYTES = 64 * 1024;
let block = Buffer.allocUnsafeSlow(BLOCK_BYTES);
/** Cached because the `buffer` getter is a native call. */
let blockMemory = block.buffer;
let blockUsed = 0;

export class ByteWriter {
  #buffer = block;
  #memory = blockMemory;
  #start = 0;
  #end = 0;
  /** Offset of the next byte to write. */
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

  /** Writes four bytes, big-endian, so that byte order matches numeric order. */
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

  /** Writes an integer from 0 to 2^53 - 1 as LEB128, in 1 to 8 bytes. */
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

  /** Writes bytes without a length prefix. */
  fixed(bytes: Uint8Array): void {
    if (this.#end - this.#at < bytes.length) this.#grow(bytes.length);
    this.#buffer.set(bytes, this.#at);
    this.#at += bytes.length;
  }

  /** Like `fixed`, but returns a view of the written bytes, valid until `clear`. */
  kept(bytes: Uint8Array): Uint8Array {
    this.fixed(bytes);
    return new Uint8Array(this.#memory, this.#buffer.byteOffset + this.#at - bytes.length, bytes.length);
  }

  /** Writes from[start, end) without a length prefix. */
  copy(from: Uint8Array, start: number, end: number): void {
    if (this.#end - this.#at < end - start) this.#grow(end - start);
    this.#buffer.set(new Uint8Array(from.buffer, from.byteOffset + start, end - start), this.#at);
    this.#at += end - start;
  }

  /** Writes an even number of lowercase hex digits as bytes, without a length prefix. */
  hex(digits: string): void {
    const { length } = digits;
    if (length % 2 !== 0) throw new InvariantViolation('odd number of hex digits');
    if (this.#end - this.#at < length / 2) this.#grow(length / 2);
    for (let i = 0; i < length; i += 2) {
      const byte = (HEX_VALUES[digits.charCodeAt(i)] ?? NO_DIGIT) * 16 + (HEX_VALUES[digits.charCodeAt(i + 1)] ?? NO_DIGIT);
      if (byte > 0xff) throw new InvariantViolation('invalid hex digit');
      this.#buffer[this.#at++] = byte;
    }
  }

  /** Writes the element count as a varint, then calls `write` for each element. */
  list<Element>(elements: readonly Element[], write: (element: Element) => void): void {
    this.varint(elements.length);
    for (const element of elements) write(element);
  }

  bytes(bytes: Uint8Array): void {
    this.varint(bytes.length);
    this.fixed(bytes);
  }

  /** Writes length-prefixed UTF-8. Throws REQUEST_INVALID on an unpaired surrogate, which UTF-8 cannot encode. */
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

  /** Writes the low byte of each character, without a length prefix. */
  latin1(text: string): void {
    const { length } = text;
    if (this.#end - this.#at < length) this.#grow(length);
    const buffer = this.#buffer;
    const start = this.#at;
    for (let i = 0; i < length; i++) buffer[start + i] = text.charCodeAt(i);
    this.#at = start + length;
  }

  /** Writes NUL-terminated ASCII, so that keys sort like tuples of strings. Throws REQUEST_INVALID on NUL or non-ASCII. */
  ordered(text: string): void {
    this.#reserve(text.length + 1);
    for (let i = 0; i < text.length; i++) {
      const code = text.charCodeAt(i);
      if (code === 0 || code > 0x7f) throw new TriptychError('REQUEST_INVALID', 'a key must be ASCII and must not contain NUL');
      this.#buffer[this.#at + i] = code;
    }
    this.#at += text.length;
    this.#buffer[this.#at++] = 0;
  }

  /** Returns a view of the output. To reuse the writer, call `clear` once the view is no longer needed. */
  finish(): Uint8Array {
    return new Uint8Array(this.#memory, this.#buffer.byteOffset + this.#start, this.#at - this.#start);
  }

  clear(): void {
    this.#at = this.#start;
  }

  /** Starts a length-prefixed field of unknown length. Pass the result to `endBytes`, which fills in the length. */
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
    // The length needs more than the one reserved byte. Append it first to measure its size, then shift the content to make room.
    this.varint(byteCount);
    const countBytes = this.length - begun - byteCount;
    const start = this.#start + begun - 1;
    this.#buffer.copyWithin(start + countBytes, start + 1, start + 1 + byteCount);
    this.#at = start;
    this.varint(byteCount);
    this.#at = start + countBytes + byteCount;
  }

  /** Fast path for short ids, where this loop beats a native call. Returns false if the text is not ASCII. */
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
    // NaN, from a value that has no length, would stay in `blockUsed` and break every later writer of the process.
    if (capacityBytes >>> 0 !== capacityBytes) throw new InvariantViolation('capacity out of range');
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
