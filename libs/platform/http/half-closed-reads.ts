/**
 * Responds to a read whose client has shut down its sending side, as `nc -N` does. Node would close the connection instead.
 *
 * A half-close and a hang-up are the same FIN, and an overloaded server must not work for clients that have left. The FIN therefore
 * counts as a half-close only after a read that was declared the last request of its connection, by `Connection: close` or
 * HTTP/1.0, and only if no earlier request is outstanding. Every other FIN ends the connection, which abandons a write.
 *
 * Source: RFC 9112, 9.6.
 */
import type { Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Clock } from '@app/time';
import { acceptsEvents } from './event-stream.js';
import { isSafeMethod, lastResponseOn } from './request-order.js';

/** Long enough for a user's export. It also ends a custom route's endless response, whose client may have left. */
const HALF_CLOSED_MAX_MS = 30_000;

const EVENTS = /\/events\/?(?:\?|$)/;

/** A pipelined response has no socket until the earlier responses have been sent. An event stream ends only with its connection. */
const isAwaited = ({ req, socket }: ServerResponse): boolean =>
  socket !== null && isSafeMethod(req.method!) && !acceptsEvents(req.headers) && !EVENTS.test(req.url!);

/** Call it before the server listens. The server needs `keepRequestOrder`. */
export function respondAfterHalfClose(server: Server, clock: Clock): void {
  Object.assign(server, { httpAllowHalfOpen: true });
  server.on('connection', (socket: Socket) =>
    socket.once('end', () => {
      const last = lastResponseOn(socket);
      if (last === undefined || last.shouldKeepAlive || !isAwaited(last)) return void socket.end();
      socket.once(
        'close',
        clock.after(HALF_CLOSED_MAX_MS, () => socket.destroy()),
      );
    }),
  );
}
