/** `@triptych-queue/triptych/cache`: a zone-aware cache over memcached. See docs/extend/cache.md. */
export type { CacheNodeAddress } from '@app/contracts';
export { type CacheOptions, connectCache } from './adapters/connect-cache.js';
export { CacheApp, type CacheAppOptions, type Fetched, type FetchOptions, type Written } from './cache-app.js';
export type { CacheNodeState } from './cache-node.js';
export { type CacheStatus, cacheStatusHeader, type ReadResult } from './cache-status.js';
export type { CacheZoneState } from './cache-zone.js';
export { bytesCodec, type Codec, jsonCodec, structuredCodec } from './codecs.js';
export type { CacheConfiguration } from './topology.js';
export { type CacheState, ZonedCache } from './zoned-cache.js';
