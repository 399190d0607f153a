/** WireNetwork over TCP. `noDelay` is enabled because the wire protocol batches its own writes. */
import { connect as connectSocket, createServer, type AddressInfo, type Server, Socket } from 'node:net';
import { descriptorLimit, disableFastApiCalls, rememberedLookup } from '@app/runtime';
import type { ByteChannel, ChannelEvents, WireAddress, WireListener, WireNetwork } from '../byte-channel.js';

/** How long a closing connection may take to flush. The limit is needed because a paused peer never reads. */
const LINGER_MS = 1000;
/** The share of the process's file descriptors that incoming connections may use, so that a store node can still open its files. */
const DESCRIPTOR_SHARE = 1 / 4;
/** Half of what a gateway in the same process reserves at most. */
const CONNECTIONS_MAX = 4_096;

/** A read buffer shared by all outgoing connections. */
const READ_MEMORY = new ArrayBuffer(64 * 1024);

/** Creates sockets, either plain (`plainSockets`) or with node:tls and custom options. */
export interface SocketFactory {
  /** Calls `opened` once the socket is writable. With TLS, that is after the peer has been authenticated. */
  connect(address: WireAddress, opened: () => void): Socket;
  listen(accept: (socket: Socket) => void): Server;
}

export const plainSockets: SocketFactory = {
  connect({ host, port }, opened) {
    // `onread` avoids a 64 KiB allocation and a pass through a stream for each read. Accepted sockets do not support it.
    const callback = (byteCount: number): boolean => {
      const bytes = Buffer.allocUnsafe(byteCount);
      bytes.set(new Uint8Array(READ_MEMORY, 0, byteCount));
      socket.emit('data', bytes);
      return true;
    };
    const socket = connectSocket(
      { host, port, lookup: rememberedLookup, noDelay: true, onread: { buffer: new Uint8Array(READ_MEMORY), callback } },
      opened,
    );
    return socket;
  },
  listen: (accept) => createServer({ noDelay: true }, accept),
};

/** Returns a network for the wire protocol over TCP, which is unencrypted unless `sockets` adds TLS. For mutual TLS, use `tlsNetwork`. */
export function tcpNetwork(sockets: SocketFactory = plainSockets): WireNetwork {
  // Encoding messages provokes an abort of Node, and an application that uses the libraries has no entry point of ours.
  disableFastApiCalls();
  return {
    connect(address, events) {
      const socket = sockets.connect(address, () => events.opened());
      return new TcpChannel(socket, events);
    },
    listen(address, accept, settled) {
      const server = sockets.listen((socket) => new TcpChannel(socket, accept));
      return listening(server, address, settled);
    },
    defer: afterThisIteration(),
  };
}

/**
 * Returns a function that defers tasks to the end of the current event loop iteration, using a single `setImmediate`. The tasks that
 * those tasks defer run in the same iteration, such as the sending of a COMMIT after a local PREPARE. Any further ones wait for the next
 * iteration, so that a chain of local calls cannot keep sockets from being read.
 */
export function afterThisIteration(): WireNetwork['defer'] {
  let tasks: (() => void)[] = [];
  let isScheduled = false;
  const runDue = (): void => {
    const due = tasks;
    tasks = [];
    for (const task of due) task();
  };
  const run = (): void => {
    try {
      runDue();
    } finally {
      isScheduled = false;
      runDue();
    }
  };
  return (task) => {
    tasks.push(task);
    if (!isScheduled) setImmediate(run);
    isScheduled = true;
  };
}

/** A SocketFactory may also return a TLS socket or a tunnel, and Node throws if it is asked to reset those. */
const isTcp = (socket: Socket): boolean => socket instanceof Socket && !('encrypted' in socket);

export class TcpChannel implements ByteChannel {
  readonly #socket: Socket;

  /** @param tcp the socket underneath, if `socket` is a TLS socket; null if it does not run over TCP */
  constructor(
    socket: Socket,
    owner: ChannelEvents | ((channel: ByteChannel, remote: string) => ChannelEvents),
    private readonly tcp: Socket | null = isTcp(socket) ? socket : null,
  ) {
    this.#socket = socket;
    const events = typeof owner === 'function' ? owner(this, `${socket.remoteAddress}:${socket.remotePort}`) : owner;
    let failure: Error | undefined;
    socket.on('data', (bytes: Buffer) => events.received(bytes));
    socket.on('error', (error) => (failure = error));
    socket.on('close', () => events.closed(failure));
  }

  get unsentBytes(): number {
    return this.#socket.writableLength;
  }

  send(bytes: Uint8Array): void {
    if (this.#socket.writable) this.#socket.write(bytes);
  }

  end(): void {
    const socket = this.#socket;
    socket.end();
    const linger = setTimeout(() => socket.destroy(), LINGER_MS);
    linger.unref();
    socket.once('close', () => clearTimeout(linger));
  }

  destroy(): void {
    this.#socket.destroy();
  }

  reset(): void {
    // Node cannot reset a socket whose shutdown has begun.
    if (!this.#socket.destroyed && !this.#socket.writableEnded) this.tcp?.resetAndDestroy();
    this.#socket.destroy();
  }
}

export function listening(
  server: Server,
  address: WireAddress,
  settled: (error: Error | undefined, port: number) => void,
): WireListener {
  const failed = (error: Error) => settled(error, 0);
  server.maxConnections = Math.min(CONNECTIONS_MAX, descriptorLimit() * DESCRIPTOR_SHARE);
  server.once('error', failed);
  server.listen(address, () => {
    server.off('error', failed);
    settled(undefined, (server.address() as AddressInfo).port);
  });
  return { close: () => void server.close() };
}
