/**
 * Converts an application's keys and values to memcached's. An entry's client flags hold a checksum of its key and value, so a
 * damaged value, another key's value and the empty placeholder of a ticket all read as misses.
 */
import { hash } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { assert } from '@app/contracts';
import type { Codec } from './codecs.js';
import { type Reply, VALUE_MAX_BYTES } from './reply-parser.js';

/** Keys that are not hashed. With the namespace and application name, they fit memcached's limit of 250 bytes. */
const PLAIN_KEY = /^[!-~]{1,120}$/;
/** memcached treats a longer lifetime as a Unix time. */
const TTL_MAX_MS = 30 * 86_400_000;

export interface Entry {
  readonly bytes: Uint8Array;
  readonly checksum: number;
}

/** The key is hashed as JSON, because UTF-8 encodes all unpaired surrogates alike. */
export const storedKey = (prefix: string, key: string): string =>
  PLAIN_KEY.test(key) ? `${prefix}:${key}` : `${prefix}#${hash('sha256', JSON.stringify(key), 'base64url')}`;

/** @throws InvariantViolation unless the lifetime is from one second to 30 days */
export function secondsOf(ttlMs: number): number {
  assert(ttlMs >= 1_000 && ttlMs <= TTL_MAX_MS, `a cache entry's lifetime must be 1,000 ms to 30 days, not ${ttlMs} ms`);
  return Math.floor(ttlMs / 1_000);
}

const checksumOf = (key: string, bytes: Uint8Array): number => crc32(bytes, crc32(key)) || 1;

/** Returns null if the value is too large. Propagates codec errors. */
export function entryOf<T>(key: string, value: T, codec: Codec<T>): Entry | null {
  const bytes = codec.encode(value);
  return bytes.length > VALUE_MAX_BYTES ? null : { bytes, checksum: checksumOf(key, bytes) };
}

export const setCommand = (key: string, { bytes, checksum }: Entry, ttlSeconds: number): string =>
  `ms ${key} ${bytes.length} F${checksum} T${ttlSeconds}`;

/** Returns undefined unless the reply holds an intact value of this key. */
export function valueOf<T>(key: string, reply: Reply | null, codec: Codec<T>): T | undefined {
  if (reply?.status !== 'value' || reply.flags !== checksumOf(key, reply.value)) return undefined;
  try {
    return codec.decode(reply.value);
  } catch {
    return undefined;
  }
}
