/** Checks the certificate of this process as its peers will, so that the process that has the wrong one can say so itself. */
import { certificateUri, type CertifiedName } from '@app/contracts';
import type { TlsState } from './tls-network.js';

/**
 * Why peers that require TLS reject the certificate: it is for another cluster, role or name, or is not valid now. Null if it is
 * in order, or TLS is off. Whether the peers trust its authority shows only in the handshake.
 * @param nowMs wall time, ms since 1970
 */
export function certificateProblem(tls: TlsState | null, process: CertifiedName, nowMs: number): string | null {
  if (tls === null) return null;
  const expected = certificateUri(process);
  const { names = [expected], validFrom, validUntil } = tls;
  const owner = names.join(', ') || 'no process';
  if (!names.includes(expected)) return `the certificate is for ${owner}, but this process is ${expected}`;
  if (Date.parse(validUntil) < nowMs) return `the certificate expired at ${validUntil}`;
  if (validFrom !== undefined && nowMs < Date.parse(validFrom)) return `the certificate is not valid before ${validFrom}`;
  return null;
}
