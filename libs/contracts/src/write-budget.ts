/**
 * The time budget of the third guarantee: within `settleMs` after its client has abandoned it, a write is either on a quorum or
 * can never take effect. Each mechanism takes its time from here, because the guarantee depends on their sum. In the worst case,
 * the gateway sends a COMMIT just as the client leaves, and the coordinator's zone fails after it has reached one replica:
 *
 *     abandoned --commitMs--> coordinator --exchangeMs--> one replica --relayAfterMs--> relayed --exchangeMs--> quorum
 *
 * libs/store/src/node/replication/README.md explains the mechanisms.
 */
import { assert } from './errors.js';

/** All values are in ms. */
export const WRITE_BUDGET = {
  /** The guarantee itself. A longer request timeout extends it. */
  settleMs: 2_000,
  /** A coordinator begins a COMMIT at most this long after the gateway has sent it. */
  commitMs: 1_250,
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
/** TCP doubles its retransmission delay, which starts at about 250 ms. A cut can therefore delay a request by twice its length. */
const UNNOTICED_DELAY_MS = 2 * partitionMinMs + 250;

assert(commitMs + SPREAD_MS <= settleMs, 'the last COMMIT of an abandoned write must reach a quorum in time');
assert(
  UNNOTICED_DELAY_MS + exchangeMs <= clientPatienceMs + settleMs,
  'a write that an unnoticed partition delays must be in time',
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
