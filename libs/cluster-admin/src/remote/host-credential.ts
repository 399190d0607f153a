/** Lets a command on a host of the cluster use the key of that host's process as its credential. */
import path from 'node:path';
import { openState, readIdentity, storesIn } from '@app/cluster-agent';
import { systemClock } from '@app/time';
import type { KnownCluster } from './entry-point.js';

/**
 * Returns null unless the directory is an agent's, or has the agent directories `store` or `gateway`. The key of a store node has
 * every right, and that of a gateway is read-only.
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
