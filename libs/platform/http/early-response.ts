/**
 * Supports responses that are sent before the whole request body has arrived, such as 413. Closing the connection at that point
 * would reset it, and the client might lose the response. The rest of the body is therefore read and discarded first, within the
 * server's request timeout.
 *
 * Source: RFC 9112, 9.6.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';

/** Call this before the headers are sent, and do not send `Connection: close`. */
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
