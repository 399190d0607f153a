/**
 * The certificate authority of a cluster, which signs a certificate for each process. Every certificate is X.509 version 3 with
 * ECDSA P-256 (RFC 5280 and 5480). RSA would make every handshake several times as expensive. @peculiar/x509 is not used,
 * because it signs asynchronously, and simulated code issues certificates.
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
import { AsnConvert, OctetString } from '@peculiar/asn1-schema';
import * as x509 from '@peculiar/asn1-x509';
import { certificateUri, type CertifiedName } from '@app/contracts';

/** Both fields are PEM. */
export interface CertifiedKey {
  readonly certificate: string;
  readonly key: string;
}

const DAY_MS = 24 * 60 * 60 * 1000;
const AUTHORITY_DAYS = 3650;
/** Certificates are backdated to allow for clock skew. */
const BACKDATED_MS = DAY_MS;

const ECDSA_WITH_SHA256 = '1.2.840.10045.4.3.2';
const COMMON_NAME = '2.5.4.3';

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
    ...{ nowMs, untilMs: Math.min(nowMs + days * DAY_MS, issuer.validToDate.getTime()), isAuthority: false },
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
  return createHash('sha256').update(spkiOf(publicKey)).digest('base64url');
}

interface Contents {
  readonly issuer: { readonly name: string; readonly key: KeyObject };
  readonly subject: { readonly name: string; readonly key: KeyObject; readonly uris: readonly string[] };
  readonly nowMs: number;
  readonly untilMs: number;
  readonly isAuthority: boolean;
}

function signed({ issuer, subject, nowMs, untilMs, isAuthority }: Contents): string {
  const { keyCertSign, cRLSign, digitalSignature } = x509.KeyUsageFlags;
  const uris = subject.uris.map((uri) => new x509.GeneralName({ uniformResourceIdentifier: uri }));
  const keyIdentifier = new x509.KeyIdentifier(idOf(createPublicKey(issuer.key)));
  const purposes = new x509.ExtendedKeyUsage([x509.id_kp_serverAuth, x509.id_kp_clientAuth]);
  const signatureAlgorithm = new x509.AlgorithmIdentifier({ algorithm: ECDSA_WITH_SHA256 });
  const tbsCertificate = new x509.TBSCertificate({
    version: x509.Version.v3,
    // The serial number must be positive.
    serialNumber: Uint8Array.of(1, ...randomBytes(15)).buffer,
    signature: signatureAlgorithm,
    issuer: nameOf(issuer.name),
    validity: new x509.Validity({ notBefore: wholeSecondOf(nowMs - BACKDATED_MS), notAfter: wholeSecondOf(untilMs) }),
    subject: nameOf(subject.name),
    subjectPublicKeyInfo: AsnConvert.parse(spkiOf(subject.key), x509.SubjectPublicKeyInfo),
    extensions: new x509.Extensions([
      extension(
        x509.id_ce_basicConstraints,
        new x509.BasicConstraints(isAuthority ? { cA: true, pathLenConstraint: 0 } : {}),
        true,
      ),
      extension(x509.id_ce_keyUsage, new x509.KeyUsage(isAuthority ? keyCertSign | cRLSign : digitalSignature), true),
      ...(isAuthority ? [] : [extension(x509.id_ce_extKeyUsage, purposes)]),
      extension(x509.id_ce_subjectAltName, new x509.SubjectAlternativeName(uris)),
      extension(x509.id_ce_subjectKeyIdentifier, new x509.SubjectKeyIdentifier(idOf(subject.key))),
      extension(x509.id_ce_authorityKeyIdentifier, new x509.AuthorityKeyIdentifier({ keyIdentifier })),
    ]),
  });
  const signatureValue = Uint8Array.from(sign('sha256', derOf(tbsCertificate), issuer.key)).buffer;
  return new X509Certificate(derOf(new x509.Certificate({ tbsCertificate, signatureAlgorithm, signatureValue }))).toString();
}

function nameOf(commonName: string): x509.Name {
  const value = new x509.AttributeValue({ utf8String: commonName });
  return new x509.Name([new x509.RelativeDistinguishedName([new x509.AttributeTypeAndValue({ type: COMMON_NAME, value })])]);
}

const extension = (extnID: string, value: object, critical = false): x509.Extension =>
  new x509.Extension({ extnID, critical, extnValue: new OctetString(derOf(value)) });
const derOf = (value: object): Buffer => Buffer.from(AsnConvert.serialize(value));
/** RFC 5280 forbids fractions of a second. */
const wholeSecondOf = (ms: number): Date => new Date(Math.floor(ms / 1_000) * 1_000);
const spkiOf = (key: KeyObject): Buffer => key.export({ type: 'spki', format: 'der' });
/** Returns the identifier by which certificates refer to a key. */
const idOf = (key: KeyObject): Buffer => createHash('sha256').update(spkiOf(key)).digest().subarray(0, 20);

const newKeys = (): { privateKey: KeyObject; publicKey: KeyObject } => generateKeyPairSync('ec', { namedCurve: 'P-256' });
const pemOf = (key: KeyObject): string => key.export({ type: 'pkcs8', format: 'pem' }) as string;
