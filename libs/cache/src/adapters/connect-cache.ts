import { isIP } from 'node:net';
import { type ConnectionOptions, connect as connectTls, createSecureContext } from 'node:tls';
import { systemClock, systemRandom } from '@app/time';
import { plainSockets, type SocketFactory, tcpNetwork } from '@app/wire';
import type { CacheNodeState } from '../cache-node.js';
import type { CacheConfiguration } from '../topology.js';
import { ZonedCache } from '../zoned-cache.js';

/** The options of `connectCache`: the memcached nodes, the zone of this process, and TLS. */
export interface CacheOptions extends CacheConfiguration {
  /** The zone of this process. */
  readonly zone: string;
  /** The options for `tls.connect`, such as `ca`, `cert` and `key`. Each node's certificate must name its host. Default: no TLS. */
  readonly tls?: ConnectionOptions;
  /** Called when the circuit of a node opens or closes. */
  readonly onCircuit?: (node: CacheNodeState) => void;
}

/**
 * Returns a cache that is usable immediately and connects in the background. Call `close` to let the process exit.
 * @throws InvariantViolation if the configuration is invalid, or the error of node:tls if a key or certificate is invalid
 */
export function connectCache({ zone, tls, onCircuit = () => {}, ...configuration }: CacheOptions): ZonedCache {
  const network = tcpNetwork(tls === undefined ? plainSockets : tlsSockets(tls));
  const cache = new ZonedCache(zone, { network, clock: systemClock, random: systemRandom, onCircuit });
  cache.configure(configuration);
  return cache;
}

function tlsSockets(options: ConnectionOptions): SocketFactory {
  const secureContext = createSecureContext(options);
  return {
    ...plainSockets,
    connect: ({ host, port }, opened) =>
      connectTls({ secureContext, ...(isIP(host) === 0 && { servername: host }), ...options, host, port }, opened).setNoDelay(),
  };
}
