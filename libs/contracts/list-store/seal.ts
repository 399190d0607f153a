/**
 * Seals state that clients hold on the gateway's behalf, so that it survives the loss of a gateway. Sealed text is accepted only
 * unmodified and only from its owner. It is signed, not encrypted, so the holder can read it.
 *
 * The text is the base64url encoding of the body and a MAC: HMAC-SHA256 over domain, owner and body, truncated to 16 bytes. Any
 * key in the list can verify a text, which allows key rotation.
 *
 * The HMAC comes from @noble/hashes and is initialized once per key. node:crypto looks up the algorithm, copies the key and
 * allocates for every MAC, which dominated the cost of the session token in nearly every response. A test compares the two.
 */
import { timingSafeEqual } from 'node:crypto';
import { hmac } from '@noble/hashes/hmac.js';
import { sha256 } from '@noble/hashes/sha2.js';
import { assert } from '@app/contracts';

/** In a list of secrets, the first one signs and all of them verify. */
export interface SealSecret {
  /** 1 to 64 bytes of UTF-8. */
  readonly id: string;
  /** At least 16 bytes. */
  readonly key: Uint8Array;
}

const MAC_BYTES = 16;

type Hmac = ReturnType<typeof hmac.create>;
/** The precomputed HMAC state for each key. */
const keyedStates = new WeakMap<Uint8Array, Hmac>();
const hash = new Uint8Array(sha256.outputLen);
const mac = hash.subarray(0, MAC_BYTES);
let state: Hmac | undefined;

/** Returns the size in bytes of the largest body whose sealed text fits in `textLength` characters. */
export const sealedMaxBytes = (textLength: number): number => Math.floor((textLength * 3) / 4) - MAC_BYTES;

export function firstSecret([secret]: readonly SealSecret[]): SealSecret {
  assert(secret !== undefined, 'sealing requires at least one secret');
  return secret;
}

/**
 * @param domain the purpose of the text
 * @param owner the name of the principal who may present the text
 */
export function seal(domain: string, owner: string, body: Uint8Array, secrets: readonly SealSecret[]): string {
  const { bytes, bodyAt } = roomFor(domain, owner, body.length + MAC_BYTES);
  bytes.set(body, bodyAt);
  const macAt = bodyAt + body.length;
  bytes.set(macOf(firstSecret(secrets).key, bytes.subarray(0, macAt)), macAt);
  return bytes.toString('base64url', bodyAt);
}

/** Returns the body, or null if `seal` did not produce the text for this domain and owner. */
export function unseal(domain: string, owner: string, text: string, secrets: readonly SealSecret[]): Buffer | null {
  const sealedBytes = Math.floor((text.length * 3) / 4);
  if (sealedBytes < MAC_BYTES) return null;
  const { bytes, bodyAt } = roomFor(domain, owner, sealedBytes);
  // Several base64url strings decode to the same bytes. Accept only the canonical one.
  if (bytes.write(text, bodyAt, 'base64url') !== sealedBytes || bytes.toString('base64url', bodyAt) !== text) return null;
  const macAt = bytes.length - MAC_BYTES;
  const sealed = bytes.subarray(0, macAt);
  return secrets.some(({ key }) => timingSafeEqual(macOf(key, sealed), bytes.subarray(macAt)))
    ? bytes.subarray(bodyAt, macAt)
    : null;
}

/** Allocates a buffer that starts with the domain and owner, as input to the MAC, and has room for the body and MAC. */
function roomFor(domain: string, owner: string, restBytes: number): { bytes: Buffer; bodyAt: number } {
  const ownerBytes = Buffer.byteLength(owner);
  const bodyAt = domain.length + 4 + ownerBytes;
  const bytes = Buffer.allocUnsafe(bodyAt + restBytes);
  let at = bytes.write(domain, 'latin1');
  at = bytes.writeUInt32BE(ownerBytes, at);
  bytes.write(owner, at);
  return { bytes, bodyAt };
}

/** Returns a shared buffer that the next call overwrites. */
function macOf(key: Uint8Array, message: Uint8Array): Uint8Array {
  let keyed = keyedStates.get(key);
  if (keyed === undefined) keyedStates.set(key, (keyed = hmac.create(sha256, key)));
  state = keyed._cloneInto(state);
  state.update(message).digestInto(hash);
  return mac;
}
