/**
 * Fast conversions of a byte range to a string or a Buffer. They call Buffer's internals directly, because the argument checks of
 * the public methods double the cost. They accept any Uint8Array.
 */
import { Buffer } from 'node:buffer';

const { latin1Slice } = Buffer.prototype as { latin1Slice: (this: Uint8Array, start: number, end: number) => string };
const BufferView = (
  Buffer as unknown as { [Symbol.species]: new (memory: ArrayBufferLike, offset: number, length: number) => Buffer }
)[Symbol.species];

/** Decodes bytes[start, end) as one character per byte. Requires 0 <= start <= end <= bytes.length. */
export const latin1Of = (bytes: Uint8Array, start = 0, end = bytes.length): string => latin1Slice.call(bytes, start, end);

/** Returns a Buffer that shares memory with `bytes`. The caller must check the bounds. */
export const bufferViewOf = (bytes: Uint8Array, start: number, byteCount: number): Buffer =>
  new BufferView(bytes.buffer, bytes.byteOffset + start, byteCount);
