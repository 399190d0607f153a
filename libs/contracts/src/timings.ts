/**
 * The timings behind the guarantees. Each mechanism takes its time from here, because a guarantee usually depends on several of
 * them, in different processes. Their relations are asserted below each group, so no process starts with values that break one.
 * An interval that affects only speed or cost stays beside its code. The model is TigerBeetle's constants.zig.
 *
 * The previous release runs beside this one with its own values, so a change must keep each relation across both.
 */
import { assert } from './errors.js';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;

// ---- Abandoned writes (F22 to F24)

/**
 * The time budget of the third guarantee, in ms: within `settleMs` after its client has abandoned it, a write is either on a quorum
 * or can never take effect. In the worst case, the gateway sends a COMMIT just as the client leaves, and the coordinator's zone
 * fails after it has reached one replica:
 *
 *     abandoned --commitMs--> coordinator --exchangeMs--> one replica --relayAfterMs--> relayed --exchangeMs--> quorum
 *
 * libs/store/src/node/replication/README.md explains the mechanisms.
 */
export const WRITE_BUDGET = {
  /** The guarantee itself. A longer request timeout extends it. */
  settleMs: 2_000,
  /** A coordinator begins a COMMIT at most this long after the gateway has sent it. */
  commitMs: 1_250,
  /** The same for a conditional write, whose acceptors may need two more exchanges to finish it (F54). */
  conditionalCommitMs: 750,
  /** Assumption: one healthy process can send a write to another, which stores it, in this time. */
  exchangeMs: 250,
  /** How long a replica waits for the coordinator's confirmation before it relays a write. */
  relayAfterMs: 250,
  /** How long a confirmation waits for a write that can carry it. */
  confirmWithinMs: 75,
  /** Assumption: a client whose disconnect is lost has waited this long for a response. */
  clientPatienceMs: 500,
  /** The shortest partition that a gateway notices. */
  partitionMinMs: 1_000,
  /** The pause between the quorum reads with which a gateway watches for partitions. */
  probePauseMs: 700,
  /** How long a write that may be late waits for its disconnect: 75 ms each for a delayed acknowledgement and a round trip. */
  holdMs: 150,
} as const;

const { settleMs, commitMs, exchangeMs, relayAfterMs, confirmWithinMs, clientPatienceMs, partitionMinMs, probePauseMs } =
  WRITE_BUDGET;
/** From the moment when a coordinator begins a write until the write is on a quorum. */
const SPREAD_MS = exchangeMs + relayAfterMs + exchangeMs;
/** The two phases of Paxos. */
const BALLOT_MS = 2 * exchangeMs;
/** TCP doubles its retransmission delay, which starts at about 250 ms. A cut can therefore delay a request by twice its length. */
const UNNOTICED_DELAY_MS = 2 * partitionMinMs + 250;

assert(commitMs + SPREAD_MS <= settleMs, 'the last COMMIT of an abandoned write must reach a quorum in time');
assert(
  UNNOTICED_DELAY_MS + exchangeMs <= clientPatienceMs + settleMs,
  'a write that an unnoticed partition delays must be in time',
);
assert(
  WRITE_BUDGET.conditionalCommitMs + SPREAD_MS + BALLOT_MS <= settleMs,
  'the acceptors must finish an abandoned conditional write in time',
);
assert(probePauseMs + exchangeMs <= partitionMinMs, 'a gateway in a healthy zone must not suspect a partition');
assert(2 * confirmWithinMs <= relayAfterMs, 'a prompt confirmation must prevent the relay');

/** Returns how long after it was abandoned a write can still take effect, in ms. */
export const settleTimeMs = (requestTimeoutMs: number): number => Math.max(settleMs, requestTimeoutMs);

/**
 * Returns how long a gateway works on a write, in ms. That is less than a request timeout of 2 s or more, because the gateway
 * keeps retrying if the client's disconnect is lost, and the last attempt must also reach a quorum in time.
 */
export const writeTimeoutMs = (requestTimeoutMs: number): number =>
  Math.min(requestTimeoutMs, clientPatienceMs + settleTimeMs(requestTimeoutMs) - SPREAD_MS);

/**
 * Returns the deadline of a conditional write that begins now. It leaves the acceptors time for a ballot, unless the caller's deadline
 * is short enough already.
 */
export const conditionalDeadlineMs = (nowMs: number, deadlineMs: number): number =>
  Math.max(deadlineMs - BALLOT_MS, Math.min(deadlineMs, nowMs + writeTimeoutMs(settleMs) - BALLOT_MS));

// ---- Requests in a partitioned zone (core/snitch/silence.ts in the store)

/** The guarantee: a request in a partitioned zone fails, or switches to its fallback level, within this time. */
const PARTITIONED_REQUEST_MS = 250;
/** A coordinator stops waiting for a replica that has been silent for this long. */
export const SILENT_MIN_MS = 120;
/** A lossy link or a busy machine extends that wait, up to this time. A longer silence is an outage. */
export const SILENT_MAX_MS = 750;
/** A replica is silent only if a probe has gone unanswered for this long, which is several round trips between zones. */
export const PROBE_PATIENCE_MS = 50;
/**
 * When a waiting request first checks its replicas, and probes them. Almost all replies arrive earlier. The exact value avoids a
 * check just before a replica would count as silent.
 */
