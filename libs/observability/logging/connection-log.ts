/**
 * Tracks the wire connections of a process. Logs every failed TLS or wire handshake, incoming or outgoing, and records why a peer
 * is unreachable.
 */
import type { TriptychError } from '@app/contracts';
import type { Clock } from '@app/time';
import type { ConnectionEvent, WireReport } from '@app/wire';
import { type LineLog, SummarizedLog } from './summarized-log.js';

export interface HandshakeFailure {
  /** `outgoing` if this process opened the connection. */
  readonly direction: 'incoming' | 'outgoing';
  /** The peer's name, or its address if the name is unknown. */
  readonly peer: string;
  readonly address: string;
  readonly reason: string;
}

export interface PeerConnection {
  readonly peer: string;
  readonly address: string;
  /** Why the last attempt failed; null while the connection is open. */
  readonly downReason: string | null;
}

/** Peers retry at least once per second, so a failure that has not recurred for this long is considered resolved. */
const FAILURE_KEPT_MS = 10_000;
/** Any client that can reach the port controls the names and reasons, so their number and length are limited. */
const FAILURES_MAX = 100;
const TEXT_MAX_CHARACTERS = 500;

export class ConnectionLog {
  readonly #summaries: SummarizedLog;
  readonly #connections = new Map<string, PeerConnection>();
  /** The latest failure for each peer and direction, oldest first. */
  readonly #failures = new Map<string, { readonly failure: HandshakeFailure; readonly atMs: number }>();

  constructor(
    log: LineLog,
    private readonly clock: Clock,
  ) {
    this.#summaries = new SummarizedLog(log, clock);
  }

  /** The `onConnection` callback for wire clients. */
  readonly outgoing = (event: ConnectionEvent): void => {
    const { peer, address } = event;
    const downReason = event.kind === 'down' ? reasonOf(event.error) : null;
    if (event.kind === 'closed') this.#connections.delete(peer);
    else this.#connections.set(peer, { peer, address, downReason });
    if (event.kind !== 'down') this.#failures.delete(`outgoing ${peer}`);
    else if (event.isHandshakeFailure) this.#failed({ direction: 'outgoing', peer, address, reason: downReason! }, event.error);
  };

  /** Handles a report from a wire server. */
  incoming(report: WireReport): void {
    if (report.kind === 'handler-failed' || report.isHandshakeFailure !== true) return;
    const { name, remote } = report.peer;
    // Each attempt uses a different source port.
    const address = remote.replace(/:\d+$/, '');
    const peer = name === '?' ? address : printable(name);
    this.#failed({ direction: 'incoming', peer, address, reason: reasonOf(report.error) }, report.error);
  }

  /** The outgoing connections that have been attempted and not closed, by peer. */
  get connections(): ReadonlyMap<string, PeerConnection> {
    return this.#connections;
  }

  /** Returns the latest handshake failure for each peer and direction in the last 10 seconds, at most 100 in total. */
  handshakeFailures(): HandshakeFailure[] {
    const sinceMs = this.clock.monotonicMs() - FAILURE_KEPT_MS;
    return [...this.#failures.values()].filter(({ atMs }) => atMs > sinceMs).map(({ failure }) => failure);
  }

  /** Logs the pending counts. */
  flush(): void {
    this.#summaries.flush();
  }

  #failed(failure: HandshakeFailure, { code, details }: TriptychError): void {
    const key = `${failure.direction} ${failure.peer}`;
    this.#failures.delete(key);
    this.#failures.set(key, { failure, atMs: this.clock.monotonicMs() });
    if (this.#failures.size > FAILURES_MAX) this.#failures.delete(this.#failures.keys().next().value!);
    const cause = typeof details['reason'] === 'string' ? printable(details['reason']) : code;
    this.#summaries.record(`${key} ${cause}`, { level: 'warn', message: 'handshake failed', fields: failure });
  }
}

/** Includes the details of a rejected handshake, such as the two cluster ids. */
function reasonOf({ code, message, details }: TriptychError): string {
  const shown = Object.entries(code === 'WIRE_HANDSHAKE_REFUSED' ? details : {}).flatMap(([name, value]) =>
    (typeof value === 'string' && value !== '') || typeof value === 'number' ? [`${name}: ${value}`] : [],
  );
  return printable(shown.length === 0 ? message : `${message} (${shown.join(', ')})`);
}

/** Removes control characters, because `triptych status` prints these texts to a terminal. */
const printable = (text: string): string =>
  text
    .slice(0, TEXT_MAX_CHARACTERS)
    .replace(/\p{Cc}/gu, ' ')
    .trim();
