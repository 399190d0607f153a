/**
 * Serves two protocols on the same admin port: plain HTTP for loopback clients, and TLS for any client. The first byte identifies
 * the protocol: a TLS connection starts with the byte 22, and an HTTP request never does.
 */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer, type TLSSocket } from 'node:tls';
import type { FastifyInstance } from 'fastify';
import { isLoopback } from '@app/environment';
import { descriptorLimit } from '@app/runtime';
import { ADMIN_HOST } from './admin-server.js';

export interface RemoteListener {
  /** The address on which to accept TLS, in addition to loopback. */
  readonly host: string;
  /** The certificate and the private key of this process, in PEM format. */
  readonly certificate: string;
  readonly key: string;
  /** Returns whether the peer has a known key. Other peers get only a few seconds in which to enroll. */
  isKnown(socket: TLSSocket): boolean;
  /** Accepts TLS from the other processes of the host, too. Returns a function that stops accepting. */
  readonly listenLocally?: (port: number, accept: (socket: Socket) => void) => (() => void) | undefined;
}

export interface AdminListener {
  readonly port: number;
  close(): Promise<void>;
}

const TLS_HANDSHAKE = 22;
const UNKNOWN_PEER_MS = 10_000;
const CONNECTIONS_MAX = 2_000;
/** The share of the process's file descriptors that one listener may use. */
const DESCRIPTOR_SHARE = 1 / 16;
const PROBE_AFTER_MS = 30_000;
const INCLUDES_LOOPBACK = new Set([ADMIN_HOST, '0.0.0.0', '::']);
/** A dual-stack listener reports IPv4 clients as IPv4-mapped IPv6 addresses. */
const isFromLoopback = (address = ''): boolean => isLoopback(address.replace(/^::ffff:/, ''));

/** @throws the system's error if the port is unavailable */
export async function listenAdmin(server: FastifyInstance, port: number, remote: RemoteListener | null): Promise<AdminListener> {
  if (remote === null) {
    await server.listen({ host: ADMIN_HOST, port });
    return { port: (server.server.address() as AddressInfo).port, close: async () => server.close() };
  }
  await server.ready();
  const sockets = new Set<Socket>();
  const handle = acceptor(server, remote);
  const accept = (socket: Socket): void => {
    sockets.add(socket.once('close', () => sockets.delete(socket)));
    handle(socket);
  };
  let closeLocal: (() => void) | undefined;
  const listeners: Server[] = [];
  const close = async (): Promise<void> => {
    closeLocal?.();
    for (const listener of listeners) listener.close();
    for (const socket of sockets) socket.destroy();
    await server.close();
  };
  let bound = port;
  try {
    for (const host of INCLUDES_LOOPBACK.has(remote.host) ? [remote.host] : [remote.host, ADMIN_HOST]) {
      const listener = createServer({ noDelay: true, keepAlive: true, keepAliveInitialDelay: PROBE_AFTER_MS }, accept);
      listener.maxConnections = Math.min(CONNECTIONS_MAX, descriptorLimit() * DESCRIPTOR_SHARE);
      await once(listener.listen({ host, port: bound }), 'listening');
      listeners.push(listener);
      const address = listener.address() as AddressInfo;
      bound = address.port;
      // A name such as localhost can resolve to the loopback address, in which case no second listener is needed.
      if (INCLUDES_LOOPBACK.has(address.address)) break;
    }
  } catch (error) {
    await close();
    throw error;
  }
  closeLocal = remote.listenLocally?.(bound, accept);
  return { port: bound, close };
}

function acceptor({ server: http }: FastifyInstance, remote: RemoteListener): (socket: Socket) => void {
  const tls = createTlsServer({
    cert: remote.certificate,
    key: remote.key,
    minVersion: 'TLSv1.3',
    requestCert: true,
    // No CA vouches for these certificates. Each request is checked against the list of known keys instead.
    rejectUnauthorized: false,
    handshakeTimeout: UNKNOWN_PEER_MS,
  });
  tls.on('tlsClientError', (_, socket) => socket.destroy());
  tls.on('secureConnection', (socket) => {
    if (!remote.isKnown(socket)) closeLater(socket, () => !remote.isKnown(socket));
    http.emit('connection', socket);
  });
  return (socket) => {
    socket.on('error', () => {});
    const keepOpen = closeLater(socket);
    socket.once('readable', () => {
      keepOpen();
      const bytes = socket.read() as Buffer | null;
      const isTls = bytes?.[0] === TLS_HANDSHAKE;
      if (bytes === null || !(isTls || isFromLoopback(socket.remoteAddress))) return void socket.destroy();
      socket.unshift(bytes);
      (isTls ? tls : http).emit('connection', socket);
    });
  };
}

/** Destroys the socket after UNKNOWN_PEER_MS, if its peer is still unknown. Returns a function that cancels the timer. */
function closeLater(socket: Socket, isUnknown: () => boolean = () => true): () => void {
  const timer = setTimeout(() => isUnknown() && socket.destroy(), UNKNOWN_PEER_MS);
  const cancel = (): void => clearTimeout(timer);
  socket.once('close', cancel);
  return cancel;
}
