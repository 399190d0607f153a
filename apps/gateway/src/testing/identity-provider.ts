/** A fake identity provider, which generates keys, issues tokens, and publishes its public keys. */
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
import { KeyRing, type KeySource } from '@app/nest/access/key-ring';
import { ownLists } from '@app/nest/access/policy';
import { TokenAuthenticator } from '@app/nest/access/token-authenticator';
import type { TestGatewayOptions } from './test-gateway.js';

export const ISSUER = 'https://id.example/';
export const AUDIENCE = 'triptych';

export const RULES = { issuers: [ISSUER], audiences: [AUDIENCE], audienceClaim: 'aud', toleranceS: 5 };

export interface TokenOptions {
  readonly claims?: Readonly<Record<string, unknown>>;
  readonly header?: Partial<JWTHeaderParameters>;
  /** Default: one hour. */
  readonly expiresInS?: number;
  /** Id of the key to sign with. Default: the newest. */
  readonly kid?: string;
}

export class IdentityProvider {
  /** The currently published public keys, by id. */
  readonly #published = new Map<string, JWK>();
  readonly #keys = new Map<string, GenerateKeyPairResult['privateKey']>();
  #newest = '';
  /** Number of times that the gateway has read the keys. */
  readCount = 0;
  /** While this is set, reading the keys fails with this error. */
  failure: Error | null = null;

  constructor(readonly clock: Clock) {}

  static async withKey(clock: Clock): Promise<IdentityProvider> {
    const provider = new IdentityProvider(clock);
    await provider.addKey('k1');
    return provider;
  }

  /** @param isPublished false to hide the key from gateways */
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

  /** Signs claims given as JSON text, for values that JSON.stringify cannot produce. */
  sign(claims: string): Promise<string> {
    return new CompactSign(Buffer.from(claims))
      .setProtectedHeader({ alg: 'ES256', kid: this.#newest })
      .sign(this.#keys.get(this.#newest)!);
  }

  /** Returns the options that enable access control with this provider's keys. */
  async lock(): Promise<Pick<TestGatewayOptions, 'authenticator' | 'accessPolicy'>> {
    const keyRing = new KeyRing(this.source, this.clock, pino({ level: 'silent' }));
    await keyRing.start();
    return { authenticator: new TokenAuthenticator(keyRing, RULES, this.clock), accessPolicy: ownLists };
  }
}
