/** Checks this process's certificate as its peers will, so that a process can report a problem with its own certificate. */
import { certificateUri, type CertifiedName, certifiedRights } from '@app/contracts';
import type { TlsState } from './tls-network.js';

/**
 * Returns why peers that require TLS would reject the certificate: it names another cluster, role or process, or is not currently
 * valid. Returns null if it is acceptable or TLS is off. Only a handshake can show whether peers trust its CA.
 * @param nowMs Unix time in ms
 */
export function certificateProblem(tls: TlsState | null, process: CertifiedName, nowMs: number): string | null {
  if (tls === null) return null;
  const expected = certificateUri(process);
  const { names = [expected], validFrom, validUntil } = tls;
  const owner = names.join(', ') || 'no process';
  if (!names.includes(expected) && certifiedRights(names, process) === undefined)
    return `the certificate is for ${owner}, but this process is ${expected}`;
  if (Date.parse(validUntil) < nowMs) return `the certificate expired at ${validUntil}`;
  if (validFrom !== undefined && nowMs < Date.parse(validFrom)) return `the certificate is not valid before ${validFrom}`;
  return null;
}
