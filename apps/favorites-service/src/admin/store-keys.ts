import type { ProcessKeys } from '@app/admin-api';
import { type ClusterAgent, currentSecrets, keySourcesOf } from '@app/cluster-agent';
import type { TlsNetwork } from '@app/wire';

/** Rereads the secrets and the certificates, and describes them. A store node signs no tokens, so it may lack the secret file. */
export function reloadKeys(agent: ClusterAgent | null, secretFile: string, network: TlsNetwork | null): ProcessKeys {
  network?.reload();
  const keys = { ...keySourcesOf(agent), tls: network?.state() ?? null };
  try {
    return { tokenKeyIds: currentSecrets(agent, secretFile).map(({ id }) => id), ...keys };
  } catch {
    return { tokenKeyIds: null, ...keys };
  }
}
