/**
 * Applies changed certificate files to the connections that are already open, because TLS checks certificates only when connecting.
 *
 * - A connection to a revoked peer is closed immediately.
 * - If this process has received a certificate from another CA, each connection is replaced at a random time within two seconds.
 *   The old connection serves calls until the new one is open (wire-client.ts), so no call fails.
 * - If a connection may depend on a CA that is no longer trusted, it is replaced likewise, and closed after five seconds in any
 *   case. The delay protects peers whose certificates come from an intermediate CA: only a new handshake can check their chain.
 */
import { randomInt, type X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import type { Cancel, Clock } from '@app/time';
import type { ChannelEvents } from '../byte-channel.js';
import { refusal, revocation } from '../handshake.js';
import { authorityName, LOOK_EVERY_MS, urisOf, type TlsCredentials, type TlsFiles } from './tls-files.js';

const REPLACE_WITHIN_MS = 2000;
const RETRY_WITHIN_MAX_MS = 16_000;
const DISTRUST_AFTER_MS = 5000;

export interface TlsConnection {
  readonly socket: Socket;
  readonly events: ChannelEvents;
  /** This process's credentials at the time of the handshake. */
  readonly credentials: TlsCredentials;
  readonly peer: X509Certificate;
}

interface Timers {
  replace?: Cancel;
  distrust?: Cancel;
}

export class TlsConnections {
  readonly #open = new Map<TlsConnection, Timers>();
  #cancelLook: Cancel = () => {};

  constructor(
    private readonly files: TlsFiles,
    private readonly clock: Clock,
  ) {}

  /** Tracks a connection with a trusted peer until it closes. Rejects the connection at once if the peer is revoked. */
  add(connection: TlsConnection): void {
    const timers: Timers = {};
    if (this.#open.size === 0) this.#lookLater();
    this.#open.set(connection, timers);
    connection.socket.once('close', () => {
      this.#open.delete(connection);
      timers.replace?.();
      timers.distrust?.();
      if (this.#open.size === 0) this.#cancelLook();
    });
    this.#review(connection, timers, this.files.current);
  }

  reviewAll(): void {
    const { current } = this.files;
    for (const [connection, timers] of this.#open) this.#review(connection, timers, current);
  }

  /** Returns the names of the CAs that issued the certificate at either end of an open connection. */
  issuers(): string[] {
    const issuers = [...this.#open.keys()].flatMap(({ credentials, peer }) => [credentials.certificate.issuer, peer.issuer]);
    return [...new Set(issuers)].map(authorityName).toSorted();
  }

  #review(connection: TlsConnection, timers: Timers, current: TlsCredentials): void {
    const { events, credentials, peer } = connection;
    const revoked = urisOf(peer).find((uri) => current.revoked.has(uri));
    if (revoked !== undefined) return events.reject?.(revocation(revoked));
    const isInDoubt = mayHaveLostTrust(connection, current);
    if (isInDoubt || credentials.certificate.issuer !== current.certificate.issuer) {
      if (timers.replace === undefined) this.#replaceSoon(events, timers);
    }
    if (isInDoubt) {
      timers.distrust ??= this.clock.after(DISTRUST_AFTER_MS, () => events.reject?.(refusal('distrusted', '', '')));
    }
  }

  /**
   * Requests a replacement repeatedly until the connection closes, because an attempt can fail. The interval grows, because the
   * handshakes themselves may be overloading a process.
   */
  #replaceSoon(events: ChannelEvents, timers: Timers, withinMs: number = REPLACE_WITHIN_MS): void {
    timers.replace = this.clock.after(randomInt(withinMs / 10, withinMs), () => {
      this.#replaceSoon(events, timers, Math.min(2 * withinMs, RETRY_WITHIN_MAX_MS));
      events.outdated?.();
    });
  }

  /**
   * Reloads the certificate files periodically. Otherwise a process that opens no new connections would never notice a change.
   */
  #lookLater(): void {
    this.#cancelLook = this.clock.after(LOOK_EVERY_MS, () => {
      this.#lookLater();
      this.files.reload();
    });
  }
}

/** Whether a CA was withdrawn after the handshake, and the remaining CAs did not directly sign the certificates of both ends. */
function mayHaveLostTrust({ credentials, peer }: TlsConnection, { authorities }: TlsCredentials): boolean {
  const isKept = (old: X509Certificate): boolean =>
    authorities.some(({ fingerprint256 }) => fingerprint256 === old.fingerprint256);
  const isSigned = (certificate: X509Certificate): boolean => authorities.some(({ publicKey }) => certificate.verify(publicKey));
  return !credentials.authorities.every(isKept) && ![peer, credentials.certificate].every(isSigned);
}
