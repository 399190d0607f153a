/**
 * The names of all measurements, against which a goals file is checked before the run. A test compares them with a verdict, and
 * `npm run docs` writes them and their comments into docs/reference/drill-reports.md.
 */
export const FIGURE_NAMES: readonly string[] = [
  /** The operations after the warm-up. */
  ['operations', 'device.operations', 'survivors.operations', 'cutOff.operations', 'overall.operations'],
  /** The failed operations. */
  ['operations.failed', 'device.failed', 'survivors.failed'],
  /** The latency of successful operations. These percentiles need 20, 100 and 1,000 operations. */
  ['overall.p50Ms', 'overall.p99Ms', 'overall.p999Ms'],
  /** The fraction of failed operations. It needs 20 operations, and a goal of 1/n needs n. */
  ['overall.errorRate'],
  /** The latency of the slowest operation. */
  ['device.slowestMs', 'survivors.slowestMs', 'cutOff.slowestMs'],
  /** The duration of the longest series of consecutive failures. For `survivors`, each zone has its own series. */
  ['device.longestDarkMs', 'survivors.longestDarkMs'],
  /**
   * The highest p99 latency in any window of 100 ms during the fault. A window is extended until it has 20 requests, so rates
   * below 1,200 per second can hide spikes.
   */
  ['survivors.worstWindowMs'],
  /** The highest p99 latency in any such window before the fault, which is the baseline. */
  ['device.baselineWindowMs', 'survivors.baselineWindowMs'],
  /** The worst window divided by the baseline. */
  ['survivors.worstWindowTimesBaseline'],
  /** The time from the start of the fault until ten consecutive windows are within 1.3 times the baseline. */
  ['device.backWithinMs', 'survivors.backWithinMs'],
  /** The time from the end of the partition to the last failure. */
  ['cutOff.backWithinMs'],
  /** The operations that got no response at all. */
  ['cutOff.unanswered'],
  /** The fraction of operations that succeeded. */
  ['cutOff.answeredShare'],
  /** The latency of the slowest home page. */
  ['cutOff.slowestPageMs'],
  /**
   * The fraction of successful requests during a fault that the faulty zone served. The report notes a value above half of its
   * usual share.
   */
  ['faultyZone.servedShare'],
  /** The operations on which the guarantees were checked. */
  ['checked.reads', 'checked.writes', 'checked.updates'],
  /** How often a read lacked an acknowledged add, showed a removed item, or lacked an acknowledged update of a field. */
  ['promises.addsLost', 'promises.removedReturned', 'promises.updatesLost'],
  /** How often a quorum read, or a read in a session, returned an older state than an earlier one. */
  ['promises.readsWentBack', 'promises.sessionsWentBack'],
  /** How often a session did not see its own write. */
  ['promises.ownWritesUnseen'],
  /** The lists at `linearizable` that did not behave as a single copy, and those whose history was too large to check. */
  ['promises.notLinearizable', 'linearizable.notJudged'],
  /** How often a read showed an item that was never added, or showed an item twice. */
  ['promises.fromNowhere'],
  /** The responses that overstated their consistency. */
  ['promises.falseClaims'],
  /**
   * Acknowledged writes that were undone by a write abandoned at least 2 seconds (or a longer `request-timeout`) earlier.
   * Overload and faults in several zones are not checked.
   */
  ['promises.lateWrites'],
  /** The abandoned writes that were checked for `promises.lateWrites`. */
  ['plain.abandonedWrites'],
  /** 1 if the load balancer repeated a write whose response was lost, and 0 if not. Absent if that was not tested. */
  ['promises.repeatedWrites'],
  /** The lists that differ between gateways or store nodes at the end. Nodes are compared for the 1,000 most active users. */
  ['divergence.lists'],
  /** An upper bound of the time until the lists agreed. */
  ['divergence.settledAfterMs'],
  /** The lists that could not be read within 10 seconds of recovery. */
  ['afterwards.unread'],
  /** The faults that could not be undone, and the processes that did not return within a minute. */
  ['undo.failures'],
  /** The reads at each level that missed an acknowledged write, and their fraction at `one`. */
  ['reads.quorum.stale', 'reads.session.stale', 'reads.one.stale', 'reads.one.staleShare'],
  /** The longest time between the acknowledgement of a write and the start of a read at `one` that missed it. */
  ['reads.one.worstMs'],
  /** The home pages that were degraded. */
  ['home.degraded'],
  /** The fraction of windows in which a load generator stalled. */
  ['generator.unmeasuredShare'],
  /** The utilization of the busiest load generator. A high `--skew` loads one generator most. */
  ['generator.busyShare'],
  /** The successful operations per second during an overload, and their ratio to the peak throughput. */
  ['overload.goodputPerS', 'overload.goodputTimesPeak'],
  /** How far the faulty region's watermark was behind when the fault began. */
  ['regions.watermarkAgeMs'],
  /** The writes that the faulty region's watermark covered. With 0, the drill is inconclusive. */
  ['regions.writesBeforeWatermark'],
  /** The time from the end of the fault until every watermark has passed that time, including any restart. */
  ['regions.caughtUpAfterMs'],
  /** The hit rate according to `Cache-Status`, including stale hits and hits in another zone. */
  ['cache.hitRateBefore', 'cache.hitRateDuring', 'cache.hitRateAfter'],
  /** The hit rate before the fault, minus the lower of the other two. */
  ['cache.hitRateDrop'],
  /** The fresh hits in another zone during the fault. */
  ['cache.otherZoneHits'],
  /** The work of the gateways, for all users. The counts of a killed process are lost. */
  ['volumes.storeRequests', 'volumes.attempts', 'volumes.failovers', 'volumes.hedges', 'volumes.fallbacks'],
  /** The hints and background repairs of the store nodes, counted in the same way. */
  ['volumes.hintsStored', 'volumes.hintsReplayed', 'volumes.hintsDropped', 'volumes.rowsRepaired'],
  /** The events that the drill's event streams received, and how often the streams reconnected. */
  ['watchers.events', 'watchers.reconnects'],
].flat();
