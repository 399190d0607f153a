/**
 * Frame layout: length of the remainder (4 bytes, big-endian), CRC-32 of what follows (4), kind (1), call id (4), body. The
 * caller assigns call ids, so calls can interleave on one connection. Other frames have id 0, except that a PING has its
 * sender's stamp (transit-delay.ts), and a PONG the id of its PING.
 *
 *     HELLO WELCOME REFUSE   the handshake (handshake.ts)
 *     REQUEST                starts a call: a stamp (4 bytes) if the handshake agreed on it, a head (request-head.ts), a payload
 *     NEXT COMPLETE          one response value; the end of the response
 *     RESULT                 NEXT and COMPLETE combined, the usual response
 *     ERROR                  the call failed (wire-error.ts)
 *     CANCEL                 the caller unsubscribed
 *     CREDIT                 the number of additional values that may be sent (4 bytes)
 *     PING PONG              heartbeat
 *     GOAWAY                 finish the calls in flight and start no more; an error payload gives the reason for closing.
 *                            With the id GOAWAY_REPLACE, the client may first open another connection.
 *
 * Frames have a checksum because TCP's misses about one corrupt segment in ten thousand, and a replica would store the corrupt
 * data under a valid checksum. A corrupt frame closes the connection. Nest's JSON transport was rejected because it measures
 * lengths in characters, needs base64 for bytes and has no CANCEL.
 */
import { crc32 } from 'node:zlib';
import { TriptychError } from '@app/contracts';

/**
 * The latest protocol version. It covers this library's formats (see test/compatibility/golden/wire) and the store's messages. A connection
 * uses the highest version that both ends support (handshake.ts).
 */
export const WIRE_VERSION = 4;
/** The version used by the oldest release that can run in the same cluster. */
export const OLDEST_WIRE_VERSION = 4;

export const FrameKind = {
  hello: 1,
  welcome: 2,
  refuse: 3,
  request: 4,
  next: 5,
  complete: 6,
  result: 7,
  error: 8,
  cancel: 9,
  credit: 10,
  ping: 11,
  pong: 12,
  goaway: 13,
} as const;

/** The id of a GOAWAY from a server that keeps running. Older clients ignore the id, and disconnect before they reconnect. */
export const GOAWAY_REPLACE = 1;

const CHECKSUM_AT = 4;
/** The checksum covers everything from this offset: kind, id and body. */
const CHECKED_FROM = 8;
export const FRAME_KIND_AT = 8;
/** Length, checksum, kind and id. */
export const FRAME_HEADER_BYTES = 13;
export const DEFAULT_MAX_FRAME_BYTES = 4 * 1024 * 1024;
/** Applies until the handshake is complete, so that an unauthenticated peer cannot force large allocations. */
export const HANDSHAKE_MAX_FRAME_BYTES = 4096;

/** Writes a frame header at `at`, except for the checksum. `frameBytes` includes the header. */
export function writeFrameHeader(into: Buffer, at: number, frameBytes: number, kind: number, id: number): void {
  writeUint32(into, at, frameBytes - 4);
  into[at + FRAME_KIND_AT] = kind;
  writeUint32(into, at + FRAME_KIND_AT + 1, id);
}

/** Writes the checksums of all frames between `start` and `end`. */
export function sealFrames(bytes: Buffer, start: number, end: number): void {
  const memory = bytes.buffer;
  for (let at = start; at < end;) {
    const frameEnd = at + 4 + readUint32(bytes, at);
    writeUint32(bytes, at + CHECKSUM_AT, checksumOf(memory, bytes, at + CHECKED_FROM, frameEnd));
    at = frameEnd;
  }
}

/**
 * Avoids Buffer.subarray, which is slower. `memory` must be `bytes.buffer`. That property is a native getter, so callers read it
 * only once per batch and pass it in.
 */
const checksumOf = (memory: ArrayBufferLike, bytes: Buffer, start: number, end: number): number =>
  crc32(new Uint8Array(memory, bytes.byteOffset + start, end - start));

export function writeUint32(into: Buffer, at: number, value: number): void {
  into[at] = value >>> 24;
  into[at + 1] = value >>> 16;
  into[at + 2] = value >>> 8;
  into[at + 3] = value;
}

