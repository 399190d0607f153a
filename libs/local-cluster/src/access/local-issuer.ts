/**
 * Issues access tokens for a local cluster that was started with `--auth`, in place of an identity provider. The private key is kept
 * in the data directory, so tokens remain valid after a restart. Gateways receive only the public key.
 */
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { exportJWK, generateKeyPair, importJWK, type JWK, SignJWT } from 'jose';
import { PRIVATE_KEY_FILE, type TokenRequest } from '@app/cluster-admin';
import { ID_PATTERN } from '@app/contracts';
import { replaceFile } from '@app/files';
import { CommandError } from '@app/terminal';

export const PUBLIC_KEYS_FILE = 'auth.keys.json';

const ALGORITHM = 'ES256';
const ISSUER = 'triptych-local';
const VALID_FOR = '1 day';

export const hasIssuerKey = (directory: string): boolean => existsSync(path.join(directory, PRIVATE_KEY_FILE));

/**
 * Returns a function that issues tokens, and the environment variables that make gateways accept those tokens.
 * @param storeId the audience of the tokens, so that every region accepts them and other local clusters reject them
 */
export async function openIssuer(directory: string, storeId: string) {
  const file = path.join(directory, PRIVATE_KEY_FILE);
  if (!existsSync(file)) {
    const { privateKey } = await generateKeyPair(ALGORITHM, { extractable: true });
    replaceFile(file, `${JSON.stringify({ ...(await exportJWK(privateKey)), alg: ALGORITHM, kid: 'local' })}\n`);
  }
  const key = JSON.parse(readFileSync(file, 'utf8')) as JWK;
  const { d: _, ...publicKey } = key;
  const keysFile = path.join(directory, PUBLIC_KEYS_FILE);
  replaceFile(keysFile, `${JSON.stringify({ keys: [publicKey] })}\n`);
  const issuer = { TRIPTYCH_AUTH_KEYS: keysFile, TRIPTYCH_AUTH_ISSUER: ISSUER, TRIPTYCH_AUTH_AUDIENCE: storeId };
  // These override any claim names that the environment sets for another issuer.
  const claims = {
    TRIPTYCH_AUTH_AUDIENCE_CLAIM: 'aud',
    TRIPTYCH_AUTH_USER_CLAIM: 'sub',
    TRIPTYCH_AUTH_ROLES_CLAIM: 'roles',
    TRIPTYCH_AUTH_PROFILES_CLAIM: 'profiles',
  };
  const tokenFor = async ({ user, role, profiles = [] }: TokenRequest): Promise<string> => {
    if (![user, ...profiles].every((id) => ID_PATTERN.test(id)))
      throw new CommandError('a user id has 1 to 128 characters of A-Z a-z 0-9 . _ ~ -');
    return new SignJWT({
      ...(role && { roles: [`triptych-${role}`] }),
      ...(profiles.length > 0 && { profiles }),
      sub: user,
      iss: ISSUER,
      aud: storeId,
    })
      .setProtectedHeader({ alg: ALGORITHM, kid: key.kid! })
      .setIssuedAt()
      .setExpirationTime(VALID_FOR)
      .sign(await importJWK(key, ALGORITHM));
  };
  return { variables: { ...issuer, ...claims }, tokenFor };
}
