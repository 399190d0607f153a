/**
 * A payload is one format byte followed by the data. A `Uint8Array` is sent unchanged and arrives as a view of the receive
 * buffer, which is the cheapest option for hot paths. Everything else is encoded as msgpack (msgpackr).
 *
 * Objects use msgpackr records: the keys of each shape are sent once per connection and direction, and then referenced by number.
 * Compared with plain maps, this more than halves the decoding time and saves a third of the bytes. Both ends must build the
 * shape table in the same order, so the table is reset if an encoded payload is not sent. Payloads that may be delayed, dropped
 * or reordered use a self-contained encoding.
 */
import { TriptychError } from '@app/contracts';
import { Packr, RESET_BUFFER_MODE, REUSE_BUFFER_MODE } from 'msgpackr';

export const PayloadFormat = {
  /** `undefined`: no data. */
  none: 0,
  bytes: 1,
  /** msgpack that defines its own shapes. */
  selfContained: 2,
  /** msgpack that may refer to shapes sent earlier on this connection. */
  records: 3,
  /** Like `records`, but the table of shapes is cleared first. */
  recordsAnew: 4,
} as const;

/** A payload ready to be written: bytes[start, end) in the given format. */
export interface EncodedPayload {
  readonly format: number;
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
}

const NO_BYTES = new Uint8Array(0);
const IN_PLACE = REUSE_BUFFER_MODE | RESET_BUFFER_MODE;
// msgpackr stores its table in the options object, so each instance needs its own object.
const recordsPackr = () => new Packr({ sequential: true });
const selfContainedPackr = new Packr({ useRecords: true });

/** The decoder runs out of stack before the encoder does, and its failure ends every call on the connection. */
const DEPTH_MAX = 1_000;

/** Each level takes a byte, so only a payload of more than DEPTH_MAX bytes needs this check. */
function checkDepth(value: unknown): void {
  for (let level = [value], depth = 0; level.length > 0; depth++) {
    if (depth >= DEPTH_MAX) throw new RangeError(`a payload must have at most ${DEPTH_MAX} levels of nesting`);
    const next: unknown[] = [];
    for (const part of level) {
      if (typeof part !== 'object' || ArrayBuffer.isView(part)) continue;
      for (const member of encodedMembers(part!)) if (typeof member === 'object' && member !== null) next.push(member);
    }
    level = next;
  }
}

/** Follows msgpackr's rules, because a member that it leaves out may be cyclic. */
function encodedMembers(part: { toJSON?: () => unknown }): Iterable<unknown> {
  if (Array.isArray(part)) return part;
  if (part.constructor === Object) return Object.values(part);
  const json = part.toJSON ? part.toJSON() : part;
  if (json !== part) return [json];
  if (part instanceof Error) return [part.cause];
  return part.constructor === Map || part instanceof Set ? (part as Iterable<unknown>) : Object.values(part);
}

/** Encodes for one direction of one connection. */
export class PayloadEncoder implements EncodedPayload {
  format: number = PayloadFormat.none;
  bytes: Uint8Array = NO_BYTES;
  start = 0;
  end = 0;
  #packr = recordsPackr();
  #anew = true;

  /**
   * Encodes a value. The result is valid until the next call, and must be either sent in order or discarded with `discard`.
   * @throws Error if the value cannot be encoded, such as a symbol, or an object that is cyclic or too deep
   */
  encode(value: unknown): EncodedPayload {
    if (value instanceof Uint8Array) {
      this.format = PayloadFormat.bytes;
      this.bytes = value;
      this.start = 0;
      this.end = value.length;
    } else if (value === undefined) {
      this.format = PayloadFormat.none;
      this.bytes = NO_BYTES;
      this.start = this.end = 0;
    } else {
      try {
        const packed = this.#packr.pack(value, IN_PLACE) as Buffer & { start: number; end: number };
        if (packed.end - packed.start > DEPTH_MAX) checkDepth(value);
        this.bytes = packed;
        this.start = packed.start;
        this.end = packed.end;
      } catch (error) {
        this.#restart();
        throw error;
      }
      this.format = this.#anew ? PayloadFormat.recordsAnew : PayloadFormat.records;
      this.#anew = false;
    }
    return this;
  }

  /** Reports that the last payload will not be sent, so the peer will not learn the shapes that it defined. */
  discard(): void {
    if (this.format >= PayloadFormat.records) this.#restart();
  }

  #restart(): void {
    this.#packr = recordsPackr();
    this.#anew = true;
  }
}

/** Encodes a value without connection state, so the payload can be sent in any order or not at all. */
export function encodeSelfContained(value: unknown): EncodedPayload {
  if (value === undefined) return { format: PayloadFormat.none, bytes: NO_BYTES, start: 0, end: 0 };
  const raw = value instanceof Uint8Array;
  const bytes = raw ? value.slice() : new Uint8Array(selfContainedPackr.pack(value));
  if (bytes.length > DEPTH_MAX) checkDepth(value);
  return { format: raw ? PayloadFormat.bytes : PayloadFormat.selfContained, bytes, start: 0, end: bytes.length };
}

/** Returns the value as a peer would receive it. The result shares no memory with `value`. */
export function copyOfPayload(value: unknown): unknown {
  if (value === undefined) return undefined;
  return value instanceof Uint8Array
    ? Buffer.from(value)
    : selfContainedPackr.unpack(Buffer.from(selfContainedPackr.pack(value)));
}

export class PayloadDecoder {
  #packr: Packr | null = null;
  readonly #range = { start: 0, end: 0 };

  /**
   * Decodes the payload whose format byte is at `start`. Byte fields are views of `bytes`, so copy any that you keep.
   * @throws TriptychError WIRE_PROTOCOL if the payload is invalid, after which no later payload can be decoded
   */
  decode(bytes: Buffer, start: number, end: number): unknown {
    if (start >= end) throw undecodable();
    const format = bytes[start]!;
    const from = start + 1;
    if (format === PayloadFormat.bytes) return bytes.subarray(from, end);
    if (format === PayloadFormat.none) return undefined;
    if (format === PayloadFormat.recordsAnew) this.#packr = recordsPackr();
    const packr = format === PayloadFormat.selfContained ? selfContainedPackr : this.#packr;
    if (packr === null || format > PayloadFormat.recordsAnew || from === end) throw undecodable();
    this.#range.start = from;
    this.#range.end = end;
    try {
      return packr.unpack(bytes, this.#range);
    } catch (error) {
      throw undecodable(error);
    }
  }
}

const undecodable = (cause?: unknown) =>
  new TriptychError('WIRE_PROTOCOL', 'The peer sent a payload that cannot be decoded.', {}, { cause });