export const SILENCE_FIRST_CHECK_MS = 42;
export const SILENCE_CHECK_EVERY_MS = 20;

assert(SILENCE_FIRST_CHECK_MS + PROBE_PATIENCE_MS <= SILENT_MIN_MS, 'waiting for a probe must not delay the verdict');
assert(SILENT_MIN_MS + SILENCE_CHECK_EVERY_MS < PARTITIONED_REQUEST_MS, 'a partitioned coordinator must give up in time');
assert(SILENT_MAX_MS + SILENCE_CHECK_EVERY_MS < commitMs, 'a coordinator must notice silence before its caller gives up');

// ---- The duration of a write, and the wait before a vote (F9c)

/**
 * A coordinator counts no acknowledgement after this time, whatever the request timeout is. A replica that has lost data waits
 * this long before it syncs and votes again, so that every write that it may have acknowledged has ended.
 */
export const LONGEST_WRITE_MS = 10_000;
/**
 * Replicas get at least this long, however close the deadline is. Otherwise a write could reach the faulty zone in time, and
 * expire on its way to the healthy one.
 */
export const SHORTEST_WRITE_MS = exchangeMs;
/** How long a node's report counts toward a region's watermark (G7). A report is treated like an acknowledgement. */
export const WATERMARK_REPORT_VALID_MS = 6_000;

assert(settleMs <= LONGEST_WRITE_MS, 'a replica must not vote again while an abandoned write can still take effect');
assert(WATERMARK_REPORT_VALID_MS <= LONGEST_WRITE_MS, 'a report must expire before a node that has lost its data syncs');

// ---- Clocks, and the agreed time (F39)

/** The maximum clock skew that Triptych tolerates within a cluster. The stores accept dates up to this far in the future. */
export const CLOCK_SKEW_MAX_MS = MINUTE_MS;
/** Two zones agree on the time if their clocks are this close. */
export const CLOCKS_AGREE_WITHIN_MS = 250;
/** How long a process advances the agreed time with its monotonic clock, before it measures the zones' clocks again. */
export const AGREED_TIME_VALID_MS = 30_000;
/** Assumption: the fraction by which a monotonic clock runs fast or slow, at most. NTP slews a clock by up to this rate. */
const CLOCK_DRIFT = 0.0005;
/** A list's limits do not count an item with a later date. It is from a wrong clock, in an import or from before the limits. */
export const COUNTED_DATE_AHEAD_MAX_MS = 2 * MINUTE_MS;

assert(AGREED_TIME_VALID_MS * CLOCK_DRIFT < CLOCKS_AGREE_WITHIN_MS, 'the agreed time must not drift away between measurements');
assert(CLOCK_SKEW_MAX_MS + CLOCKS_AGREE_WITHIN_MS < COUNTED_DATE_AHEAD_MAX_MS, 'limits must count every tolerated date');

// ---- Retry tokens. Those of the built-in engine never expire.

/** How long Cassandra keeps a tombstone, unless the table says otherwise. This is Cassandra's default. */
export const CASSANDRA_REMOVALS_KEPT_MS = 10 * DAY_MS;
/** An add with an unknown outcome may be retried for this fraction of that time. The rest is a margin for skew and delays. */
export const CASSANDRA_RETRY_SHARE = 0.9;

assert(
  CASSANDRA_RETRY_SHARE * CASSANDRA_REMOVALS_KEPT_MS + CLOCK_SKEW_MAX_MS + LONGEST_WRITE_MS < CASSANDRA_REMOVALS_KEPT_MS,
  'a retried add must not outlive the tombstone of a later removal',
);

// ---- Erasure

/**
 * A gateway sweeps an erasure only after it has seen the erasure open for this long. That exceeds both the request timeout and the
 * time that a backup waits for its nodes' marks.
 */
export const ERASURE_SWEEP_EVERY_MS = 15_000;
/** An import reuses a read of the open erasures for this long, from the start of the read. It can miss only these last erasures. */
export const OPEN_ERASURES_SHARED_FOR_MS = 1_000;
/** An import reuses a read of the erasure records for this long. */
export const ERASURE_RECORDS_SHARED_FOR_MS = 10_000;
/** The default of the setting `purge-within`: how soon a deleted item leaves the files of a store node. */
export const PURGE_WITHIN_MS = 7 * DAY_MS;

assert(LONGEST_WRITE_MS < ERASURE_SWEEP_EVERY_MS, 'a sweep must follow the writes that were in flight at the erasure');
assert(
  ERASURE_RECORDS_SHARED_FOR_MS + OPEN_ERASURES_SHARED_FOR_MS < ERASURE_SWEEP_EVERY_MS,
  'an erasure that a shared read of the records has missed must still be open',
);

