/** Compares the cost per request with and without TLS between processes. */
import type { Bench } from './bench.js';
import type { Finding } from './report.js';
import { startTriptych } from './targets.js';
import { compareClusters } from './two-clusters.js';

export function tls(bench: Bench): Promise<Finding> {
  const { programs, directory, size } = bench;
  const { ownZones: zones, nodesPerZone } = size;
  const sideOf = (mode: 'off' | 'required') => ({
    label: mode,
    start: () => startTriptych({ programs, directory, name: `TLS ${mode}`, zones, nodesPerZone, tls: mode }),
  });
  return compareClusters(bench, {
    name: 'TLS between processes',
    difference: 'TLS',
    goal: { what: 'CPU per request with TLS between processes, relative to no TLS', atMost: 1.05 },
    column: 'TLS',
    sides: [sideOf('off'), sideOf('required')],
  });
}
