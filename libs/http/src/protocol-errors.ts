/**
 * Answers data that is not HTTP, and requests that never end, with a problem like every other refusal. Node would send a bare status line.
 */
import { type IncomingMessage, type Server, type ServerResponse, STATUS_CODES } from 'node:http';
import type { Socket } from 'node:net';
import { TriptychError } from '@app/contracts';
import type { Clock } from '@app/time';
import { PROBLEM_JSON, problemOf } from './problem.js';

/** How long a client may take to read the answer before its connection is closed, ms. */
const CLOSE_AFTER_MS = 1_000;

export type ClientErrorHandler = (error: Error & { code?: string }, socket: Socket) => void;

interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
}

export class ProtocolErrors {
  readonly #lastOf = new WeakMap<Socket, Exchange>();
  readonly #closing = new WeakSet<Socket>();

  constructor(
    private readonly clock: Clock,
    private readonly newTraceId: () => string,
  ) {}

  /** Sees all requests of the server from now on. */
  follow(server: Server): void {
    server.on('request', (request, response) => this.#lastOf.set(request.socket, { request, response }));
    // Node would answer without a body: the request's own handler refuses them.
    server.on('checkExpectation', (request: IncomingMessage, response: ServerResponse) =>
      server.emit('request', request, response),
    );
  }

  /** For data that Node could not parse as a request, or that did not arrive in time. */
  readonly answer: ClientErrorHandler = (error, socket) => {
    if (this.#closing.has(socket)) return;
    const last = this.#lastOf.get(socket);
    // The answer must not appear in place of the last request's, nor within or after it.
    const isAnswered = last !== undefined && isAnswering(last);
    // Browsers open connections in advance, and would take an answer for that of their next request.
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

/** Whether the client waits for the answer to this request, or has it already and is still sending. */
function isAnswering({ request, response }: Exchange): boolean {
  return response.writableFinished ? !request.complete : request.complete || response.headersSent;
}

const DETAILS = {
  400: 'the request is not valid HTTP',
  408: 'the request did not arrive in time',
  431: 'the headers are too long',
} as const;

/** A whole response, written by hand. */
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
