/**
 * Verifies bearer tokens, which are JSON Web Tokens signed by an identity provider. Verified tokens are cached, so most requests
 * cost only a lookup. Only public-key signatures are accepted, because a shared key would let every gateway issue tokens.
 *
 * Sources: RFC 7519 (JWT), RFC 6750 (bearer tokens), RFC 8725 (best practices: fixed issuers, audiences and algorithms).
 */
import { base64url, decodeJwt, decodeProtectedHeader, errors, jwtVerify, type JWTPayload, type JWTVerifyOptions } from 'jose';
import { TriptychError } from '@app/contracts';
import { BoundedCache, type Clock, heapBytesOf } from '@app/time';
import { onThreadPool } from '../http/thread-pool.js';
import type { Authenticator, Caller } from './caller.js';
import { claimAt } from './claim-path.js';
import { type ClaimRules, type Claims, holderOf, rolesIn } from './claims.js';
import type { KeyRing, KeySet } from './key-ring.js';
import { tokenRejected, truncated } from './access-failures.js';
import { rejectionOf } from './token-faults.js';

export interface TokenRules extends ClaimRules {
  /** Accepted values of `iss`, compared exactly. */
  readonly issuers: readonly string[];
  /** Accepted values of `audienceClaim`. */
  readonly audiences: readonly string[];
  readonly audienceClaim: string;
  /** Allowed clock skew between the issuer and the gateway, in seconds. */
  readonly toleranceS: number;
}

const ALGORITHMS = ['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512', 'ES256', 'ES384', 'ES512', 'EdDSA', 'Ed25519'];
/** Holds 10,000 tokens of about 800 characters, and fewer longer ones. */
const REMEMBERED = { maxBytes: 24 * 2 ** 20, maxEntries: 10_000 };

interface Remembered {
  readonly caller: Caller;
  /** The keys that verified the token. When the keys change, the token is verified again. */
  readonly keys: KeySet;
}

export class TokenAuthenticator implements Authenticator {
  /** Keyed by token. */
  readonly #remembered = new BoundedCache<string, Remembered>(REMEMBERED);

  constructor(
    private readonly keyRing: KeyRing,
    private readonly rules: TokenRules,
    private readonly clock: Clock,
  ) {}

  identify(authorization: string | undefined): Caller | Promise<Caller> {
    if (!authorization)
      throw new TriptychError('AUTHENTICATION_REQUIRED', 'a bearer token is required', {}, { reasonCode: 'token-missing' });
    const token = tokenIn(authorization);
    if (token === undefined)
      throw new TriptychError(
        'AUTHENTICATION_REQUIRED',
        'expected the header Authorization: Bearer TOKEN',
        {},
        { reasonCode: 'token-malformed' },
      );
    const known = this.#recalled(token);
    if (known !== null) return known;
    this.#remembered.delete(token);
    return this.#check(token);
  }

  recall(authorization = ''): Caller | null {
    const token = tokenIn(authorization);
    return token === undefined ? null : this.#recalled(token);
  }

