/**
 * Listens on one port with several sockets (SO_REUSEPORT, Linux only). Since 1.45, libuv accepts one connection per listening
 * socket per event loop iteration (libuv #3696), and under overload an iteration takes tens of milliseconds. With a single
 * socket, most clients would time out and reconnect before being accepted, which adds to the overload. A short backlog is no
 * better, because the kernel drops packets and clients wait a second. Accepting in a separate process (node:cluster) would add a
 * hop.
 *
 * To keep two processes from sharing the port by mistake, the port is first bound without SO_REUSEPORT. Another process can still
 * take it between the two binds.
 */
import { once } from 'node:events';
import type { Server as HttpServer } from 'node:http';
import { type AddressInfo, createServer, type ListenOptions, type Server } from 'node:net';
import { connectionLimits, limitConnections } from './connection-limit.js';

const SOCKETS = process.platform === 'linux' ? 16 : 1;
/** The backlog of each socket. The total is about as many connections as a gateway serves per second. */
const BACKLOG = 64;
export const SOCKET_OPTIONS = { backlog: BACKLOG, reusePort: SOCKETS > 1 };

export type SharedPortOptions = ListenOptions & { readonly host: string; readonly port: number };

/**
 * @param port 0 for any free port
 * @param isShared whether other processes are meant to listen on the port too
 * @param listen starts `http`, for frameworks that must do this themselves
 * @returns the additional sockets, which must be closed together with `http`
 * @throws EADDRINUSE and other bind errors
 */
export async function listenOnSharedPort(
  http: HttpServer,
  { host, port, isShared = false }: { readonly host: string; readonly port: number; readonly isShared?: boolean },
  listen = (options: SharedPortOptions): Promise<unknown> => once(http.listen(options), 'listening'),
): Promise<readonly Server[]> {
  const options = { host, ...SOCKET_OPTIONS };
  if (options.reusePort && port !== 0 && !isShared) await requireFreePort({ host, port });
  limitConnections(http, connectionLimits());
  await listen({ ...options, port });
  const shared = { ...options, port: (http.address() as AddressInfo).port };
  return Promise.all(Array.from({ length: SOCKETS - 1 }, () => extraSocket(http, shared)));
}

async function extraSocket(http: HttpServer, options: ListenOptions): Promise<Server> {
  // A connection must behave the same on every socket.
  const { allowHalfOpen } = http as HttpServer & { readonly allowHalfOpen: boolean };
  const server = createServer({ noDelay: true, allowHalfOpen }, (socket) => http.emit('connection', socket));
  await once(server.listen(options), 'listening');
  return server;
}

/** @throws EADDRINUSE and other bind errors */
export async function requireFreePort(options: ListenOptions): Promise<void> {
  const probe = createServer();
  await once(probe.listen(options), 'listening');
  await new Promise((resolve) => probe.close(resolve));
}
