/** The network over which commands call the store nodes of a local cluster. */
import { certificateDirectory, makeCertificates } from '@app/certificates';
import type { TlsMode } from '@app/environment';
import { CommandError } from '@app/terminal';
import { systemClock } from '@app/time';
import { tcpNetwork, tlsNetwork, type WireNetwork } from '@app/wire';

/** The identity under which commands and the supervisor call store nodes. */
export const OWN_CALLS = { role: 'gateway', name: 'catalog-loader' } as const;

interface CertificateStore {
  readonly directory: string;
  readonly clusterId: string;
}

/** @throws CommandError if the certificate for `OWN_CALLS` cannot be issued */
export function networkFor(mode: TlsMode, store: CertificateStore): WireNetwork {
  if (mode === 'off') return tcpNetwork();
  issueCertificates(store, [OWN_CALLS]);
  return tlsNetwork({ mode, directory: certificateDirectory(store.directory, OWN_CALLS), clock: systemClock });
}

/** Issues certificates for the processes that have none, and renews all certificates that are about to expire. */
export function issueCertificates(store: CertificateStore, processes: readonly { role: string; name: string }[]): void {
  try {
    makeCertificates({ ...store, processes, nowMs: systemClock.wallMs() });
  } catch (error) {
    throw new CommandError(`cannot issue the certificates for TLS between processes: ${(error as Error).message}`, {
      cause: error,
    });
  }
}
