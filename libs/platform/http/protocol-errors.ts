/** Responds to malformed HTTP and to request timeouts with a problem document. Node would send only a status line. */
import { type IncomingMessage, type Server, type ServerResponse, STATUS_CODES } from 'node:http';
import type { Socket } from 'node:net';
import { TriptychError } from '@app/contracts';
import type { Clock } from '@app/time';
import { PROBLEM_JSON, problemOf } from './problem.js';
import { lastResponseOn } from './request-order.js';

/** How long a client has to read the response before its connection is closed. */
const CLOSE_AFTER_MS = 1_000;

export type ClientErrorHandler = (error: Error & { code?: string }, socket: Socket) => void;

export class ProtocolErrors {
  readonly #closing = new WeakSet<Socket>();

  constructor(
    private readonly clock: Clock,
    private readonly newTraceId: () => string,
  ) {}

  /** The server needs `keepRequestOrder`. */
  follow(server: Server): void {
    // Node would reject an unknown `Expect` header without a body, so leave that to the request handler.
    server.on('checkExpectation', (request: IncomingMessage, response: ServerResponse) =>
      server.emit('request', request, response),
    );
  }

  /** Handles a request that Node could not parse, or that did not arrive in time. */
  readonly answer: ClientErrorHandler = (error, socket) => {
    if (this.#closing.has(socket)) return;
    const last = lastResponseOn(socket);
    // The error response must not replace, interrupt or duplicate the response to the last request.
    const isAnswered = last !== undefined && isAnswering(last);
    // Browsers open connections in advance, and would mistake an error for the response to their first request.
    const isUnused = socket.bytesRead === 0;
    if (isAnswered || isUnused || error.code === 'ECONNRESET' || !socket.writable) {
      socket.destroy();
      return;
    }
    this.#closing.add(socket);
    socket.end(refusalOf(error.code, this.newTraceId()));
    // The client may never close its side.
    const cancel = this.clock.after(CLOSE_AFTER_MS, () => socket.destroy());
    socket.once('close', cancel);
  };
}

/** Returns whether the client is waiting for the response to this request, or has received it and is still sending. */
function isAnswering(response: ServerResponse): boolean {
  const { req: request } = response;
  return response.writableFinished ? !request.complete : request.complete || response.headersSent;
}

const DETAILS = {
  400: 'the request is not valid HTTP',
  408: 'the request did not arrive in time',
  431: 'the headers are too long',
} as const;

/** Returns a complete HTTP response as text. */
function refusalOf(code: string | undefined, traceId: string): string {
  const status = code === 'HPE_HEADER_OVERFLOW' ? 431 : code === 'ERR_HTTP_REQUEST_TIMEOUT' ? 408 : 400;
  const body = JSON.stringify(problemOf(new TriptychError('REQUEST_INVALID', DETAILS[status]), status, traceId));
  const head = [
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}`,
    `Content-Type: ${PROBLEM_JSON}`,
    `Content-Length: ${Buffer.byteLength(body)}`,
    `Trace-Id: ${traceId}`,
    'Connection: close',
  ];
  return `${head.join('\r\n')}\r\n\r\n${body}`;
}
