/**
 * An application's credential has the form `triptych-application.ADDRESSES.ID.SECRET`. ADDRESSES are admin ports of store nodes, in
 * base64url, and SECRET is an Ed25519 key. The cluster keeps only the public key, so a removed store node cannot enroll with it.
 */
import { createHmac, createPrivateKey, createPublicKey, type KeyObject, sign, verify } from 'node:crypto';
import { type Address, ConfigurationError, readAddresses, textOfAddresses } from '@app/environment';

export interface ApplicationCredential {
  readonly addresses: readonly Address[];
  /** 16 hexadecimal digits. */
  readonly id: string;
  /** 64 hexadecimal digits. */
  readonly secret: string;
}

/** What the store nodes keep of a credential. */
export interface CredentialVerifier {
  readonly publicKey: string;
  /** With this key, a store node proves to a new replica that it belongs to the cluster. */
  readonly serverSecret: string;
}

const CREDENTIAL = /^triptych-application\.([\w-]{1,4000})\.([0-9a-f]{16})\.([0-9a-f]{64})$/;
/** The PKCS #8 encoding of an Ed25519 key, up to its 32 bytes (RFC 8410). */
const KEY_PREFIX = '302e020100300506032b657004220420';

export const textOfCredential = ({ addresses, id, secret }: ApplicationCredential): string =>
  `triptych-application.${Buffer.from(textOfAddresses(addresses)).toString('base64url')}.${id}.${secret}`;

/**
 * Ignores whitespace and quotes, which copying can add.
 * @param source where the text comes from, for the error
 * @throws ConfigurationError, whose message does not repeat the text
 */
export function readCredential(text: string, source: string): ApplicationCredential {
  const [, encoded = '', id, secret] = CREDENTIAL.exec(text.replaceAll(/[\s"'`‘’“”]/g, '')) ?? [];
  const decoded = Buffer.from(encoded, 'base64url').toString();
  const addresses = /^[\w.,:%[\]-]+$/.test(decoded) ? readAddresses(decoded) : undefined;
  if (addresses !== undefined) return { addresses, id: id!, secret: secret! };
  throw new ConfigurationError(
    `${source} does not hold an application's credential: copy the whole line that triptych invite --application printed`,
  );
}

const privateKeyOf = (secret: string): KeyObject =>
  createPrivateKey({ key: Buffer.from(KEY_PREFIX + secret, 'hex'), format: 'der', type: 'pkcs8' });

export const verifierOf = (secret: string): CredentialVerifier => ({
  publicKey: createPublicKey(privateKeyOf(secret)).export({ format: 'jwk' }).x!,
  serverSecret: createHmac('sha256', secret).update('triptych application server').digest('hex'),
});

const statementOf = (replicaKey: string): Buffer => Buffer.from(`triptych replica\n${replicaKey}`);

/** Signs the fingerprint of a replica's TLS key. The signature is useless to anyone who lacks that key. */
export const signatureOf = (secret: string, replicaKey: string): string =>
  sign(null, statementOf(replicaKey), privateKeyOf(secret)).toString('base64url');

export function isSignature(signature: string, { publicKey: x }: CredentialVerifier, replicaKey: string): boolean {
  const key = createPublicKey({ key: { kty: 'OKP', crv: 'Ed25519', x }, format: 'jwk' });
  return verify(null, statementOf(replicaKey), key, Buffer.from(signature, 'base64url'));
}
