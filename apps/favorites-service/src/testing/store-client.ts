/** Calls one store node over the wire protocol, as a gateway does. */
import { type CommitRequest, PATTERNS, type PrepareReply, type PrepareRequest, serviceContext } from '@app/contracts';
import { decodeClientReply, encodeClientRequest, processIdentity } from '@app/store';
import { systemClock, systemRandom } from '@app/time';
import { tcpNetwork, WireClient, type WireNetwork } from '@app/wire';
import { lastValueFrom, map } from 'rxjs';

export const HOST = '127.0.0.1';
export const ROW = { table: 'favorites', row: 'ada' };

export interface StoreClient {
  readonly wire: WireClient;
  /** @param withinMs default 5,000 */
  readonly call: (pattern: string, payload: unknown, withinMs?: number) => Promise<unknown>;
  /** Adds an item to ROW at QUORUM. Its value has `valueBytes` bytes, 0 by default. */
  readonly add: (item: string, valueBytes?: number) => Promise<void>;
}

/** Connects to `cluster-1` under the name `device`, with the permissions of a store node. */
export function storeClient(port: number, network: WireNetwork = tcpNetwork()): StoreClient {
  const wire = new WireClient({
    address: { host: HOST, port },
    identity: processIdentity({ clusterId: 'cluster-1', name: 'device', role: 'store' }),
    network,
    clock: systemClock,
    random: systemRandom,
  });
  const call = (pattern: string, payload: unknown, withinMs = 5_000): Promise<unknown> => {
    const deadlineMs = systemClock.monotonicMs() + withinMs;
    const reply$ = wire.call(pattern, encodeClientRequest(pattern, payload), serviceContext('test', deadlineMs, 'write'));
    return lastValueFrom(reply$.pipe(map((reply) => decodeClientReply(pattern, reply))));
  };
  const add = async (item: string, valueBytes = 0): Promise<void> => {
    const prepare: PrepareRequest = {
      ...ROW,
      item,
      operation: { kind: 'add', value: new Uint8Array(valueBytes) },
      level: 'QUORUM',
    };
    const { delta } = (await call(PATTERNS.prepare, prepare)) as PrepareReply;
    const commit: CommitRequest = { ...ROW, delta: Uint8Array.from(delta!), level: 'QUORUM' };
    await call(PATTERNS.commit, commit);
  };
  return { wire, call, add };
}