  #recalled(token: string): Caller | null {
    const known = this.#remembered.get(token);
    return known !== undefined && known.keys === this.keyRing.current && this.clock.wallMs() < known.caller.expiresAtMs
      ? known.caller
      : null;
  }

  async #check(token: string): Promise<Caller> {
    const { payload, keys } = await this.#verified(token);
    this.#requireAudience(payload);
    const caller = this.#callerOf(payload, token);
    this.#remembered.set(token, { caller, keys }, heapBytesOf(caller));
    return caller;
  }

  #requireAudience(claims: Claims): void {
    const { audienceClaim: claim, audiences: expected } = this.rules;
    const actual = claimAt(claims, claim);
    if (expected.some((audience) => [actual].flat().includes(audience))) return;
    const evidence = { claim, expected, actual };
    if (actual === undefined) throw tokenRejected('claim-missing', `the token has no claim "${claim}"`, evidence);
    throw tokenRejected('wrong-audience', 'the token is for another audience', evidence);
  }

  #callerOf(payload: JWTPayload, token: string): Caller {
    const { rules } = this;
    const { principal, userId } = holderOf(payload, rules, () => exactClaimsIn(token));
    return {
      principal,
      expiresAtMs: (payload.exp! + rules.toleranceS) * 1_000,
      ...(rules.mapsUsers === true && { me: userId }),
      roles: { claim: rules.roles ?? 'roles', values: truncated(rolesIn(payload, rules)) },
    };
  }

  async #verified(token: string, isRepeated = false): Promise<{ readonly payload: JWTPayload; readonly keys: KeySet }> {
    const keys = this.keyRing.current;
    if (keys === null) throw new TriptychError('GATEWAY_STARTING', 'this gateway cannot verify tokens yet: it has no keys');
    try {
      return { payload: await onThreadPool(() => this.#payloadOf(token, keys)), keys };
    } catch (error) {
      if (error instanceof TriptychError) throw error;
      if (isKeyUnknown(error, token) && !isRepeated) {
        const isRead = await this.keyRing.refresh();
        if (this.keyRing.current !== keys) return this.#verified(token, true);
        if (!isRead && this.#mayHaveNewKey(token))
          throw new TriptychError('GATEWAY_STARTING', 'this gateway has not loaded the signing key of the token yet');
      }
      throw rejectionOf(error, token, {
        ...this.rules,
        keys,
        algorithms: ALGORITHMS,
        nowS: Math.floor(this.clock.wallMs() / 1_000),
      });
    }
  }

  /**
   * Guesses whether the token may be signed with a key that has not been loaded yet. Unverified claims are safe to use here,
   * because the result never grants access.
   *
   * Tokens with forged key ids can use up the rate-limited key reloads. Even then, a client whose key cannot be new must be told
   * to get another token, rather than to retry.
   */
  #mayHaveNewKey(token: string): boolean {
    const { iss = '', exp = 0, iat = Infinity } = claimsIn(token);
    const isAfter = (timeS: number, ms: number): boolean => (timeS + this.rules.toleranceS) * 1_000 > ms;
    return this.rules.issuers.includes(iss) && isAfter(exp, this.clock.wallMs()) && isAfter(iat, this.keyRing.readAtMs);
  }

  /** Verifies a token with the key that it names, trying each key if several match. Rejects with a jose error. */
  async #payloadOf(token: string, keys: KeySet): Promise<JWTPayload> {
    const { issuers, toleranceS } = this.rules;
    const options: JWTVerifyOptions = {
      issuer: [...issuers],
      algorithms: ALGORITHMS,
      requiredClaims: ['exp'],
      clockTolerance: toleranceS,
      currentDate: new Date(this.clock.wallMs()),
    };
    try {
      return (await jwtVerify(token, keys, options)).payload;
    } catch (several) {
      if (!(several instanceof errors.JWKSMultipleMatchingKeys)) throw several;
      for await (const key of several) {
        try {
          return (await jwtVerify(token, key, options)).payload;
        } catch (error) {
          if (!(error instanceof errors.JWSSignatureVerificationFailed)) throw error;
        }
      }
      throw new errors.JWSSignatureVerificationFailed();
    }
  }
}

const tokenIn = (authorization: string): string | undefined => /^bearer +([\w.~+/=-]+) *$/i.exec(authorization)?.[1];

/** If the token has no key id, an invalid signature may mean that it was signed with a new key. */
const isKeyUnknown = (error: unknown, token: string): boolean =>
  error instanceof errors.JWKSNoMatchingKey ||
  (error instanceof errors.JWSSignatureVerificationFailed && decodeProtectedHeader(token).kid === undefined);

/** Returns the claims of the bearer token without verifying them, or an empty object if there is no token. */
export const unverifiedClaims = (authorization = ''): Claims => claimsIn(tokenIn(authorization) ?? '');

/** Decodes the claims without verifying them. Returns an empty object for a malformed token. */
function claimsIn(token: string): JWTPayload {
  try {
    return decodeJwt(token);
  } catch {
    return {};
  }
}

/**
 * Returns a verified token's claims, with each number as its source text. Parsing numbers as doubles could make two long user ids
 * equal.
 */
function exactClaimsIn(token: string): Claims {
  const asSource = (_: string, value: unknown, context?: { readonly source?: string }): unknown =>
    typeof value === 'number' ? context?.source : value;
  return JSON.parse(new TextDecoder().decode(base64url.decode(token.split('.')[1]!)), asSource) as Claims;
}
