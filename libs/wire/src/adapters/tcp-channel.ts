/** The wire's network over TCP; no other file touches sockets. `noDelay` is on, because the wire batches its writes itself. */
import { connect as connectSocket, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import type { ByteChannel, ChannelEvents, WireAddress, WireListener, WireNetwork } from '../byte-channel.js';

/** How long a closing connection may take to send what is queued, ms. A paused peer would never accept it. */
const LINGER_MS = 1000;

/** All outgoing connections read into it, one at a time. */
const READ_MEMORY = new ArrayBuffer(64 * 1024);

/** Creates sockets: the plain ones below, or node:tls with options of your own. */
export interface SocketFactory {
  /** Calls `opened` once, when bytes may be sent (with TLS, when the peer is authenticated). */
  connect(address: WireAddress, opened: () => void): Socket;
  listen(accept: (socket: Socket) => void): Server;
}

export const plainSockets: SocketFactory = {
  connect({ host, port }, opened) {
    // Without `onread`, Node allocates 64 KiB for each read, shrinks them, and passes them through a stream. Accepted sockets lack this option.
    const callback = (byteCount: number): boolean => {
      const bytes = Buffer.allocUnsafe(byteCount);
      bytes.set(new Uint8Array(READ_MEMORY, 0, byteCount));
      socket.emit('data', bytes);
      return true;
    };
    const socket = connectSocket(
      { host, port, noDelay: true, onread: { buffer: new Uint8Array(READ_MEMORY), callback } },
      opened,
    );
    return socket;
  },
  listen: (accept) => createServer({ noDelay: true }, accept),
};

export function tcpNetwork(sockets: SocketFactory = plainSockets): WireNetwork {
  return {
    connect(address, events) {
      const socket = sockets.connect(address, () => events.opened());
      return new TcpChannel(socket, events);
    },
    listen(address, accept, settled) {
      const server = sockets.listen((socket) => new TcpChannel(socket, accept));
      return listening(server, address, settled);
    },
    defer: afterThisTurn(),
  };
}

/** Runs all tasks of one turn of the event loop at its end, with a single immediate. */
export function afterThisTurn(): WireNetwork['defer'] {
  let tasks: (() => void)[] = [];
  const run = (): void => {
    const due = tasks;
    tasks = [];
    for (const task of due) task();
  };
  return (task) => {
    if (tasks.push(task) === 1) setImmediate(run);
  };
}

export class TcpChannel implements ByteChannel {
  readonly #socket: Socket;

  constructor(socket: Socket, owner: ChannelEvents | ((channel: ByteChannel, remote: string) => ChannelEvents)) {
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
}

export function listening(
  server: Server,
  address: WireAddress,
  settled: (error: Error | undefined, port: number) => void,
): WireListener {
  const failed = (error: Error) => settled(error, 0);
  server.once('error', failed);
  server.listen(address, () => {
    server.off('error', failed);
    settled(undefined, (server.address() as AddressInfo).port);
  });
  return { close: () => void server.close() };
}
