/** Lets a command on a host of the cluster use the key of that host's process as its credential. */
import path from 'node:path';
import { openState, readIdentity, storesIn } from '@app/cluster-agent';
import { systemClock } from '@app/time';
import type { KnownCluster } from './entry-point.js';

/**
 * Looks for an agent's identity in the directory, and then in its subdirectories `store` and `gateway`. Returns null if there is
 * none. A store node's key grants full access, and a gateway's key grants read-only access.
 */
export function hostCredentialIn(parent: string): KnownCluster | null {
  for (const directory of [parent, path.join(parent, 'store'), path.join(parent, 'gateway')]) {
    const identity = readIdentity(directory);
    if (identity === null) continue;
    return {
      credential: identity.credential,
      nodes() {
        const stores = storesIn(openState(directory, systemClock));
        const own = stores.filter(({ name }) => name === identity.name).map(({ address }) => ({ ...address, host: '127.0.0.1' }));
        const others = stores.filter(({ name }) => name !== identity.name).map(({ address }) => address);
        const addresses = [...own, ...others].map(({ host, adminPort }) => ({ host, port: adminPort }));
        return { addresses, keys: stores.map(({ key }) => key) };
      },
    };
  }
  return null;
}
