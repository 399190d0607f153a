/** The network over which commands call the store nodes of a local cluster. */
import { certificateDirectory, makeCertificates } from '@app/certificates';
import type { TlsMode } from '@app/environment';
import { systemClock } from '@app/time';
import { tcpNetwork, tlsNetwork, type WireNetwork } from '@app/wire';
import { CommandError } from '@app/terminal';
import type { PlannedProcess } from './cluster-plan.js';

export type Named = Pick<PlannedProcess, 'role' | 'name'>;

/** As whom the supervisor and its commands call store nodes. Its certificate has this name. */
export const OWN_CALLS = { role: 'gateway', name: 'catalog-loader' } as const;

interface CertifiedCluster {
  /** The directory of the cluster's certificates. */
  readonly directory: string;
  readonly clusterId: string;
}

/** For calls to the store nodes of a cluster under the name of OWN_CALLS. @throws CommandError if there are no certificates */
export function networkFor(mode: TlsMode, cluster: CertifiedCluster): WireNetwork {
  if (mode === 'off') return tcpNetwork();
  certify(cluster, [OWN_CALLS]);
  return tlsNetwork({ mode, directory: certificateDirectory(cluster.directory, OWN_CALLS), clock: systemClock });
}

/** Also renews those that are due. */
export function certify({ directory, clusterId }: CertifiedCluster, processes: readonly Named[]): void {
  try {
    makeCertificates({ directory, clusterId, processes, nowMs: systemClock.wallMs() });
  } catch (error) {
    throw new CommandError(`there are no certificates for TLS between processes: ${(error as Error).message}`, { cause: error });
  }
}
