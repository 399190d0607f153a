/** Reads the JSON Web Key Set of an identity provider. */

export interface PublicKey {
  readonly kty: string;
  readonly kid?: string;
}

/** Members of a JWK that only private and shared keys have. */
const SECRET_MEMBERS = ['d', 'k', 'p', 'q'] as const;

export const noKeysIn = (name: string): Error =>
  new Error(`${name} has no keys: expected a JSON Web Key Set, {"keys": [{"kty": ...}, ...]}`);

/** Parses a key set, which may be empty. Throws a one-line Error that names the source if the set is invalid. */
export function publicKeysIn(text: string, name: string): PublicKey[] {
  const keys = keysIn(text);
  if (keys === null) throw noKeysIn(name);
  const secret = keys.find((key) => SECRET_MEMBERS.some((member) => member in key));
  if (secret === undefined) return keys;
  throw new Error(
    `${name} contains a private or shared key (${secret.kid ?? secret.kty}): remove it, because gateways need only public keys`,
  );
}

function keysIn(text: string): PublicKey[] | null {
  try {
    const { keys } = JSON.parse(text) as { keys?: unknown };
    const isSet = Array.isArray(keys) && keys.every((key) => typeof (key as PublicKey | null)?.kty === 'string');
    return isSet ? (keys as PublicKey[]) : null;
  } catch {
    return null;
  }
}
