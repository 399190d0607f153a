import { deserialize, serialize } from 'node:v8';

/** Converts values to bytes and back. If `decode` throws, the read is a miss. */
export interface Codec<T> {
  encode(value: T): Uint8Array;
  decode(bytes: Buffer): T;
}

/** The default codec, which stores values as JSON. A date is read back as a string, and encoding a bigint throws a TypeError. */
export const jsonCodec: Codec<any> = {
  encode: (value) => Buffer.from(JSON.stringify(value)),
  decode: (bytes) => JSON.parse(bytes.toString()),
};

/** Unlike JSON, this codec preserves dates, maps, sets, bigints and byte arrays. Class instances become plain objects. */
export const structuredCodec: Codec<any> = { encode: serialize, decode: deserialize };

/** Stores byte arrays unchanged, for values that you serialize yourself. */
export const bytesCodec: Codec<Uint8Array> = { encode: (value) => value, decode: (bytes) => bytes };
