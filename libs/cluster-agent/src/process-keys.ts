/** The keys that a gateway or store node uses, with or without an agent. */
import { type ClusterSecret, clusterSecrets, type ProcessKeys, secretOf } from '@app/admin-api';
import type { ClusterAgent } from './cluster-agent.js';

/**
 * Returns the token secrets of the cluster state or, if it has none, those of the file. The first secret signs.
 * @throws Error with a one-line message if the file is needed and cannot be used
 */
export const currentSecrets = (agent: ClusterAgent | null, secretFile: string): ClusterSecret[] =>
  agent?.state.get('token-secrets')?.map(secretOf) ?? clusterSecrets(secretFile);

export const keySourcesOf = (agent: ClusterAgent | null): Pick<ProcessKeys, 'hasManagedSecrets' | 'hasManagedCertificates'> => ({
  hasManagedSecrets: agent?.state.get('token-secrets') !== undefined,
  hasManagedCertificates: agent?.options.managesCertificates === true,
});
