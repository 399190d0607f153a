/**
 * Finds the directory of a host's Unix sockets. It is inside the agent directory of the host's first store node, so whoever can
 * reach a socket can also read that node's keys.
 */
import { existsSync } from 'node:fs';
import path from 'node:path';
import type { ProcessRole } from '@app/admin-api';
import { isLoopback } from '@app/environment';
import { LocalSockets, workerChannel } from '@app/runtime';

/**
 * Returns undefined for a process that can always reach its own address and has no workers beside it.
 * @param directory the agent directory of this process
 */
export function hostSockets(directory: string, role: ProcessRole, advertised: string): LocalSockets | undefined {
  const isWorker = workerChannel() !== null;
  if (!isWorker && isLoopback(advertised)) return undefined;
  const first = isWorker ? directory.replace(/\/workers\/\d+$/, '') : directory;
  // A host has cluster/gateway and cluster/store. Without a data directory, the gateway's directory is inside the store node's.
  const beside = path.basename(first) === 'gateway' ? [path.join(first, '../store'), path.dirname(first)] : [];
  const find = (): string | undefined => {
    const store = (role === 'store' ? [first] : beside).find((one) => existsSync(path.join(one, 'identity.json')));
    return store && path.join(store, 'sockets');
  };
  return new LocalSockets(advertised, find);
}
