/**
 * Issues the tokens of a local cluster that was started with `--auth`, in place of an identity provider. The private key stays in the data
 * directory; gateways get the public one. It is kept over restarts, so that tokens stay valid until they expire.
 */
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { exportJWK, generateKeyPair, importJWK, type JWK, SignJWT } from 'jose';
import { ID_PATTERN } from '@app/contracts';
import { PRIVATE_KEY_FILE, type TokenRequest } from '@app/cluster-admin';
import { CommandError } from '@app/terminal';

export const PUBLIC_KEYS_FILE = 'auth.keys.json';

const ALGORITHM = 'ES256';
const ISSUER = 'triptych-local';
const VALID_FOR = '1 day';

export class LocalIssuer {
  private constructor(
    private readonly key: JWK,
    /** The settings that make gateways accept these tokens. */
    readonly settings: Readonly<Record<string, string>>,
  ) {}

  /** Whether the cluster was locked before. It stays so, since a forgotten flag must not open it. */
  static isIn(directory: string): boolean {
    return existsSync(path.join(directory, PRIVATE_KEY_FILE));
  }

  /** @param directory the cluster's data directory   @param clusterId the audience, so that no other local cluster accepts the tokens */
  static async open(directory: string, clusterId: string): Promise<LocalIssuer> {
    const file = path.join(directory, PRIVATE_KEY_FILE);
    if (!existsSync(file)) write(file, await newKey());
    const key = JSON.parse(readFileSync(file, 'utf8')) as JWK;
    const { d: _, ...publicKey } = key;
    const keysFile = path.join(directory, PUBLIC_KEYS_FILE);
    write(keysFile, { keys: [publicKey] });
    const accepted = { TRIPTYCH_AUTH_KEYS: keysFile, TRIPTYCH_AUTH_ISSUER: ISSUER, TRIPTYCH_AUTH_AUDIENCE: clusterId };
    // The environment may have the names of another issuer's claims.
    const claims = { TRIPTYCH_AUTH_AUDIENCE_CLAIM: 'aud', TRIPTYCH_AUTH_USER_CLAIM: 'sub', TRIPTYCH_AUTH_ROLES_CLAIM: 'roles' };
    return new LocalIssuer(key, { ...accepted, ...claims });
  }

  /** @throws CommandError if the user's name is no id */
  async tokenFor({ user, role }: TokenRequest): Promise<string> {
    if (!ID_PATTERN.test(user)) throw new CommandError('a user id has 1 to 128 characters of A-Z a-z 0-9 . _ ~ -');
    return new SignJWT(role === undefined ? {} : { roles: [`triptych-${role}`] })
      .setProtectedHeader({ alg: ALGORITHM, kid: this.key.kid! })
      .setSubject(user)
      .setIssuer(ISSUER)
      .setAudience(this.settings['TRIPTYCH_AUTH_AUDIENCE']!)
      .setIssuedAt()
      .setExpirationTime(VALID_FOR)
      .sign(await importJWK(this.key, ALGORITHM));
  }
}

async function newKey(): Promise<JWK> {
  const { privateKey } = await generateKeyPair(ALGORITHM, { extractable: true });
  return { ...(await exportJWK(privateKey)), alg: ALGORITHM, kid: 'local' };
}

/** Atomically, readable by its owner only. */
function write(file: string, content: object): void {
  writeFileSync(`${file}.next`, `${JSON.stringify(content)}\n`, { mode: 0o600, flush: true });
  renameSync(`${file}.next`, file);
}