// ---- The limits of lists (F41)

/** A process deletes items only under limits that it has read at a quorum within this time. */
export const LIMITS_VALID_MS = MINUTE_MS;
/** How often an idle process reads the limits without a hint. An active one reads them more often. */
export const LIMITS_IDLE_REFRESH_MS = 45_000;
/** How often a process renews the limits that it publishes for 0.4.0, and an overruled limit unless another has just done so. */
export const LIMIT_RENEW_MS = 5 * MINUTE_MS;
/** An overruled limit is withdrawn once its process has not renewed it for this long. */
export const LIMIT_WITHDRAWN_AFTER_MS = HOUR_MS;
/** A process counts as running for this long after it has published its limits. 0.4.0 uses the same time. */
export const PUBLISHED_LIMITS_VALID_MS = 15 * MINUTE_MS;

assert(LIMITS_IDLE_REFRESH_MS < LIMITS_VALID_MS, 'an idle process must still be able to evict');
assert(
  2 * (LIMIT_RENEW_MS + LIMITS_IDLE_REFRESH_MS) + CLOCK_SKEW_MAX_MS < PUBLISHED_LIMITS_VALID_MS,
  'the notice of a running process must survive a failed renewal',
);
assert(
  3 * (LIMIT_RENEW_MS + LIMITS_IDLE_REFRESH_MS) + CLOCK_SKEW_MAX_MS < LIMIT_WITHDRAWN_AFTER_MS,
  'an overruled limit must survive a skipped renewal and a failed one',
);

// ---- Migrations

/** How often a gateway reports the plan that it has applied, and the timeout of a report. */
export const MIGRATION_REPORT_EVERY_MS = 2_000;
export const MIGRATION_REPORT_TIMEOUT_MS = 1_500;
/** A gateway holds its writes if it has not stored a report for this long. */
export const MIGRATION_REPORT_VALID_MS = 8_000;
/** A step ignores a gateway after this long without a new report. The margin allows for clock drift and writes in flight. */
export const MIGRATION_SILENT_MS = 15_000;

assert(
  2 * (MIGRATION_REPORT_EVERY_MS + MIGRATION_REPORT_TIMEOUT_MS) < MIGRATION_REPORT_VALID_MS,
  'one failed report must not hold the writes of a gateway',
);
assert(MIGRATION_REPORT_VALID_MS + settleMs < MIGRATION_SILENT_MS, 'a gateway must have stopped writing before it is ignored');

// ---- Followers (F45, F46)

/** The guarantee: another process continues the work of one that has died or keeps failing within this time. */
export const FOLLOWER_TAKEOVER_MS = 20_000;
/** How often a process renews its lease, and how often while a part is about to change hands. */
export const LEASE_RENEW_MS = 2_000;
export const LEASE_UNSETTLED_RENEW_MS = 250;
/** The timeout of each call that a renewal makes. */
export const LEASE_CALL_TIMEOUT_MS = 3_000;
/** A process holds its parts for this long after it began a renewal. 0.4.0 uses the same time. */
export const LEASE_VALID_MS = 13_000;
/** The others take those parts once they have seen no renewal for this long. 0.4.0 uses the same time. */
export const LEASE_EXPIRY_MS = 15_000;
/** A new process waits this long before it takes parts from a live one. */
export const FOLLOWER_NEWCOMER_MS = 30_000;
/** A process offers its parts to the others once its handler has only failed for this long. */
export const FOLLOWER_FAILING_MS = 10_000;
/** A process waits this long for its calls before it gives up a part. */
export const FOLLOWER_DRAIN_MS = 20_000;
/** After an unclean handover, a call of the former holder is corrected if it takes effect within this time. */
export const FOLLOWER_REPEAT_MS = MINUTE_MS;

/** Observing a change, claiming the part, confirming the claim, and reading the feed. */
const HANDOVER_MS = LEASE_RENEW_MS + 4 * LEASE_UNSETTLED_RENEW_MS;

assert(
  LEASE_VALID_MS * (1 + CLOCK_DRIFT) < LEASE_EXPIRY_MS * (1 - CLOCK_DRIFT),
  'a holder must stop before another process takes its parts',
);
assert(2 * LEASE_RENEW_MS + 2 * LEASE_CALL_TIMEOUT_MS < LEASE_VALID_MS, 'a lease must survive a failed renewal');
assert(LEASE_EXPIRY_MS + HANDOVER_MS <= FOLLOWER_TAKEOVER_MS, 'the parts of a dead process must be taken in time');
assert(
  FOLLOWER_FAILING_MS + LEASE_RENEW_MS + HANDOVER_MS <= FOLLOWER_TAKEOVER_MS,
  'the parts of a failing process must be taken in time',
);
assert(
  LEASE_EXPIRY_MS + HANDOVER_MS < FOLLOWER_NEWCOMER_MS,
  'a crash loop must not take parts before its last lease has expired',
);
assert(FOLLOWER_DRAIN_MS < FOLLOWER_REPEAT_MS, 'the repeat must cover slower calls than the drain does');
