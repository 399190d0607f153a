/** Issues tokens as an identity provider would, with keys of its own, and tells the gateway its public ones. */
import {
  CompactSign,
  exportJWK,
  generateKeyPair,
  type GenerateKeyPairResult,
  type JWK,
  type JWTHeaderParameters,
  SignJWT,
} from 'jose';
import { pino } from 'pino';
import type { Clock } from '@app/time';
import { KeyRing, type KeySource } from '../access/key-ring.js';
import { ownLists } from '../access/policy.js';
import { TokenAuthenticator } from '../access/token-authenticator.js';
import type { GatewayPorts } from '../gateway-ports.js';

export const ISSUER = 'https://id.example/';
export const AUDIENCE = 'triptych';

export const RULES = { issuers: [ISSUER], audiences: [AUDIENCE], audienceClaim: 'aud', toleranceS: 5 };

export interface TokenOptions {
  readonly claims?: Readonly<Record<string, unknown>>;
  readonly header?: Partial<JWTHeaderParameters>;
  /** From now. Default: an hour. */
  readonly expiresInS?: number;
  /** Id of the key to sign with. Default: the newest. */
  readonly kid?: string;
}

export class IdentityProvider {
  /** Public keys by id, as it tells them now. */
  readonly #published = new Map<string, JWK>();
  readonly #keys = new Map<string, GenerateKeyPairResult['privateKey']>();
  #newest = '';
  /** How often the gateway has asked for the keys. */
  readCount = 0;
  /** While set, asking for the keys fails with it. */
  failure: Error | null = null;

  constructor(readonly clock: Clock) {}

  static async withKey(clock: Clock): Promise<IdentityProvider> {
    const provider = new IdentityProvider(clock);
    await provider.addKey('k1');
    return provider;
  }

  /** @param isPublished false for a key that gateways do not learn of */
  async addKey(kid: string, isPublished = true): Promise<void> {
    const { publicKey, privateKey } = await generateKeyPair('ES256');
    this.#keys.set(kid, privateKey);
    this.#newest = kid;
    if (isPublished) this.#published.set(kid, { ...(await exportJWK(publicKey)), kid, alg: 'ES256' });
  }

  withdraw(kid: string): void {
    this.#published.delete(kid);
  }

  get keySet(): string {
    return JSON.stringify({ keys: [...this.#published.values()] });
  }

  get source(): KeySource {
    return {
      name: 'TRIPTYCH_AUTH_KEYS (test)',
      everyMs: 300_000,
      read: async () => {
        this.readCount++;
        if (this.failure !== null) throw this.failure;
        return this.keySet;
      },
    };
  }

  tokenFor(
    user: string,
    { claims = {}, header = {}, expiresInS = 3_600, kid = this.#newest }: TokenOptions = {},
  ): Promise<string> {
    const nowS = Math.floor(this.clock.wallMs() / 1_000);
    return new SignJWT({ sub: user, iss: ISSUER, aud: AUDIENCE, iat: nowS, exp: nowS + expiresInS, ...claims })
      .setProtectedHeader({ alg: 'ES256', kid, ...header })
      .sign(this.#keys.get(kid)!);
  }

  /** For claims that JSON.stringify cannot write. @param claims JSON */
  sign(claims: string): Promise<string> {
    return new CompactSign(Buffer.from(claims))
      .setProtectedHeader({ alg: 'ES256', kid: this.#newest })
      .sign(this.#keys.get(this.#newest)!);
  }

  /** What locks a gateway with this provider's keys. */
  async lock(): Promise<Pick<GatewayPorts, 'authenticator' | 'accessPolicy'>> {
    const keyRing = new KeyRing(this.source, this.clock, pino({ level: 'silent' }));
    await keyRing.start();
    return { authenticator: new TokenAuthenticator(keyRing, RULES, this.clock), accessPolicy: ownLists };
  }
}
