/** The keys that a gateway or store node uses, with or without an agent. */
import { type ClusterSecret, clusterSecrets, type ProcessKeys, secretOf } from '@app/admin-api';
import type { ClusterAgent } from './cluster-agent.js';
import { otherRegionsIn } from './regions/region-keys.js';

/** An application's secret has the form `KEY:ID` (applications/replica-view.ts). */
function secretIn(text: string): ClusterSecret {
  const [hex, id] = text.split(':');
  return { ...secretOf(hex!), ...(id !== undefined && { id }) };
}

/**
 * Returns the token secrets of the cluster state or, if it has none, those of the file. The first secret signs.
 * @throws Error with a one-line message if the file is needed and cannot be used
 */
export const currentSecrets = (agent: ClusterAgent | null, secretFile: string): ClusterSecret[] =>
  agent?.state.get('token-secrets')?.map(secretIn) ?? clusterSecrets(secretFile);

/** Returns the secrets that verify tokens: this region's, followed by those of the other regions. */
export function acceptedSecrets(agent: ClusterAgent | null, own: readonly ClusterSecret[]): ClusterSecret[] {
  const foreign = agent === null ? [] : otherRegionsIn(agent.state).flatMap(({ keys }) => keys.secrets.map(secretIn));
  return [...new Map([...own, ...foreign].map((secret) => [secret.id, secret])).values()];
}

export function keySourcesOf(agent: ClusterAgent | null): Omit<ProcessKeys, 'tokenKeyIds' | 'tls'> {
  const regions = agent === null ? [] : otherRegionsIn(agent.state).map(({ name, isLinked }) => ({ name, isLinked }));
  return {
    hasManagedSecrets: agent?.state.get('token-secrets') !== undefined,
    hasManagedCertificates: agent?.options.managesCertificates === true,
    ...(regions.length > 0 && { regions }),
  };
}
