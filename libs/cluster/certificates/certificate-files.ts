/**
 * Issues and renews the certificates of a cluster in a directory:
 *
 *     ca.key               signs certificates; needed only here
 *     ca.crt               the authority's certificate
 *     store/a1/            the files for store node a1; TRIPTYCH_TLS_DIR points to this folder or to a copy
 *       ca.crt tls.crt tls.key
 *
 * Kubernetes and cert-manager use the same three names for the files of a TLS secret.
 */
import { X509Certificate } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { certificateUri, ID_PATTERN, isSystemFile, type CertifiedName } from '@app/contracts';
import { replaceFile } from '@app/files';
import { CommandError } from '@app/terminal';
import { readAuthorities, writeAuthorities } from './authority-files.js';
import { certify, newAuthority, redatedAuthority, type CertifiedKey } from './authority.js';

export type ProcessName = Pick<CertifiedName, 'role' | 'name'>;

export interface CertificatesWanted {
  /** Created if it does not exist. */
  readonly directory: string;
  /** Defaults to the cluster of the authority in the directory. */
  readonly clusterId?: string;
  /** Processes that need a certificate. Existing certificates are renewed when due, even if they are not listed. */
  readonly processes: readonly ProcessName[];
  /** The current time, in ms since 1970. */
  readonly nowMs: number;
  /** The validity period of new certificates. Defaults to 365. */
  readonly days?: number;
  /** Renews all certificates, even those that are not due. Defaults to false. */
  readonly renewAll?: boolean;
}

export interface MadeCertificate {
  /** For example `store/a1`. */
  readonly process: string;
  readonly directory: string;
  readonly validUntil: Date;
  readonly change: 'made' | 'renewed' | 'kept';
}

const DAYS = 365;
const ROLE = /^[a-z][a-z-]{0,31}$/;

/** Returns the folder of one process. */
export const certificateDirectory = (directory: string, { role, name }: ProcessName): string => path.join(directory, role, name);

/**
 * Issues missing certificates. Renews a certificate if it is not valid yet, has at most a third of its validity period left, or
 * was not issued by the current signing authority.
 * @throws CommandError if a name is malformed, or the directory belongs to another cluster or has no signing key
 */
export function makeCertificates(wanted: CertificatesWanted): MadeCertificate[] {
  const { directory, nowMs, days = DAYS, renewAll = false } = wanted;
  const { authorities, clusterId } = authoritiesIn(wanted);
  const authority = authorities[0]!;
  const { publicKey } = new X509Certificate(authority.certificate);
  const made: MadeCertificate[] = [];
  for (const process of allProcesses(wanted)) {
    const own = certificateDirectory(directory, process);
    const existing = certificateIn(own);
    const isKept = existing !== null && !renewAll && !isDue(existing, nowMs) && existing.verify(publicKey);
    // The authority may have been replaced, or an earlier run interrupted.
    writeIfOther(path.join(own, 'ca.crt'), authorities.map(({ certificate }) => certificate).join(''));
    if (!isKept) {
      const { certificate, key } = certify(authority, { clusterId, ...process }, nowMs, days);
      writeIfOther(path.join(own, 'tls.key'), key);
      writeIfOther(path.join(own, 'tls.crt'), certificate);
    }
    const validUntil = certificateIn(own)!.validToDate;
    const change = isKept ? 'kept' : existing === null ? 'made' : 'renewed';
    made.push({ process: `${process.role}/${process.name}`, directory: own, validUntil, change });
  }
  return made;
}

function authoritiesIn({ directory, clusterId, nowMs }: CertificatesWanted): { authorities: CertifiedKey[]; clusterId: string } {
  if (!existsSync(path.join(directory, 'ca.crt'))) {
    if (clusterId === undefined)
      throw new CommandError(`${directory} has no certificate authority yet: specify the cluster id with --cluster`);
    if (!ID_PATTERN.test(clusterId))
      throw new CommandError(
        `${JSON.stringify(clusterId)} is not a valid cluster id: expected 1 to 128 characters of A-Z a-z 0-9 . _ ~ -`,
      );
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    writeAuthorities(directory, [newAuthority(clusterId, nowMs)]);
  }
  const authorities = readAuthorities(directory);
  const authority = authorities[0]!;
  const prefix = `URI:${certificateUri({ clusterId: '' })}`;
  const own = new X509Certificate(authority.certificate).subjectAltName?.slice(prefix.length) ?? '';
  if (clusterId !== undefined && clusterId !== own)
    throw new CommandError(`${directory} has the certificates of cluster ${own}, not of ${clusterId}: choose another directory`);
  if (isFromFuture(new X509Certificate(authority.certificate), nowMs)) {
    authorities[0] = redatedAuthority(authority, own, nowMs);
    writeAuthorities(directory, authorities);
  }
  return { authorities, clusterId: own };
}

/** Returns the processes that have a folder, followed by the new ones. */
function allProcesses({ directory, processes }: CertificatesWanted): ProcessName[] {
  const wrong = processes.find(({ role, name }) => !ROLE.test(role) || !ID_PATTERN.test(name) || /^\.+$/.test(name));
  if (wrong !== undefined)
    throw new CommandError(
      `${JSON.stringify(`${wrong.role}/${wrong.name}`)} is not a valid process: expected ROLE/NAME, such as store/a1 or gateway/gateway-a`,
    );
  const foldersIn = (at: string): string[] =>
    readdirSync(at, { withFileTypes: true }).flatMap((entry) =>
      entry.isDirectory() && !isSystemFile(entry.name) ? [entry.name] : [],
    );
  const known = foldersIn(directory).flatMap((role) => foldersIn(path.join(directory, role)).map((name) => ({ role, name })));
  const isNew = (one: ProcessName): boolean => !known.some(({ role, name }) => role === one.role && name === one.name);
  return [...known, ...processes.filter(isNew)];
}

function certificateIn(directory: string): X509Certificate | null {
  try {
    return new X509Certificate(readFileSync(path.join(directory, 'tls.crt')));
  } catch {
    return null;
  }
}

/** Whether the certificate was issued while the clock was ahead, so that no peer accepts it yet. */
const isFromFuture = ({ validFrom }: X509Certificate, nowMs: number): boolean => Date.parse(validFrom) > nowMs;

function isDue(certificate: X509Certificate, nowMs: number): boolean {
  const [fromMs, toMs] = [certificate.validFromDate.getTime(), certificate.validToDate.getTime()];
  return isFromFuture(certificate, nowMs) || toMs - nowMs <= (toMs - fromMs) / 3;
}

/** Replaces a file atomically. A reader that finds a mismatched key and certificate tries again. */
function writeIfOther(file: string, text: string): void {
  if (existsSync(file) && readFileSync(file, 'utf8') === text) return;
  mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 });
  replaceFile(file, text);
}
