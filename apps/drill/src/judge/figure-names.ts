/** The names of all measurements, against which a goals file is checked before the run. A test compares them with a verdict. */
const GROUPS = {
  operations: 'failed',
  overall: 'operations p50Ms p99Ms p999Ms errorRate',
  device: 'operations failed slowestMs longestDarkMs baselineWindowMs backWithinMs',
  survivors: 'operations failed slowestMs longestDarkMs baselineWindowMs worstWindowMs worstWindowTimesBaseline backWithinMs',
  cutOff: 'operations unanswered slowestMs slowestPageMs answeredShare backWithinMs',
  faultyZone: 'servedShare',
  checked: 'reads writes updates',
  promises:
    'addsLost removedReturned updatesLost readsWentBack ownWritesUnseen sessionsWentBack notLinearizable fromNowhere falseClaims lateWrites repeatedWrites',
  plain: 'abandonedWrites',
  divergence: 'lists settledAfterMs',
  linearizable: 'notJudged',
  afterwards: 'unread',
  reads: 'quorum.stale session.stale one.stale one.staleShare one.worstMs',
  home: 'degraded',
  generator: 'unmeasuredShare busyShare',
  undo: 'failures',
  overload: 'goodputPerS goodputTimesPeak',
  regions: 'watermarkAgeMs writesBeforeWatermark caughtUpAfterMs',
  cache: 'hitRateBefore hitRateDuring hitRateAfter hitRateDrop otherZoneHits',
  volumes: 'storeRequests attempts failovers hedges hintsStored hintsReplayed hintsDropped rowsRepaired fallbacks',
  watchers: 'events reconnects',
};

export const FIGURE_NAMES: readonly string[] = [
  'operations',
  ...Object.entries(GROUPS).flatMap(([group, names]) => names.split(' ').map((name) => `${group}.${name}`)),
];
