import type { TokenBucketPolicy } from '@app/time';
import type { AttemptPolicy } from './attempt-plan.js';
import type { RingPolicy } from './ring-view.js';
import type { WatchPolicy } from './watch-run.js';

export interface ListStorePolicy {
  readonly read: AttemptPolicy;
  readonly commit: AttemptPolicy;
  /** How long to try the requested level before using the fallback, in ms. */
  readonly fallbackAfterMs: number;
  readonly hedgeBudget: TokenBucketPolicy;
  /** How long a node is ranked after the others once a hedged request has overtaken it, in ms. */
  readonly lateForMs: number;
  /** How long a node is ranked after the others once it has rejected a write because it is rebuilding its rows, in ms. Default: `lateForMs`. */
  readonly rebuildingForMs?: number;
  readonly ring: RingPolicy;
  readonly watch: WatchPolicy;
}

/**
 * A read takes a few ms within a zone, plus two cross-zone trips for a quorum, so it is hedged after 60 ms. A COMMIT is hedged
 * only after 200 ms, because it waits for disks, and because a hedge makes every replica repeat the (idempotent) write. The burst
 * of the hedge budget is large enough to hedge all requests that a gateway may have in flight to a node that hangs. Falling back
 * after 150 ms leaves time to try a second coordinator at either level and still respond within 250 ms.
 */
export const defaultListStorePolicy: ListStorePolicy = {
  read: { hedgeAfterMs: 60, doubtAfterMs: 60, attemptsPerReplica: 1, retryPauseMs: 0 },
  commit: { hedgeAfterMs: 200, doubtAfterMs: 60, attemptsPerReplica: 4, retryPauseMs: 100 },
  fallbackAfterMs: 150,
  hedgeBudget: { perRequest: 0.1, burst: 100 },
  lateForMs: 2_000,
  rebuildingForMs: 5_000,
  ring: { refreshMs: 5_000, refreshAtMostEveryMs: 200, requestTimeoutMs: 1_000, retryMs: [100, 5_000] },
  watch: { silenceMs: 1_500, retryMs: [100, 1_000], vainMs: 2_000, homeAfterMs: 10_000 },
};
