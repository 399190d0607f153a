import type { CacheNodeState, CacheState } from '@app/cache';
import type { MetricsText, Sample } from '@app/metrics';

export function cacheMetrics(text: MetricsText, { zones, apps }: CacheState): void {
  const eachNode = (valueOf: (node: CacheNodeState) => number): Sample[] =>
    zones.flatMap(({ zone, nodes }) => nodes.map((node): Sample => [{ cache_zone: zone, address: node.address }, valueOf(node)]));
  text
    .counter(
      'triptych_cache_reads_total',
      'Reads through the cache, by application and result.',
      apps.flatMap(({ app, reads }) => Object.entries(reads).map(([result, count]): Sample => [{ app, result }, count])),
    )
    .counter(
      'triptych_cache_lookups_total',
      'First lookups in each zone of the cache, including those that only measure a write-only zone.',
      zones.flatMap(({ zone, hits, misses }): Sample[] => [
        [{ cache_zone: zone, result: 'hit' }, hits],
        [{ cache_zone: zone, result: 'miss' }, misses],
      ]),
    )
    .gauge(
      'triptych_cache_zone_write_only',
      'Whether a zone of the cache receives writes but serves no reads.',
      zones.map(({ zone, isWriteOnly }): Sample => [{ cache_zone: zone }, Number(isWriteOnly)]),
    )
    .gauge(
      'triptych_cache_node_up',
      'Whether the circuit of a cache node is closed.',
      eachNode(({ circuit }) => Number(circuit === 'closed')),
    )
    .counter(
      'triptych_cache_node_failures_total',
      'Commands to a cache node that failed or timed out.',
      eachNode(({ failures }) => failures),
    );
}
