/**
 * Checks bearer tokens: JSON Web Tokens that an identity provider has signed. A token that was checked lately is only looked up, so it costs
 * a request next to nothing. Only signatures with a public key count; with a shared key, every gateway could issue tokens.
 *
 * Sources: RFC 7519 (JWT), RFC 6750 (bearer tokens), RFC 8725 (best practices: fixed issuers, audiences and algorithms).
 */
import { base64url, decodeJwt, decodeProtectedHeader, errors, jwtVerify, type JWTPayload, type JWTVerifyOptions } from 'jose';
import { TriptychError } from '@app/contracts';
import type { Clock } from '@app/time';
import type { Authenticator, Caller } from './caller.js';
import { claimAt } from './claim-path.js';
import { type ClaimRules, type Claims, holderOf, rolesIn } from './claims.js';
import type { KeyRing, KeySet } from './key-ring.js';
import { tokenRejected, truncated } from './access-failures.js';
import { rejectionOf } from './token-faults.js';

export interface TokenRules extends ClaimRules {
  /** A token must have one of these as `iss`. Compared exactly. */
  readonly issuers: readonly string[];
  /** A token must have one of these in `audienceClaim`. */
  readonly audiences: readonly string[];
  readonly audienceClaim: string;
  /** How far the clocks of issuer and gateway may differ, s. */
  readonly toleranceS: number;
}

const ALGORITHMS = ['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512', 'ES256', 'ES384', 'ES512', 'EdDSA', 'Ed25519'];
/** Characters. Longer tokens are checked each time, so that the memory of those remembered is bounded. */
const REMEMBERED_LENGTH_MAX = 4_096;
const REMEMBERED_MAX = 10_000;

interface Remembered {
  readonly caller: Caller;
  /** The keys that it was checked with. Once they change, it is checked again. */
  readonly keys: KeySet;
}

export class TokenAuthenticator implements Authenticator {
  /** By token, the oldest first. */
  readonly #remembered = new Map<string, Remembered>();

  constructor(
    private readonly keyRing: KeyRing,
    private readonly rules: TokenRules,
    private readonly clock: Clock,
  ) {}

  identify(authorization: string | undefined): Caller | Promise<Caller> {
    if (!authorization) throw new TriptychError('AUTHENTICATION_REQUIRED', 'this needs a bearer token');
    const token = tokenIn(authorization);
    if (token === undefined)
      throw new TriptychError('AUTHENTICATION_REQUIRED', 'expected the header Authorization: Bearer TOKEN');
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
    if (token.length <= REMEMBERED_LENGTH_MAX) {
      const [oldest] = this.#remembered.keys();
      if (this.#remembered.size >= REMEMBERED_MAX) this.#remembered.delete(oldest!);
      this.#remembered.set(token, { caller, keys });
    }
    return caller;
  }

  #requireAudience(claims: Claims): void {
    const { audienceClaim: claim, audiences: expected } = this.rules;
    const actual = claimAt(claims, claim);
    if (expected.some((audience) => [actual].flat().includes(audience))) return;
    const reason = actual === undefined ? `the token has no claim "${claim}"` : 'the token is for another audience';
    throw tokenRejected(reason, { claim, expected, actual });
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
    if (keys === null) throw new TriptychError('GATEWAY_STARTING', 'this gateway has no keys yet to check tokens with');
    try {
      return { payload: await this.#payloadOf(token, keys), keys };
    } catch (error) {
      if (isKeyUnknown(error, token) && !isRepeated) {
        const isRead = await this.keyRing.refresh();
        if (this.keyRing.current !== keys) return this.#verified(token, true);
        if (!isRead && this.#mayHaveNewKey(token))
          throw new TriptychError('GATEWAY_STARTING', 'this gateway could not read the key yet that the token is signed with');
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
   * Whether the key of this token may be newer than ours. Only a guess from claims that anybody can write, since nobody gets in by it. If it
   * cannot be, the holder needs another token, and must learn that even while made-up keys use up all readings.
   */
  #mayHaveNewKey(token: string): boolean {
    const { iss = '', exp = 0, iat = Infinity } = claimsIn(token);
    const isAfter = (timeS: number, ms: number): boolean => (timeS + this.rules.toleranceS) * 1_000 > ms;
    return this.rules.issuers.includes(iss) && isAfter(exp, this.clock.wallMs()) && isAfter(iat, this.keyRing.readAtMs);
  }

  /** Checks a token with the key that it names, or with each key in turn if several may be meant. Rejects with an error of jose. */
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

/** Without a key id, a wrong signature may mean that the key is a new one. */
const isKeyUnknown = (error: unknown, token: string): boolean =>
  error instanceof errors.JWKSNoMatchingKey ||
  (error instanceof errors.JWSSignatureVerificationFailed && decodeProtectedHeader(token).kid === undefined);

/** What a token says that nobody has checked; empty if there is none. */
export const unverifiedClaims = (authorization = ''): Claims => claimsIn(tokenIn(authorization) ?? '');

/** Unverified; empty if they cannot be read. */
function claimsIn(token: string): JWTPayload {
  try {
    return decodeJwt(token);
  } catch {
    return {};
  }
}

/**
 * The claims of a verified token, with each number as its source text. Parsing long ids as doubles could give two users the same
 * id.
 */
function exactClaimsIn(token: string): Claims {
  const asSource = (_: string, value: unknown, context?: { readonly source?: string }): unknown =>
    typeof value === 'number' ? context?.source : value;
  return JSON.parse(new TextDecoder().decode(base64url.decode(token.split('.')[1]!)), asSource) as Claims;
}
