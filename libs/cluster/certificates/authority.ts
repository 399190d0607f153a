/**
 * The certificate authority of a cluster, which signs a certificate for each process. Every certificate is X.509 version 3 with
 * ECDSA P-256 (RFC 5280 and 5480). That one form is encoded here, because the libraries for it would add about twenty packages.
 * RSA would make every handshake several times as expensive.
 */
import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  randomBytes,
  sign,
  X509Certificate,
  type KeyObject,
} from 'node:crypto';
import { certificateUri, type CertifiedName } from '@app/contracts';
import { bitString, element, numbered, oid, sequence, Tag, time } from './der.js';

/** Both fields are PEM. */
export interface CertifiedKey {
  readonly certificate: string;
  readonly key: string;
}

const DAY_MS = 24 * 60 * 60 * 1000;
const AUTHORITY_DAYS = 3650;
/** Certificates are backdated to allow for clock skew. */
const BACKDATED_MS = DAY_MS;

const ECDSA_WITH_SHA256 = sequence(oid('1.2.840.10045.4.3.2'));
const COMMON_NAME = '2.5.4.3';
const SERVER_AND_CLIENT = sequence(oid('1.3.6.1.5.5.7.3.1'), oid('1.3.6.1.5.5.7.3.2'));
const TRUE = element(Tag.boolean, Buffer.from([0xff]));

export function newAuthority(clusterId: string, nowMs: number, untilMs?: number): CertifiedKey {
  // The name is unique, so that processes can trust an old and a new authority at the same time.
  return authorityOf(`Triptych authority ${randomBytes(8).toString('hex')}`, newKeys().privateKey, clusterId, nowMs, untilMs);
}

/**
 * Creates a CA that is valid at any time (RFC 5280, 4.1.2.5), and is retired only by a rotation. Its expiry, or a wrong clock on the
 * node that creates it, would otherwise disconnect all zones at once.
 */
export const newManagedAuthority = (clusterId: string): CertifiedKey =>
  newAuthority(clusterId, BACKDATED_MS, Date.parse('9999-12-31T23:59:59Z'));

/** Reissues the authority's own certificate from the current time. Certificates that it has signed remain valid. */
export const redatedAuthority = ({ certificate, key }: CertifiedKey, clusterId: string, nowMs: number): CertifiedKey =>
  authorityOf(nameIn(new X509Certificate(certificate)), createPrivateKey(key), clusterId, nowMs);

function authorityOf(
  name: string,
  key: KeyObject,
  clusterId: string,
  nowMs: number,
  untilMs: number = nowMs + AUTHORITY_DAYS * DAY_MS,
): CertifiedKey {
  const certificate = signed({
    issuer: { name, key },
    subject: { name, key: createPublicKey(key), uris: [certificateUri({ clusterId })] },
    ...{ nowMs, untilMs, isAuthority: true },
  });
  return { certificate, key: pemOf(key) };
}

/** Returns the name by which `TlsState` refers to an authority. */
export const authorityNameOf = ({ certificate }: CertifiedKey): string => new X509Certificate(certificate).subject;

const nameIn = ({ subject }: X509Certificate): string => subject.replace('CN=', '');

/** Issues a client and server certificate for a new key, with one or more names or URIs. It never outlives the authority. */
export function certify(
  authority: CertifiedKey,
  names: CertifiedName | readonly (CertifiedName | string)[],
  nowMs: number,
  days: number,
): CertifiedKey {
  const issuer = new X509Certificate(authority.certificate);
  const { privateKey, publicKey } = newKeys();
  const certificate = signed({
    issuer: { name: nameIn(issuer), key: createPrivateKey(authority.key) },
    subject: {
      name: 'Triptych process',
      key: publicKey,
      uris: [names].flat().map((name) => (typeof name === 'string' ? name : certificateUri(name))),
    },
    ...{ nowMs, untilMs: Math.min(nowMs + days * DAY_MS, Date.parse(issuer.validTo)), isAuthority: false },
  });
  return { certificate, key: pemOf(privateKey) };
}

