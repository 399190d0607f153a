/**
 * Property names that only the device client's own code uses. The minifier shortens them, which keeps the bundle within its size
 * limit. A missing name only costs bytes. A test checks that none of these is public, or belongs to the API or the platform.
 */
export const CLIENT_INTERNAL_NAMES = `
  abandon abandoned achieved answer answered ask asked attempts avoidMaxMs avoidMs avoidedUntilMs begin board canRenewSession
  client clock closedUntilMs do draw drop end ended events failed failedMs failure failures finish flight forRequest hasRenewed
  http isAwaited isBatch isHidden isOnce isOver isPartial isUnsure isWrite keep kind lastEventId late leave levelsOf listen
  listener listPath machine mayHaveApplied monotonicMs next nextAttempt onFailure onStep onToken onWake open opened options pageCount path
  patienceGrowth patienceMs pauseMaxMs pauseMs placed plan policy ports readPatienceMs reason received refuser retryAfterMs retryMs running send
  sentMs session stop strangers take tries triesMax triesOf untilMs update verdict wait writePatienceMs writes written
`
  .trim()
  .split(/\s+/);
