/**
 * The network as the wire sees it: ordered bytes in both directions, until it closes. The same session code runs over TCP
 * (adapters/tcp-channel.ts) and in virtual time (testing/sim-wire-network.ts). A port for whole messages would hide what must be tested:
 * framing, split frames, and what was sent before a connection was lost.
 */
import type { TriptychError } from '@app/contracts';

export interface WireAddress {
  readonly host: string;
  readonly port: number;
}

/** What a certificate says that our authority has signed. */
export interface PeerCertificate {
  /** The names of the process: handshake.ts. */
  readonly uris: readonly string[];
  /** Until when the certificates of both ends are valid, ms since 1970. */
  readonly validUntilMs: number;
}

export interface ByteChannel {
  /** Undefined without TLS. Known once the channel is open, or has received bytes. */
  readonly certificate?: PeerCertificate | undefined;
  /** Whether a TLS handshake has begun, even if it has failed since. */
  readonly hasBegunTls?: boolean;
  /** Queues bytes for sending, in order. The caller must not change them any more. Ignored once closed. */
  send(bytes: Uint8Array): void;
  /** Queued bytes that the peer's machine has not accepted yet. */
  readonly unsentBytes: number;
  /** Sends everything queued, then closes. */
  end(): void;
  /** Closes at once and drops what was not sent. */
  destroy(): void;
}

/** Events of a channel. Never emitted synchronously from a call to the channel. */
export interface ChannelEvents {
  /** Once, for a channel from `connect`: bytes may be sent. */
  opened(): void;
  /** The next bytes, split anywhere. The buffer is not reused, so views of it may be kept. */
  received(bytes: Uint8Array): void;
  /** Once, as the last event; without `opened` before it if the peer could not be reached. */
  closed(error?: Error): void;
  /** For a channel from `listen` whose peer the network does not accept: tells it why, and closes the channel. */
  refuse?(reason: TriptychError): void;
}

export interface WireNetwork {
  connect(address: WireAddress, events: ChannelEvents): ByteChannel;
  /** Port 0 picks a free one. `accept` gets each new channel and returns its event handler. `settled` gets the port or the error, once. */
  listen(
    address: WireAddress,
    accept: (channel: ByteChannel, remote: string) => ChannelEvents,
    settled: (error: Error | undefined, port: number) => void,
  ): WireListener;
  /** Runs `task` at the end of this turn of the event loop, so that its writes are sent together. */
  defer(task: () => void): void;
}

export interface WireListener {
  /** Accepts no more connections; existing ones stay open. */
  close(): void;
}
