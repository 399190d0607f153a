/**
 * The network interface that the wire protocol runs on: an ordered, bidirectional byte stream. The same session code runs over
 * TCP (adapters/tcp-channel.ts) and in virtual time (testing/sim-wire-network.ts). A message-level interface would hide exactly
 * what needs testing: framing, split frames, and what had been sent when a connection was lost.
 */
import type { TriptychError } from '@app/contracts';

export interface WireAddress {
  readonly host: string;
  readonly port: number;
}

/** The contents of a peer certificate signed by the cluster's CA. */
export interface PeerCertificate {
  /** The process's identities, which handshake.ts checks. */
  readonly uris: readonly string[];
  /** When the first of the two ends' certificates expires, as Unix time in ms. */
  readonly validUntilMs: number;
}

export interface ByteChannel {
  /** Undefined without TLS. Available once the channel is open or has received bytes. */
  readonly certificate?: PeerCertificate | undefined;
  /** Whether a TLS handshake was started, even if it then failed. */
  readonly hasBegunTls?: boolean;
  /** Queues bytes to be sent in order. The caller must not modify them afterwards. Does nothing once the channel is closed. */
  send(bytes: Uint8Array): void;
  /** Number of queued bytes that the peer's host has not yet accepted. */
  readonly unsentBytes: number;
  /** Sends everything queued, then closes. */
  end(): void;
  /** Closes immediately and discards the bytes that the kernel has not accepted yet. */
  destroy(): void;
  /** Like `destroy`, but also discards the kernel's send buffer, which could otherwise arrive minutes later, after a partition. */
  reset?(): void;
}

/** Channel events. They are never emitted synchronously from a call to the channel. */
export interface ChannelEvents {
  /** Called once when a channel from `connect` becomes writable. */
  opened(): void;
  /** Delivers the next bytes, split at arbitrary points. The buffer is not reused, so it is safe to keep views of it. */
  received(bytes: Uint8Array): void;
  /** Called once, as the last event. If the peer was unreachable, no `opened` precedes it. */
  closed(error?: Error): void;
  /** Called if the network rejects an incoming peer. Sends the reason to the peer and closes the channel. */
  refuse?(reason: TriptychError): void;
  /** Called if the network no longer accepts the peer, at either end and at any time. Sends the reason and closes the channel. */
  reject?(reason: TriptychError): void;
  /** Called repeatedly while the connection uses outdated certificates and should be replaced with a new connection. */
  outdated?(): void;
}

export interface WireNetwork {
  connect(address: WireAddress, events: ChannelEvents): ByteChannel;
  /** Port 0 picks a free port. `accept` returns the event handler for each new channel. `settled` is called once. */
  listen(
    address: WireAddress,
    accept: (channel: ByteChannel, remote: string) => ChannelEvents,
    settled: (error: Error | undefined, port: number) => void,
  ): WireListener;
  /** Runs `task` at the end of the current event loop iteration, so that the iteration's writes are sent together. */
  defer(task: () => void): void;
}

export interface WireListener {
  /** Stops accepting connections. Existing connections stay open. */
  close(): void;
}
