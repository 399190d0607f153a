import type { ProcessKeys } from '@app/admin-api';
import { currentSecrets, keySourcesOf, type StoreAgent } from '@app/cluster-agent';
import type { TlsNetwork } from '@app/wire';

/**
 * Rereads the secrets and the certificates, and describes them. A missing secret file is not an error, because a store node does
 * not sign tokens.
 */
export function reloadKeys(agent: StoreAgent | null, secretFile: string, network: TlsNetwork | null): ProcessKeys {
  network?.reload();
  const keys = { ...keySourcesOf(agent), tls: network?.state() ?? null };
  try {
    return { tokenKeyIds: currentSecrets(agent, secretFile).map(({ id }) => id), ...keys };
  } catch {
    return { tokenKeyIds: null, ...keys };
  }
}
