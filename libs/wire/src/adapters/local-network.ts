/**
 * Connects the processes of one host over Unix sockets, without TLS.
 *
 * Each end first sends its certificate, after two bytes with its length. Names, expiry, revocations and changes of the CA thus
 * apply as they do over TLS. No end proves that it has the private key, because only a user who can read the host's keys can reach
 * the sockets. If either end does not trust the other's certificate, the caller uses the network instead, where TLS decides.
 */
import type { Socket } from 'node:net';
import type { LocalSockets } from '@app/runtime';
import type { ByteChannel, ChannelEvents, PeerCertificate, WireAddress, WireNetwork } from '../byte-channel.js';
import { TcpChannel } from './tcp-channel.js';
import { Delegating } from './tls-channels.js';
import { type LocalTrust, localTrustOf, type TrustedPeer } from './tls-network.js';

const NO_CERTIFICATE = Buffer.alloc(0);
const WITHOUT_TLS: LocalTrust = {
  own: NO_CERTIFICATE,
  check: (shown) => (shown.length === 0 ? { certificate: undefined, watch() {} } : null),
};

/** @param network the result of `tlsNetwork` or `tcpNetwork`, which also carries the calls to other hosts */
export function withLocalSockets(network: WireNetwork, sockets: LocalSockets | undefined): WireNetwork {
  if (sockets === undefined) return network;
  const trust = (): LocalTrust => localTrustOf(network) ?? WITHOUT_TLS;
  return {
    defer: (task) => network.defer(task),
    connect(address, events) {
      const socket = sockets.connect(address);
      return socket === null ? network.connect(address, events) : new LocalAttempt(socket, trust(), address, events, network);
    },
    listen(address, accept, settled) {
      const pending = new Set<Socket>();
      const arrived = (socket: Socket): void => {
        const { own, check } = trust();
        pending.add(socket.once('close', () => pending.delete(socket)));
        readCertificate(socket, (shown) => {
          pending.delete(socket);
          const peer = check(shown);
          if (peer === null) return void socket.destroy();
          sendCertificate(socket, own);
          let events!: ChannelEvents;
          new LocalChannel(socket, (channel) => (events = accept(channel, 'this host')), peer);
          peer.watch(socket, events);
        });
      };
      let isClosed = false;
      let stop = (): void => {};
      const listener = network.listen(address, accept, (error, port) => {
        if (error === undefined && !isClosed) stop = sockets.listen(port, arrived);
        settled(error, port);
      });
      return {
        close() {
          isClosed = true;
          stop();
          for (const socket of pending) socket.destroy();
          listener.close();
        },
      };
    },
  };
}

class LocalChannel extends TcpChannel {
  readonly certificate: PeerCertificate | undefined;

  constructor(socket: Socket, owner: ConstructorParameters<typeof TcpChannel>[1], peer: TrustedPeer) {
    super(socket, owner, null);
    this.certificate = peer.certificate;
  }
}

/** An outgoing connection that uses the network if the socket closes before the certificates have been exchanged. */
class LocalAttempt extends Delegating {
  protected channel: ByteChannel | null = null;
  #isOver = false;

  constructor(
    private readonly socket: Socket,
    { own, check }: LocalTrust,
    address: WireAddress,
    events: ChannelEvents,
    network: WireNetwork,
  ) {
    super();
    socket.once('connect', () => sendCertificate(socket, own));
    socket.once('close', () => {
      if (this.channel !== null) return;
      if (this.#isOver) events.closed();
      else this.channel = network.connect(address, events);
    });
    readCertificate(socket, (shown) => {
      const peer = check(shown);
      if (peer === null) return void socket.destroy();
      this.channel = new LocalChannel(socket, events, peer);
      // `opened` sends HELLO, which must precede the rejection of a revoked server.
      events.opened();
      peer.watch(socket, events);
    });
  }

  get hasBegunTls(): boolean {
    return this.channel?.hasBegunTls === true;
  }

  destroy(): void {
    this.#isOver = true;
    (this.channel ?? this.socket).destroy();
  }
}

function sendCertificate(socket: Socket, certificate: Buffer): void {
  socket.write(Buffer.concat([Buffer.from([certificate.length >>> 8, certificate.length]), certificate]));
}

/** The bytes that follow the certificate go to the `data` listener that `received` adds. */
function readCertificate(socket: Socket, received: (certificate: Buffer) => void): void {
  let bytes = NO_CERTIFICATE;
  const read = (more: Buffer): void => {
    bytes = Buffer.concat([bytes, more]);
    const end = bytes.length < 2 ? Infinity : 2 + bytes.readUInt16BE(0);
    if (bytes.length < end) return;
    socket.off('data', read);
    received(bytes.subarray(2, end));
    if (bytes.length > end && !socket.destroyed) socket.emit('data', bytes.subarray(end));
  };
  socket.on('data', read).on('error', () => {});
}
