/**
 * Parts of a byte array, as text or as a Buffer. These call what Buffer's own methods call in the end, without the checks of their
 * arguments, which take as long again. They accept any Uint8Array.
 */
import { Buffer } from 'node:buffer';

const { latin1Slice } = Buffer.prototype as { latin1Slice: (this: Uint8Array, start: number, end: number) => string };
const BufferView = (
  Buffer as unknown as { [Symbol.species]: new (memory: ArrayBufferLike, offset: number, length: number) => Buffer }
)[Symbol.species];

/** One character for each byte. @param start 0 to `end`   @param end exclusive, at most the length */
export const latin1Of = (bytes: Uint8Array, start = 0, end = bytes.length): string => latin1Slice.call(bytes, start, end);

/** Shares the memory. The caller has checked that `bytes` has this part. */
export const bufferViewOf = (bytes: Uint8Array, start: number, byteCount: number): Buffer =>
  new BufferView(bytes.buffer, bytes.byteOffset + start, byteCount);
