/**
 * The names and meanings of all measurements. A goals file is checked against them before the run, the HTML report explains them,
 * and `npm run docs` writes them into docs/reference/drill-reports.md. A test compares them with a verdict.
 */
export const FIGURES: readonly (readonly [names: readonly string[], meaning: string])[] = [
  [
    ['operations', 'device.operations', 'survivors.operations', 'cutOff.operations', 'overall.operations'],
    'The operations after the warm-up.',
  ],
  [['operations.failed', 'device.failed', 'survivors.failed'], 'The failed operations.'],
  [
    ['overall.p50Ms', 'overall.p99Ms', 'overall.p999Ms'],
    'The latency of successful operations. These percentiles need 20, 100 and 1,000 operations.',
  ],
  [['overall.errorRate'], 'The fraction of failed operations. It needs 20 operations, and a goal of 1/n needs n.'],
  [['device.slowestMs', 'survivors.slowestMs', 'cutOff.slowestMs'], 'The latency of the slowest operation.'],
  [
    ['device.longestDarkMs', 'survivors.longestDarkMs'],
    'The duration of the longest series of consecutive failures. For `survivors`, each zone has its own series.',
  ],
  [
    ['survivors.worstWindowMs'],
    'The highest p99 latency in any window of 100 ms during the fault. A window is extended until it has 20 requests, so rates below 1,200 per second can hide spikes.',
  ],
  [
    ['device.baselineWindowMs', 'survivors.baselineWindowMs'],
    'The highest p99 latency in any such window before the fault, which is the baseline.',
  ],
  [['survivors.worstWindowTimesBaseline'], 'The worst window divided by the baseline.'],
  [
    ['device.backWithinMs', 'survivors.backWithinMs'],
    'The time from the start of the fault until ten consecutive windows are within 1.3 times the baseline.',
  ],
  [['cutOff.backWithinMs'], 'The time from the end of the partition to the last failure.'],
  [['cutOff.unanswered'], 'The operations that got no response at all.'],
  [['cutOff.answeredShare'], 'The fraction of operations that succeeded.'],
  [['cutOff.slowestPageMs'], 'The latency of the slowest home page.'],
  [['faultyZone.servedShare'], 'The fraction of successful requests during a fault that the faulty zone served.'],
  [['checked.reads', 'checked.writes', 'checked.updates'], 'The operations on which the guarantees were checked.'],
  [['checked.values'], 'The values in responses that were compared with what had been written.'],
  [
    ['promises.addsLost', 'promises.removedReturned', 'promises.updatesLost'],
    'The acknowledged adds, removals and updates of a field that a later read contradicted. Each write counts once.',
  ],
  [['promises.wrongValues'], 'The adds after which a read showed a value that was never written, or that had been replaced.'],
  [
    ['promises.wrongResponses'],
    "The successful responses that were not a page, or that failed a route's `expect` or output schema.",
  ],
  [['promises.writesWithoutEffect'], 'The acknowledged writes of your routes whose `readBack` did not show their effect.'],
  [
    ['promises.readsWentBack', 'promises.sessionsWentBack'],
    'How often a quorum read, or a read in a session, returned an older state than an earlier one.',
  ],
  [['promises.ownWritesUnseen'], 'The writes that their own session did not see.'],
  [
    ['promises.notLinearizable', 'linearizable.notJudged'],
    'The lists at `linearizable` that did not behave as a single copy, and those whose history was too large to check.',
  ],
  [['promises.fromNowhere'], 'How often a read showed an item that was never added, or showed an item twice.'],
  [['promises.falseClaims'], 'The responses that overstated their consistency.'],
  [
    ['promises.lateWrites'],
    'Acknowledged writes that were undone by a write abandoned at least 2 seconds (or a longer `request-timeout`) earlier. Overload and faults in several zones are not checked.',
  ],
  [['plain.abandonedWrites'], 'The abandoned writes that were checked for `promises.lateWrites`.'],
  [
    ['promises.repeatedWrites'],
    '1 if the load balancer repeated a write whose response was lost, and 0 if not. Absent if that was not tested.',
  ],
  [
    ['divergence.lists'],
    'The lists that differ between gateways or store nodes at the end. Nodes are compared for the 1,000 most active users.',
  ],
  [['divergence.settledAfterMs'], 'An upper bound of the time until the lists agreed.'],
  [
    ['afterwards.unread'],
    'The lists, and the `readBack` paths of your routes, that could not be read within 10 seconds of recovery.',
  ],
  [['undo.failures'], 'The faults that could not be undone, and the processes that did not return within a minute.'],
  [
    ['reads.quorum.stale', 'reads.session.stale', 'reads.one.stale', 'reads.one.staleShare'],
    'The reads at each level that missed an acknowledged write, and their fraction at `one`.',
  ],
  [
    ['reads.one.worstMs'],
    'The longest time between the acknowledgement of a write and the start of a read at `one` that missed it.',
  ],
  [['home.degraded'], 'The home pages that were degraded.'],
  [['generator.unmeasuredShare'], 'The fraction of windows in which a load generator stalled.'],
  [['generator.busyShare'], 'The utilization of the busiest load generator. A high `--skew` loads one generator most.'],
  [
    ['overload.goodputPerS', 'overload.goodputTimesPeak'],
    'The successful operations per second during an overload, and their ratio to the peak throughput.',
  ],
  [['regions.watermarkAgeMs'], "How far the faulty region's watermark was behind when the fault began."],
  [
    ['regions.writesBeforeWatermark'],
    "The writes that the faulty region's watermark covered. With 0, the drill is inconclusive.",
  ],
  [
    ['regions.caughtUpAfterMs'],
    'The time from the end of the fault until every watermark has passed that time, including any restart.',
  ],
  [
    ['cache.hitRateBefore', 'cache.hitRateDuring', 'cache.hitRateAfter'],
    'The hit rate according to `Cache-Status`, including stale hits and hits in another zone.',
  ],
  [['cache.hitRateDrop'], 'The hit rate before the fault, minus the lower of the other two.'],
  [['cache.otherZoneHits'], 'The fresh hits in another zone during the fault.'],
  [
    ['volumes.storeRequests', 'volumes.attempts', 'volumes.failovers', 'volumes.hedges', 'volumes.fallbacks'],
    'The work of the gateways, for all users. The counts of a killed process are lost.',
  ],
  [
    ['volumes.hintsStored', 'volumes.hintsReplayed', 'volumes.hintsDropped', 'volumes.rowsRepaired'],
    'The hints and background repairs of the store nodes, counted in the same way.',
  ],
  [
    ['watchers.events', 'watchers.reconnects'],
    "The events that the drill's event streams received, and how often the streams reconnected.",
  ],
];

