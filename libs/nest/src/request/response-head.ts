/** Intercepts the head of a response. Node calls `writeHead` for every response, whichever platform, filter or handler writes it. */
import type { OutgoingHttpHeaders, ServerResponse } from 'node:http';
import { PROBLEM_JSON, problemOf, refusalOf } from '@app/http';

/** The headers of a response that has not been sent. Names are in lower case. */
export interface ReplyHeaders {
  getHeader(name: string): unknown;
  header(name: string, value: string): unknown;
}

export class ResponseHead implements ReplyHeaders {
  readonly headers: OutgoingHttpHeaders = {};

  constructor(
    readonly statusCode: number,
    private readonly response: ServerResponse,
  ) {}

  getHeader(name: string): unknown {
    return this.headers[name] ?? this.response.getHeader(name);
  }

  header(name: string, value: string): void {
    this.headers[name] = value;
  }
}

/** Calls `listener` when the status and the application's own headers are final. */
export function beforeHead(response: ServerResponse, listener: (head: ResponseHead) => void): void {
  const writeHead = response.writeHead.bind(response);
  // V8 allocates a function that is assigned directly to a property in the old generation, where it would retain the whole request.
  const writeCompleteHead = (statusCode: number, reason?: unknown, last?: unknown): ServerResponse => {
    const head = new ResponseHead(statusCode, response);
    const given = (typeof reason === 'string' ? last : (last ?? reason)) as OutgoingHttpHeaders | string[] | undefined;
    if (Array.isArray(given)) setRawHeaders(response, Array.isArray(given[0]) ? given.flat() : given);
    else for (const name in given) head.headers[name.toLowerCase()] = given[name];
    listener(head);
    return typeof reason === 'string' ? writeHead(statusCode, reason, head.headers) : writeHead(statusCode, head.headers);
  };
  response.writeHead = writeCompleteHead;
}

function setRawHeaders(response: ServerResponse, list: readonly string[]): void {
  for (let at = 0; at < list.length; at += 2) response.removeHeader(list[at]!);
  for (let at = 0; at < list.length; at += 2) response.appendHeader(list[at]!, list[at + 1]!);
}

export function sendProblem(response: ServerResponse, thrown: unknown, traceId: string, headers?: object, fields?: object): void {
  const { error, status } = refusalOf(thrown);
  response
    .writeHead(status, { ...headers, 'content-type': PROBLEM_JSON })
    .end(JSON.stringify({ ...fields, ...problemOf(error, status, traceId) }));
}
