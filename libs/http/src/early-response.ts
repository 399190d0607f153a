/**
 * For answers that are sent before the whole body has arrived, such as 413. Closing the connection then would reset it, and the client
 * might lose the answer. So the rest of the body is read and dropped first. The server's time limit for requests bounds that.
 *
 * Source: RFC 9112, 9.6.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';

/** Call it before the headers are sent, and send no `Connection: close`. */
export function readRestBeforeClosing(request: IncomingMessage, response: ServerResponse): void {
  if (request.complete) return;
  const isLast = !response.shouldKeepAlive;
  response.shouldKeepAlive = true;
  if (!isLast) return;
  const close = (): void => {
    if (request.complete && response.writableFinished) request.socket.end();
  };
  request.once('end', close);
  response.once('finish', close);
}
