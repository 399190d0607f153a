/**
 * State that clients carry for us, as text that only its owner can give back, unchanged. It is signed, not encrypted: the holder can
 * read it. Kept in the gateway instead, it would be lost with the gateway.
 *
 * Text: base64url of the body and a MAC, which is HMAC-SHA256 over domain, owner and body, cut to 16 bytes. All keys of a list open, so
 * that a key can be replaced while old texts are in use.
 *
 * The hash is that of @noble/hashes, started once for each key. node:crypto looks up the algorithm, copies the key and allocates objects
 * for each MAC: most of what a session token cost, which nearly every answer seals. A test compares the two.
 */
import { timingSafeEqual } from 'node:crypto';
import { hmac } from '@noble/hashes/hmac.js';
import { sha256 } from '@noble/hashes/sha2.js';
import { assert } from '@app/contracts';

/** Of a list of secrets the first seals, and all open. */
export interface SealSecret {
  /** 1 to 64 bytes of UTF-8. */
  readonly id: string;
  /** At least 16 bytes. */
  readonly key: Uint8Array;
}

const MAC_BYTES = 16;

type Hmac = ReturnType<typeof hmac.create>;
/** For each key the state of an HMAC that has hashed only the key. */
const keyedStates = new WeakMap<Uint8Array, Hmac>();
const hash = new Uint8Array(sha256.outputLen);
const mac = hash.subarray(0, MAC_BYTES);
let state: Hmac | undefined;

/** The longest body, in bytes, whose text has at most this many characters. */
export const sealedMaxBytes = (textLength: number): number => Math.floor((textLength * 3) / 4) - MAC_BYTES;

export function firstSecret([secret]: readonly SealSecret[]): SealSecret {
  assert(secret !== undefined, 'sealing needs a secret');
  return secret;
}

/** @param domain what the text is for   @param owner the name of the principal who may give it back */
export function seal(domain: string, owner: string, body: Uint8Array, secrets: readonly SealSecret[]): string {
  const { bytes, bodyAt } = roomFor(domain, owner, body.length + MAC_BYTES);
  bytes.set(body, bodyAt);
  const macAt = bodyAt + body.length;
  bytes.set(macOf(firstSecret(secrets).key, bytes.subarray(0, macAt)), macAt);
  return bytes.toString('base64url', bodyAt);
}

/** The body; null for any text that `seal` did not make for this domain and owner. */
export function unseal(domain: string, owner: string, text: string, secrets: readonly SealSecret[]): Buffer | null {
  const sealedBytes = Math.floor((text.length * 3) / 4);
  if (sealedBytes < MAC_BYTES) return null;
  const { bytes, bodyAt } = roomFor(domain, owner, sealedBytes);
  // The same bytes have several spellings in base64; only ours is accepted.
  if (bytes.write(text, bodyAt, 'base64url') !== sealedBytes || bytes.toString('base64url', bodyAt) !== text) return null;
  const macAt = bytes.length - MAC_BYTES;
  const sealed = bytes.subarray(0, macAt);
  return secrets.some(({ key }) => timingSafeEqual(macOf(key, sealed), bytes.subarray(macAt)))
    ? bytes.subarray(bodyAt, macAt)
    : null;
}

/** A buffer that starts with domain and owner, as the MAC needs them, and has room for body and MAC. */
function roomFor(domain: string, owner: string, restBytes: number): { bytes: Buffer; bodyAt: number } {
  const ownerBytes = Buffer.byteLength(owner);
  const bodyAt = domain.length + 4 + ownerBytes;
  const bytes = Buffer.allocUnsafe(bodyAt + restBytes);
  let at = bytes.write(domain, 'latin1');
  at = bytes.writeUInt32BE(ownerBytes, at);
  bytes.write(owner, at);
  return { bytes, bodyAt };
}

/** Valid until the next call. */
function macOf(key: Uint8Array, message: Uint8Array): Uint8Array {
  let keyed = keyedStates.get(key);
  if (keyed === undefined) keyedStates.set(key, (keyed = hmac.create(sha256, key)));
  state = keyed._cloneInto(state);
  state.update(message).digestInto(hash);
  return mac;
}