export const FIGURE_NAMES: readonly string[] = FIGURES.flatMap(([names]) => names);

const OF_A_ROUTE: Readonly<Record<string, string>> = {
  operations: 'The requests to the route.',
  failed: 'The failed requests to the route, including wrong responses.',
  degraded: 'The degraded responses of the route.',
  degradedShare: "The fraction of the route's successful responses that were degraded.",
  p50Ms: "The median latency of the route's successful requests.",
  p99Ms: "The 99th percentile of the latency of the route's successful requests.",
};
const CLIENTS: Readonly<Record<string, string>> = {
  device: 'Devices that fail over to another zone',
  survivors: 'Clients that use one healthy zone',
  cutOff: 'Clients of an isolated zone',
  overall: 'Devices that fail over, and clients of healthy zones',
};

/** Explains a measurement in plain text. Returns an empty string for a name that only another release has. */
export function meaningOf(figure: string): string {
  const [group, , last] = figure.split('.');
  if (group === 'route') return OF_A_ROUTE[last!] ?? '';
  const meaning = FIGURES.find(([names]) => names.includes(figure))?.[1].replaceAll('`', '') ?? '';
  return group! in CLIENTS && meaning !== '' ? `${CLIENTS[group!]}: ${meaning[0]!.toLowerCase()}${meaning.slice(1)}` : meaning;
}
