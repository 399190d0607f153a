/**
 * Keeps the files for TLS on the wire (libs/wire/src/adapters/tls-files.ts) in line with the cluster state. Every store node has the
 * CA's key and signs its own certificate, so no single host is needed for a renewal. A gateway asks any store node.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { type Observable, Subject } from 'rxjs';
import type { IssuedCertificate } from '@app/admin-api';
import { type CertifiedKey, certify, newAuthority } from '@app/certificates';
import { applicationUri, type CertifiedName, certificateUri } from '@app/contracts';
import { replaceFile } from '@app/files';
import type { Clock } from '@app/time';
import type { ClusterState } from './cluster-state.js';
import { revokedNames } from './principals.js';

export const CERTIFICATE_DAYS = 90;
/** Renewal starts 60 days before expiry. It can fail for 30 days before the alert for expiring certificates fires. */
const RENEWAL_MS = 60 * 24 * 60 * 60 * 1000;
/** Certificates that were issued together are renewed up to this share earlier, so that no two zones wait for their disks at once. */
const RENEWAL_SPREAD = 0.001;
/** A placeholder certificate is valid from one day before its creation until one day after. */
const PLACEHOLDER_LIFETIME_MS = 2 * 24 * 60 * 60 * 1000;

/** Signs a certificate on a store node. Returns null if the cluster has no CA. */
export function issue(state: ClusterState, names: readonly (CertifiedName | string)[], nowMs: number): IssuedCertificate | null {
  const [signer] = state.get('authorities') ?? [];
  return signer === undefined ? null : { ...certify(signer, names, nowMs, CERTIFICATE_DAYS), trusted: trustedIn(state) };
}

const trustedIn = (state: ClusterState): string =>
  (state.get('authorities') ?? []).map(({ certificate }) => certificate).join('');

export function writeTlsDirectory(directory: string, { certificate, key, trusted }: IssuedCertificate): void {
  updateFiles(directory, { 'ca.crt': trusted, 'tls.key': key, 'tls.crt': certificate });
}

export class ManagedCertificates {
  readonly #changes$ = new Subject<void>();
  /** Emits after the files have changed. */
  readonly changes$: Observable<void> = this.#changes$.asObservable();
  /** Whether the directory holds only the placeholder certificate, which no other process trusts. */
  hasPlaceholder: boolean;
  #own: X509Certificate;
  #signer: { readonly pem: string; readonly hasSigned: boolean } | null = null;

  /** Ensures that the directory has usable files. A gateway starts with a placeholder certificate, until it reaches a store node. */
  constructor(
    private readonly directory: string,
    private readonly name: CertifiedName,
    private readonly state: ClusterState,
    private readonly clock: Pick<Clock, 'wallMs'>,
  ) {
    const stored = certificateIn(directory);
    if (stored === null) {
      const authority = newAuthority(name.clusterId, clock.wallMs());
      writeTlsDirectory(directory, { ...certify(authority, name, clock.wallMs(), 1), trusted: authority.certificate });
    }
    this.#own = stored ?? certificateIn(directory)!;
    this.hasPlaceholder = stored === null || isPlaceholder(stored, state);
  }

  /** Whether the certificate is near its expiry, is not valid yet, or was not signed by the current CA. */
  get isDue(): boolean {
    const pem = this.state.get('authorities')?.[0]?.certificate;
    if (pem === undefined) return false;
    if (this.#signer?.pem !== pem) this.#signer = { pem, hasSigned: this.#own.checkIssued(new X509Certificate(pem)) };
    return !this.#signer.hasSigned || isNearExpiry(this.#own, this.clock.wallMs());
  }

  /** Writes the trusted CAs, the revoked identities and, if given, a new certificate. */
  write(renewed: CertifiedKey | null = null): void {
    const trusted = trustedIn(this.state);
    const { clusterId } = this.name;
    const credentials = this.state.list('removed').filter(([, { role }]) => role === 'application');
    const revoked = [
      ...revokedNames(this.state, clusterId).map(certificateUri),
      ...credentials.map(([id]) => applicationUri(clusterId, 'credential', id)),
    ];
    const hasChanged = updateFiles(this.directory, {
      ...(trusted !== '' && { 'ca.crt': trusted }),
      'revoked.txt': revoked.map((uri) => `${uri}\n`).join(''),
      ...(renewed !== null && { 'tls.key': renewed.key, 'tls.crt': renewed.certificate }),
    });
    if (renewed !== null)
      [this.#own, this.#signer, this.hasPlaceholder] = [new X509Certificate(renewed.certificate), null, false];
    if (hasChanged) this.#changes$.next();
  }
}

/**
 * Checks the lifetime as well as the issuer, because a process that has lost its state knows no CA, even though its
 * certificate is valid.
 */
const isPlaceholder = (certificate: X509Certificate, state: ClusterState): boolean =>
  certificate.validToDate.getTime() - certificate.validFromDate.getTime() <= PLACEHOLDER_LIFETIME_MS &&
  !state.get('authorities')?.some((authority) => certificate.checkIssued(new X509Certificate(authority.certificate)));

/** Whether a certificate is due for renewal, or is not valid yet. */
export function isNearExpiry(certificate: X509Certificate, nowMs: number): boolean {
  const [fromMs, untilMs] = [certificate.validFromDate.getTime(), certificate.validToDate.getTime()];
  // A certificate never outlives its CA, so its whole lifetime can be shorter than RENEWAL_MS. A short-lived certificate is
  // renewed after a third of its lifetime.
  const marginMs = Math.min(RENEWAL_MS, (2 * (untilMs - fromMs)) / 3);
  // A certificate ends with its signature, which is random.
  const chance = certificate.raw.readUInt16BE(certificate.raw.length - 2) / 0x10000;
  return nowMs < fromMs || untilMs - nowMs < marginMs * (1 + RENEWAL_SPREAD * chance);
}

/** Returns null if the files are missing or do not match, as after a crash during a renewal. */
export function certificateIn(directory: string): X509Certificate | null {
  try {
    const certificate = new X509Certificate(readFileSync(path.join(directory, 'tls.crt')));
    return certificate.checkPrivateKey(createPrivateKey(readFileSync(path.join(directory, 'tls.key')))) ? certificate : null;
  } catch {
    return null;
  }
}

/** Replaces the files whose contents differ. Returns whether there were any. */
export function updateFiles(directory: string, contents: Readonly<Record<string, string>>): boolean {
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  const changed = Object.entries(contents)
    .map(([name, content]) => ({ file: path.join(directory, name), content }))
    .filter(({ file, content }) => !existsSync(file) || readFileSync(file, 'utf8') !== content);
  for (const { file, content } of changed) replaceFile(file, content);
  return changed.length > 0;
}
