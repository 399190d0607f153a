/**
 * Listens on one port with several sockets (SO_REUSEPORT, Linux only). libuv accepts one connection per listening socket and turn of the
 * event loop (since 1.45, libuv #3696), and under overload a turn takes tens of milliseconds. With a single socket most devices would hang
 * up and reconnect before they are accepted, which adds to the overload. Refused: a short backlog, which makes the kernel drop packets and
 * devices wait a second; and a process that accepts for others (node:cluster), which adds a hop.
 *
 * Two processes could share the port by mistake, so it is first bound without SO_REUSEPORT. Another process can still take it in between.
 */
import { once } from 'node:events';
import type { Server as HttpServer } from 'node:http';
import { type AddressInfo, createServer, type ListenOptions, type Server } from 'node:net';

const SOCKETS = process.platform === 'linux' ? 16 : 1;
/** Connections waiting to be accepted, per socket. Together about as many as a gateway serves in a second. */
const BACKLOG = 64;

export type SharedPortOptions = ListenOptions & { readonly host: string; readonly port: number };

/**
 * @param port 0 for any free port
 * @param listen makes `http` listen, for a framework that has to do it itself
 * @returns the additional sockets, to be closed with `http`
 * @throws EADDRINUSE and other errors of binding
 */
export async function listenOnSharedPort(
  http: HttpServer,
  { host, port }: { readonly host: string; readonly port: number },
  listen = (options: SharedPortOptions): Promise<unknown> => once(http.listen(options), 'listening'),
): Promise<readonly Server[]> {
  const options = { host, backlog: BACKLOG, reusePort: SOCKETS > 1 };
  if (options.reusePort && port !== 0) await requireFreePort({ host, port });
  await listen({ ...options, port });
  const shared = { ...options, port: (http.address() as AddressInfo).port };
  return Promise.all(Array.from({ length: SOCKETS - 1 }, () => extraSocket(http, shared)));
}

async function extraSocket(http: HttpServer, options: ListenOptions): Promise<Server> {
  const server = createServer({ noDelay: true }, (socket) => http.emit('connection', socket)); // as Node's HTTP server has it
  await once(server.listen(options), 'listening');
  return server;
}

async function requireFreePort(options: ListenOptions): Promise<void> {
  const probe = createServer();
  await once(probe.listen(options), 'listening');
  await new Promise((resolve) => probe.close(resolve));
}
