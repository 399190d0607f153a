/** Channels for tls-network.ts: one for TLS, and two for connections that may or may not turn out to use TLS. */
import type { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import type { ByteChannel, ChannelEvents, PeerCertificate, WireAddress } from '../byte-channel.js';
import { TcpChannel } from './tcp-channel.js';
import { urisOf } from './tls-files.js';

export class TlsChannel extends TcpChannel {
  readonly #tls: TLSSocket;
  hasBegunTls: boolean;

  /**
   * @param tcp the socket underneath, or null if there is none
   * @param shown returns the peer's certificate; called only after the TLS handshake
   * @param own this process's certificate
   */
  constructor(
    socket: TLSSocket,
    tcp: Socket | null,
    events: ChannelEvents,
    private readonly shown: () => X509Certificate | undefined,
    private readonly own: X509Certificate,
  ) {
    super(socket, events, tcp);
    this.#tls = socket;
    this.hasBegunTls = !socket.connecting;
    socket.once('connect', () => (this.hasBegunTls = true));
  }

  /** Undefined if the cluster's CA did not sign the peer's certificate. Such a peer is accepted only when TLS is optional. */
  get certificate(): PeerCertificate | undefined {
    if (!this.#tls.authorized) return undefined;
    return peerCertificateOf(this.shown(), this.own);
  }
}

export function peerCertificateOf(shown: X509Certificate | undefined, own: X509Certificate): PeerCertificate {
  const validUntilMs = shown === undefined ? 0 : Math.min(shown.validToDate.getTime(), own.validToDate.getTime());
  return { uris: urisOf(shown), validUntilMs };
}

export abstract class Delegating implements ByteChannel {
  protected abstract readonly channel: ByteChannel | null;
  abstract destroy(): void;

  get certificate(): PeerCertificate | undefined {
    return this.channel?.certificate;
  }

  get unsentBytes(): number {
    return this.channel?.unsentBytes ?? 0;
  }

  send(bytes: Uint8Array): void {
    this.channel?.send(bytes);
  }

  end(): void {
    if (this.channel === null) this.destroy();
    else this.channel.end();
  }

  reset(): void {
    this.channel?.reset?.();
    this.destroy();
  }
}

/**
 * A connection that is not ready for use. An incoming one waits for its first byte or its TLS handshake, and an outgoing one for
 * TCP to connect. The session's connect timeout limits these waits.
 */
export class PendingChannel extends Delegating {
  protected channel: ByteChannel | null = null;
  failure: Error | undefined;
  hasBegunTls = false;

  constructor(
    private readonly socket: Socket,
    events: () => ChannelEvents,
  ) {
    super();
    socket.on('error', (error) => (this.failure ??= error));
    socket.once('close', () => {
      if (this.channel === null) events().closed(this.failure);
    });
  }

  /** @param decide receives the first byte without consuming it, and calls `becomes` immediately or later */
  arrived(decide: (firstByte: number) => void): void {
    this.socket.once('readable', () => {
      const bytes = this.socket.read() as Buffer | null;
      if (bytes === null) return;
      this.socket.unshift(bytes);
      decide(bytes[0]!);
    });
  }

  becomes(channel: ByteChannel): void {
    this.channel = channel;
  }

  destroy(): void {
    (this.channel ?? this.socket).destroy();
  }
}

type Connect = (address: WireAddress, events: ChannelEvents) => ByteChannel;

/** An outgoing connection that tries TLS first and falls back to plaintext if the peer does not support it. */
export class EitherChannel extends Delegating {
  protected channel: ByteChannel;
  #isOver = false;

  constructor(address: WireAddress, events: ChannelEvents, secure: Connect, plain: Connect) {
    super();
    let isOpen = false;
    this.channel = secure(address, {
      opened: () => {
        isOpen = true;
        events.opened();
      },
      received: (bytes) => events.received(bytes),
      outdated: () => events.outdated?.(),
      reject: (reason) => events.reject?.(reason),
      closed: (error) => {
        if (isOpen || this.#isOver || !knowsNoTls(error)) events.closed(error);
        else this.channel = plain(address, events);
      },
    });
  }

  get hasBegunTls(): boolean {
    return this.channel.hasBegunTls === true;
  }

  destroy(): void {
    this.#isOver = true;
    this.channel.destroy();
  }
}

/** Whether the peer was reachable but did not respond with TLS. */
function knowsNoTls(error: NodeJS.ErrnoException | undefined): boolean {
  const { code = '' } = error ?? {};
  return code === 'ECONNRESET' || code === 'EPROTO' || code.startsWith('ERR_SSL_');
}