/** Creates a key for the admin API. Its certificate is self-signed, and exists only because TLS requires one. */
export function newCredential(nowMs: number): CertifiedKey {
  const { privateKey, publicKey } = newKeys();
  const name = 'Triptych credential';
  const certificate = signed({
    issuer: { name, key: privateKey },
    subject: { name, key: publicKey, uris: ['triptych:credential'] },
    ...{ nowMs, untilMs: nowMs + AUTHORITY_DAYS * DAY_MS, isAuthority: false },
  });
  return { certificate, key: pemOf(privateKey) };
}

/** Returns the SHA-256 hash of a certificate's public key (SPKI), in base64url. */
export function fingerprintOf(certificate: string | X509Certificate): string {
  const { publicKey } = typeof certificate === 'string' ? new X509Certificate(certificate) : certificate;
  return createHash('sha256')
    .update(publicKey.export({ type: 'spki', format: 'der' }))
    .digest('base64url');
}

interface Contents {
  readonly issuer: { readonly name: string; readonly key: KeyObject };
  readonly subject: { readonly name: string; readonly key: KeyObject; readonly uris: readonly string[] };
  readonly nowMs: number;
  readonly untilMs: number;
  readonly isAuthority: boolean;
}

function signed({ issuer, subject, nowMs, untilMs, isAuthority }: Contents): string {
  const extensions = [
    extension('2.5.29.19', isAuthority ? sequence(TRUE, integer(Buffer.from([0]))) : sequence(), { isCritical: true }),
    // Key usage: an authority signs certificates and revocation lists, and a process signs handshakes.
    extension('2.5.29.15', isAuthority ? bitString(Buffer.from([0x06]), 1) : bitString(Buffer.from([0x80]), 7), {
      isCritical: true,
    }),
    ...(isAuthority ? [] : [extension('2.5.29.37', SERVER_AND_CLIENT)]),
    extension('2.5.29.17', sequence(...subject.uris.map((uri) => element(numbered(6, false), Buffer.from(uri, 'latin1'))))),
    extension('2.5.29.14', element(Tag.octetString, idOf(subject.key))),
    extension('2.5.29.35', sequence(element(numbered(0, false), idOf(createPublicKey(issuer.key))))),
  ];
  const contents = sequence(
    element(numbered(0, true), integer(Buffer.from([2]))),
    // The serial number must be positive.
    integer(Buffer.concat([Buffer.from([1]), randomBytes(15)])),
    ECDSA_WITH_SHA256,
    nameOf(issuer.name),
    sequence(time(new Date(nowMs - BACKDATED_MS)), time(new Date(untilMs))),
    nameOf(subject.name),
    subject.key.export({ type: 'spki', format: 'der' }),
    element(numbered(3, true), sequence(...extensions)),
  );
  return new X509Certificate(sequence(contents, ECDSA_WITH_SHA256, bitString(sign('sha256', contents, issuer.key)))).toString();
}

const integer = (bytes: Uint8Array): Buffer => element(Tag.integer, bytes);
const nameOf = (commonName: string): Buffer =>
  sequence(element(Tag.set, sequence(oid(COMMON_NAME), element(Tag.utf8String, Buffer.from(commonName)))));
const extension = (id: string, value: Uint8Array, { isCritical = false } = {}): Buffer =>
  sequence(oid(id), ...(isCritical ? [TRUE] : []), element(Tag.octetString, value));
/** Returns the identifier by which certificates refer to a key. */
const idOf = (key: KeyObject): Buffer =>
  createHash('sha256')
    .update(key.export({ type: 'spki', format: 'der' }))
    .digest()
    .subarray(0, 20);

const newKeys = (): { privateKey: KeyObject; publicKey: KeyObject } => generateKeyPairSync('ec', { namedCurve: 'P-256' });
const pemOf = (key: KeyObject): string => key.export({ type: 'pkcs8', format: 'pem' }) as string;
