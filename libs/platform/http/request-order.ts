/**
 * Preserves the order of pipelined requests. Node dispatches them concurrently, so a DELETE could overtake the preceding PUT. A
 * write waits for all earlier requests on its connection, and later requests wait for the write. Reads run concurrently.
 *
 * Source: RFC 9112, 9.3.2.
 */
import type { IncomingMessage, RequestListener, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { captureAsyncContext } from '@app/time';

const SAFE: ReadonlySet<string> = new Set(['GET', 'HEAD', 'OPTIONS']);

/** Whether a request with this method only reads (RFC 9110, 9.2.1). */
export const isSafeMethod = (method: string): boolean => SAFE.has(method);

interface Latest {
  any: ServerResponse;
  write: ServerResponse | undefined;
}

const latestOf = new WeakMap<Socket, Latest>();

/** Returns the response to a connection's last request, on a server with `keepRequestOrder`. */
export const lastResponseOn = (socket: Socket): ServerResponse | undefined => latestOf.get(socket)?.any;

/**
 * Replaces the server's request listeners with one that calls them, so call this after adding them.
 * @param arrived called for each request before it waits
 */
export function keepRequestOrder(server: Server, arrived?: RequestListener): void {
  const listeners = server.listeners('request') as RequestListener[];
  const start: RequestListener = (request, response) => {
    for (const listen of listeners) listen.call(server, request, response);
  };
  server.removeAllListeners('request');
  server.on('request', (request: IncomingMessage, response) => {
    arrived?.(request, response);
    const { socket } = request;
    const isWrite = !isSafeMethod(request.method!);
    const latest = latestOf.get(socket);
    latestOf.set(socket, { any: response, write: isWrite ? response : latest?.write });
    const before = isWrite ? latest?.any : latest?.write;
    if (before === undefined || before.writableFinished) return start(request, response);
    const context = captureAsyncContext();
    before.once('close', () => {
      if (!socket.destroyed) context.runInAsyncScope(start, null, request, response);
    });
  });
}