export function readUint32(from: Buffer, at: number): number {
  return from[at]! * 0x1000000 + ((from[at + 1]! << 16) | (from[at + 2]! << 8) | from[at + 3]!);
}

/** Called for each complete frame. Its body is bytes[start, end), a view of the received bytes. */
export type FrameVisitor = (kind: number, id: number, bytes: Buffer, start: number, end: number) => void;

/** Splits a byte stream into frames. Only a frame that arrives in several chunks is copied. */
export class FrameDecoder {
  /**
   * Buffer for an incomplete frame. At first it has room only for the length field. Once the length is known, it is replaced by a
   * buffer for the whole frame.
   */
  #partial: Buffer | null = null;
  #partialBytes = 0;
  #stopped = false;

  /** @param maxFrameBytes maximum frame size, including the header. It can be raised after the handshake. */
  constructor(
    public maxFrameBytes: number,
    private readonly visit: FrameVisitor,
  ) {}

  /**
   * Visits every frame that these bytes complete. The visitor may call `stop`.
   * @throws TriptychError WIRE_PROTOCOL on an invalid length or a corrupt frame, after which the stream cannot be decoded
   */
  push(bytes: Uint8Array): void {
    const chunk = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    let at = this.#partial === null ? 0 : this.#completePartial(chunk);
    const memory = chunk.buffer;
    while (!this.#stopped && chunk.length - at >= 4) {
      const frameBytes = this.#frameBytes(chunk, at);
      if (chunk.length - at < frameBytes) break;
      this.#emit(memory, chunk, at, frameBytes);
      at += frameBytes;
    }
    if (!this.#stopped && at < chunk.length) this.#keep(chunk, at);
  }

  get missingBytes(): number {
    return this.#partial === null ? 0 : this.#partial.length - this.#partialBytes;
  }

  stop(): void {
    this.#stopped = true;
    this.#partial = null;
  }

  #emit(memory: ArrayBufferLike, bytes: Buffer, at: number, frameBytes: number): void {
    if (checksumOf(memory, bytes, at + CHECKED_FROM, at + frameBytes) !== readUint32(bytes, at + CHECKSUM_AT)) {
      this.stop();
      throw new TriptychError('WIRE_PROTOCOL', 'A frame was corrupted in transit.', { frameBytes });
    }
    this.visit(
      bytes[at + FRAME_KIND_AT]!,
      readUint32(bytes, at + FRAME_KIND_AT + 1),
      bytes,
      at + FRAME_HEADER_BYTES,
      at + frameBytes,
    );
  }

  #frameBytes(bytes: Buffer, at: number): number {
    const frameBytes = readUint32(bytes, at) + 4;
    if (frameBytes < FRAME_HEADER_BYTES || frameBytes > this.maxFrameBytes) {
      this.stop();
      const details = { frameBytes, maxFrameBytes: this.maxFrameBytes };
      throw new TriptychError('WIRE_PROTOCOL', 'The peer sent a frame with an invalid length.', details);
    }
    return frameBytes;
  }

  #keep(chunk: Buffer, at: number): void {
    const left = chunk.length - at;
    this.#partial = Buffer.allocUnsafe(left < 4 ? 4 : this.#frameBytes(chunk, at));
    this.#partialBytes = chunk.copy(this.#partial, 0, at);
  }

  /** Appends to the partial frame from `chunk`. Returns the index at which the next frame starts. */
  #completePartial(chunk: Buffer): number {
    let at = 0;
    let partial = this.#partial!;
    if (this.#partialBytes < 4) {
      at = chunk.copy(partial, this.#partialBytes, 0, 4 - this.#partialBytes);
      this.#partialBytes += at;
      if (this.#partialBytes < 4) return at;
      const whole = Buffer.allocUnsafe(this.#frameBytes(partial, 0));
      partial.copy(whole, 0, 0, 4);
      this.#partial = partial = whole;
    }
    const copied = chunk.copy(partial, this.#partialBytes, at, at + partial.length - this.#partialBytes);
    this.#partialBytes += copied;
    if (this.#partialBytes === partial.length) {
      this.#partial = null;
      this.#emit(partial.buffer, partial, 0, partial.length);
    }
    return at + copied;
  }
}
