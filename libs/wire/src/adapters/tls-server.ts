/** Upgrades connections accepted by a plain server to TLS. */
import type { Socket } from 'node:net';
import { createServer, type Server, type TLSSocket } from 'node:tls';
import type { TlsCredentials } from './tls-files.js';

interface Waiting {
  /** Also called for a peer with an untrusted certificate, so check `socket.authorized`. */
  secured(socket: TLSSocket): void;
  failed(error: Error): void;
}

export class ArrivedTls {
  readonly #server: Server;
  #credentials: TlsCredentials;
  /** Keyed by remote address, because Node's TLS server does not say which raw socket a TLS socket came from. */
  readonly #waiting = new Map<string, Waiting>();

  constructor(credentials: TlsCredentials) {
    this.#credentials = credentials;
    this.#server = createServer({ ...this.#credentials.options, requestCert: true, rejectUnauthorized: false });
    this.#server.on('secureConnection', (socket) => this.#take(socket)?.secured(socket));
    this.#server.on('tlsClientError', (error, socket) => this.#take(socket)?.failed(error));
  }

  /** Starts the TLS handshake. Neither callback is called if the connection closes during the handshake. */
  secure(socket: Socket, credentials: TlsCredentials, waiting: Waiting): void {
    if (credentials !== this.#credentials) {
      this.#credentials = credentials;
      // A new context has new ticket keys, so sessions that began under the old CAs cannot be resumed.
      this.#server.setSecureContext(credentials.options);
    }
    const remote = remoteOf(socket);
    this.#waiting.set(remote, waiting);
    socket.once('close', () => {
      if (this.#waiting.get(remote) === waiting) this.#waiting.delete(remote);
    });
    this.#server.emit('connection', socket);
  }

  #take(socket: Socket): Waiting | undefined {
    const remote = remoteOf(socket);
    const waiting = this.#waiting.get(remote);
    this.#waiting.delete(remote);
    return waiting;
  }
}

const remoteOf = ({ remoteAddress, remotePort }: Socket): string => `${remoteAddress}:${remotePort}`;
