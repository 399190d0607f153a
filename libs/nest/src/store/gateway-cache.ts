/** Creates the gateway's cache from the runtime settings. */
import { hash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import type { ConnectionOptions } from 'node:tls';
import { type CacheConfiguration, connectCache, type ZonedCache } from '@app/cache';
import { ConfigurationError } from '@app/environment';
import type { Settings } from '@app/settings';
import type { Log } from '../tokens.js';
import type { TriptychModuleOptions } from './triptych-options.js';

/** Returns a cache without nodes. `cacheConfigurationOf` supplies the nodes. */
export function gatewayCache({ zone, cacheTlsDirectory }: TriptychModuleOptions, log: Log): ZonedCache {
  return connectCache({
    zone,
    nodes: [],
    tls: cacheTlsDirectory === undefined ? undefined : tlsFilesIn(cacheTlsDirectory),
    onCircuit: ({ address, circuit, lastFailure }) =>
      circuit === 'closed'
        ? log.info({ address }, 'a cache node is available again')
        : log.warn({ address, reason: lastFailure }, 'a cache node is unavailable'),
  });
}

/** Keys include the cluster id, because a restored cluster inherits the original's settings, including its cache nodes. */
export function cacheConfigurationOf(settings: Settings, clusterId: string): CacheConfiguration {
  return {
    nodes: settings.cacheNodes,
    writeOnly: settings.cacheWriteOnly,
    timeoutMs: settings.cacheTimeoutMs,
    namespace: `${hash('sha256', clusterId).slice(0, 12)}.${settings.cacheGeneration}`,
  };
}

function tlsFilesIn(directory: string): ConnectionOptions {
  const read = (name: string): Buffer => {
    try {
      return readFileSync(path.join(directory, name));
    } catch (error) {
      throw new ConfigurationError(`cannot read ${name} in the cache's TLS directory: ${(error as Error).message}`);
    }
  };
  const hasCertificate = existsSync(path.join(directory, 'cert.pem'));
  return { ca: read('ca.pem'), ...(hasCertificate && { cert: read('cert.pem'), key: read('key.pem') }) };
}
