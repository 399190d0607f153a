/** Limits and timeouts of the wire protocol, shared by clients and servers. */
import { DEFAULT_MAX_FRAME_BYTES, WIRE_VERSION } from './frame.js';

export interface WireLimits {
  /** The highest protocol version to use, from OLDEST_WIRE_VERSION to WIRE_VERSION. */
  readonly maxVersion: number;
  /** Maximum frame size in bytes, including the header. A sender uses the lower of its own limit and its peer's. */
  readonly maxFrameBytes: number;
  /** How often a quiet peer is pinged while a call is in flight, in ms. */
  readonly heartbeatIntervalMs: number;
  /**
   * How often a quiet peer is pinged while no call is in flight, in ms. If this is at most `heartbeatIntervalMs`, the connection
   * never goes idle. Gateways use such a value, so that they detect a failure before a request runs into it.
   */
  readonly keepaliveMs: number;
  /** How long a peer may be silent before it is considered dead, in ms. Checked at each heartbeat. */
  readonly silenceLimitMs: number;
  /**
   * Replaces `silenceLimitMs` for a client that has made only routine calls since the connection was last idle, and for a server
   * with no call in flight. In both cases, no write can be in transit. See `WireClientOptions.isRoutine`.
   */
  readonly routineSilenceLimitMs?: number;
  /**
   * A frame's length field is assumed to be corrupt if, at the current rate, the rest of the frame would take longer than this to
   * arrive.
   */
  readonly frameLimitMs: number;
  /** Timeout for connecting and completing the handshake, in ms. It also limits a server's wait for HELLO. */
  readonly connectTimeoutMs: number;
  /** How much longer than `connectTimeoutMs` a connection may take once its TLS handshake has begun, in ms. Default: 0. */
  readonly tlsExtensionMs?: number;
  /** The reconnect delay is random in [0, reconnectMinMs * 2^failures], capped at `reconnectMaxMs`. */
  readonly reconnectMinMs: number;
  readonly reconnectMaxMs: number;
  /** Maximum number of calls in flight per connection. Both ends reject further calls with WIRE_OVERLOADED. */
  readonly maxCallsInFlight: number;
  /** Maximum number of calls waiting for a connection attempt. */
  readonly maxCallsWaiting: number;
  /** Maximum bytes that the peer has not yet accepted. Above this, a client rejects new calls and a server disconnects. */
  readonly maxUnsentBytes: number;
  /** Number of stream values that the server may send ahead of the subscriber, 1 to 65535. */
  readonly creditWindow: number;
  /**
   * Maximum bytes queued for a call that is out of credit. Exceeding this limit fails the call, except that a single value of any
   * size can always be queued.
   */
  readonly maxQueuedBytes: number;
}

export const DEFAULT_WIRE_LIMITS: WireLimits = {
  maxVersion: WIRE_VERSION,
  maxFrameBytes: DEFAULT_MAX_FRAME_BYTES,
  heartbeatIntervalMs: 500,
  keepaliveMs: 10_000,
  silenceLimitMs: 2000,
  frameLimitMs: 8000,
  connectTimeoutMs: 1000,
  reconnectMinMs: 50,
  reconnectMaxMs: 1000,
  maxCallsInFlight: 8192,
  maxCallsWaiting: 1024,
  maxUnsentBytes: 64 * 1024 * 1024,
  creditWindow: 32,
  maxQueuedBytes: 1024 * 1024,
};

const PEERS_AT_FULL_RATE = 8;
const SLOWDOWN_MAX = 8;

/** Returns the multiplier, from 1 to 8, for the intervals of a process's per-peer tasks. */
export const slowdownFor = (peerCount: number): number => Math.min(SLOWDOWN_MAX, Math.max(1, peerCount / PEERS_AT_FULL_RATE));

/**
 * Makes a process with many peers ping and retry each one less often, and wait longer for it. Otherwise, when all processes restart
 * together, their connection attempts can use so much CPU that every handshake times out, and the cluster never connects. The
 * number of handshakes grows with the square of the cluster's size, and so does their timeout.
 */
export function connectionLimits(peerCount: number): Partial<WireLimits> {
  const factor = slowdownFor(peerCount);
  const { connectTimeoutMs, keepaliveMs, silenceLimitMs, reconnectMinMs, reconnectMaxMs } = DEFAULT_WIRE_LIMITS;
  return {
    connectTimeoutMs: factor * connectTimeoutMs,
    tlsExtensionMs: (factor - 1) * factor * connectTimeoutMs,
    keepaliveMs: factor * keepaliveMs,
    ...(factor > 1 && { routineSilenceLimitMs: factor * silenceLimitMs }),
    reconnectMinMs: factor * reconnectMinMs,
    reconnectMaxMs: factor * reconnectMaxMs,
  };
}
