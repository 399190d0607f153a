/** Describes how a read was served, for metrics and for the `Cache-Status` header. */

/**
 * How a cache read was served, as reported in metrics and in the `Cache-Status` header.
 * - `hit`, `fallback`: the local zone, or another zone, had a fresh value.
 * - `stale`: the value was past its TTL, but within `staleMs`.
 * - `collapsed`: the read waited for another caller's call to the source.
 * - `miss`: no zone that was read had a value.
 * - `rejected`: the caller did not accept the cached value.
 * - `unavailable`: no node replied.
 */
export type ReadResult = 'hit' | 'fallback' | 'stale' | 'collapsed' | 'miss' | 'rejected' | 'unavailable';

export type ReadCounts = Record<ReadResult, number>;

export interface CacheStatus {
  /** The name of the application. */
  readonly app: string;
  readonly result: ReadResult;
  /** How long a cached value stays fresh, if known. It is zero or negative for a stale value. */
  readonly ttlSeconds?: number;
}

const PARAMETERS: Readonly<Record<ReadResult, string>> = {
  hit: 'hit',
  fallback: 'hit; detail=other-zone',
  stale: 'hit; detail=stale',
  collapsed: 'fwd=miss; collapsed',
  miss: 'fwd=miss',
  rejected: 'fwd=stale',
  unavailable: 'fwd=bypass; detail=unavailable',
};

/** Returns one member of a `Cache-Status` header (RFC 9211), such as `prices; hit; ttl=7`. */
export function cacheStatusHeader({ app, result, ttlSeconds }: CacheStatus): string {
  const name = /^[A-Za-z]/.test(app) ? app : `"${app}"`;
  return `${name}; ${PARAMETERS[result]}${ttlSeconds === undefined ? '' : `; ttl=${ttlSeconds}`}`;
}
