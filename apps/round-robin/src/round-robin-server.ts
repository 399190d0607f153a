/**
 * Stands in for a load balancer: sends each request to the next gateway, and to the one after it if the first refuses the connection.
 *
 * It balances requests, not connections: devices keep theirs open, and would fail with one gateway. A request that was sent is never
 * repeated, since its write may have been applied.
 */
import { Agent, createServer, request as httpRequest, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import {
  acceptsEvents,
  Cors,
  EVENT_STREAM,
  EVENT_STREAM_HEADERS,
  keepRequestOrder,
  PROBLEM_JSON,
  ProtocolErrors,
  readRestBeforeClosing,
  traceIds,
  unavailableStream,
} from '@app/http';
import type { ErrorCode } from '@app/contracts';
import { systemClock, systemRandom } from '@app/time';
import { Backlog } from './round-robin-backlog.js';

export interface GatewayAddress {
  readonly host: string;
  readonly port: number;
}

export interface RoundRobinOptions {
  /** How long a gateway may send nothing while a request waits for its answer, ms. Longer than a gateway's own deadlines. */
  readonly answerTimeoutMs: number;
  /** How long an event stream may be silent, ms. Gateways send a comment every 15 s, so one that does not is paused or cut off. */
  readonly streamTimeoutMs: number;
  /** How long idle connections of clients stay open, ms. */
  readonly keepAliveMs: number;
  /** For its own refusals; the gateways have the same setting. */
  readonly cors: Cors;
  /** Called for each request that is rejected because of overload. */
  readonly onOverload: (method: string) => void;
}
const DEFAULTS: RoundRobinOptions = {
  answerTimeoutMs: 5_000,
  streamTimeoutMs: 40_000,
  keepAliveMs: 72_000,
  cors: new Cors([]),
  onOverload: () => {},
};

/**
 * The same header size limit as a gateway's. Node's default is too small for the longest retry token, in a request or a response.
 */
const HEADERS_MAX_BYTES = 32 * 1024;

/** Headers about one connection, which are not forwarded (RFC 9110, 7.6.1). */
const CONNECTION_HEADERS = new Set([
  'connection',
  'keep-alive',
  'proxy-connection',
  'proxy-authenticate',
  'proxy-authorization',
  'te',
  'trailer',
  'upgrade',
]);

const traceIdOf = traceIds(systemRandom);

export function createRoundRobin(gateways: readonly GatewayAddress[], options: Partial<RoundRobinOptions> = {}): Server {
  const { answerTimeoutMs, streamTimeoutMs, keepAliveMs, cors, onOverload } = { ...DEFAULTS, ...options };
  const agent = new Agent({ keepAlive: true, timeout: answerTimeoutMs });
  const backlogs = gateways.map(() => new Backlog(systemClock));
  let turn = 0;

  function forward(incoming: IncomingMessage, outgoing: ServerResponse, first: number, attempt: number): void {
    const gateway = gateways[(first + attempt) % gateways.length] as GatewayAddress;
    const backlog = backlogs[(first + attempt) % gateways.length] as Backlog;
    if (backlog.isFull && mayBeShed(incoming)) {
      onOverload(incoming.method!);
      return refuseWith(incoming, outgoing, cors, OVERLOADED);
    }
    const upstream = httpRequest({
      agent,
      host: gateway.host,
      port: gateway.port,
      method: incoming.method,
      path: incoming.url,
      headers: requestHeadersOf(incoming, gateway),
      maxHeaderSize: HEADERS_MAX_BYTES,
    });
    const settle = backlog.add();
    const leave = () => {
      // A gateway may answer before it has read the whole body. The client can read the answer only once it has sent the rest.
      incoming.unpipe(upstream).resume();
      upstream.destroy();
    };
    outgoing.once('close', leave);
    let timedOut = false;
    upstream.on('timeout', () => {
      timedOut = true;
      upstream.destroy();
    });
    upstream.on('response', (answer) => {
      settle('response');
      readRestBeforeClosing(incoming, outgoing);
      outgoing.writeHead(
        answer.statusCode as number,
        answer.statusMessage,
        endToEnd(answer.rawHeaders, answer.headers.connection, true),
      );
      if (answer.headers['content-type'] === EVENT_STREAM) answer.socket.setTimeout(streamTimeoutMs);
      answer.on('error', () => outgoing.destroy());
      answer.pipe(outgoing);
    });
    upstream.on('error', (error: NodeJS.ErrnoException) => {
      settle('failure');
      outgoing.off('close', leave);
      if (outgoing.destroyed || outgoing.writableEnded) return;
      const refuse = (status: number, code: ErrorCode, detail: string) =>
        refuseWith(incoming, outgoing, cors, { status, code, detail });
      if (outgoing.headersSent) outgoing.destroy();
      else if (error.code === 'ECONNREFUSED' && attempt === 0) forward(incoming, outgoing, first, 1);
      else if (error.code === 'ECONNREFUSED')
        refuse(503, 'WIRE_UNREACHABLE', 'two gateways refused the connection; nothing was sent');
      else if (timedOut) refuse(504, 'DEADLINE_EXCEEDED', `no answer within ${answerTimeoutMs} ms; the gateway may still act`);
      else if (!upstream.writableFinished)
        refuse(503, 'WIRE_UNREACHABLE', 'the connection broke before the gateway had the whole request');
      else refuse(502, 'WIRE_CONNECTION_LOST', 'the connection broke before the gateway answered; it may have acted');
    });
    if (hasBody(incoming)) whenConnected(upstream, () => incoming.pipe(upstream));
    else upstream.end();
  }

  // The gateways refuse a missing host and unknown expectations with a problem.
  const serverOptions = { keepAliveTimeout: keepAliveMs, requireHostHeader: false, maxHeaderSize: HEADERS_MAX_BYTES };
  const server = createServer(serverOptions, (incoming, outgoing) => {
    turn = (turn + 1) % gateways.length;
    forward(incoming, outgoing, turn, 0);
  });
  keepRequestOrder(server);
  const protocolErrors = new ProtocolErrors(systemClock, () => traceIdOf({}));
  protocolErrors.follow(server);
  server.on('clientError', protocolErrors.answer);
  // Do not destroy the agent on `close`: that event does not wait for connections on a shared port. The agent's idle sockets time out.
  return server;
}

/** A browser would report a rejected preflight as a network error, and a failed health check may cause a busy process to be restarted. */
const mayBeShed = ({ method, url = '' }: IncomingMessage): boolean => method !== 'OPTIONS' && !url.startsWith('/health');

function whenConnected(upstream: ReturnType<typeof httpRequest>, then: () => void): void {
  upstream.once('socket', (socket) => {
    if (socket.connecting) socket.once('connect', then);
    else then();
  });
}

const hasBody = ({ headers }: IncomingMessage) =>
  headers['transfer-encoding'] !== undefined || (headers['content-length'] ?? '0') !== '0';

function requestHeadersOf(incoming: IncomingMessage, { host, port }: GatewayAddress): string[] {
  const headers = endToEnd(incoming.rawHeaders, incoming.headers.connection, false);
  // HTTP/1.0 needs no Host, and health checks often send none. The request is forwarded as HTTP/1.1, which does need one.
  if (incoming.httpVersion !== '1.1' && incoming.headers.host === undefined) {
    headers.push('Host', `${host.includes(':') ? `[${host}]` : host}:${port}`);
  }
  // Node would announce a chunked body for these methods, but `curl -X PUT` sends none.
  const bodyExpected = incoming.method === 'PUT' || incoming.method === 'POST' || incoming.method === 'PATCH';
  if (bodyExpected && !hasBody(incoming) && incoming.headers['content-length'] === undefined) headers.push('Content-Length', '0');
  return headers;
}

/** @param rawHeaders names and values in turn @param rechunked whether Node frames the body again */
function endToEnd(rawHeaders: readonly string[], connection: string | undefined, rechunked: boolean): string[] {
  const named = connection === undefined ? [] : connection.toLowerCase().split(/\s*,\s*/);
  const headers: string[] = [];
  for (let index = 0; index < rawHeaders.length; index += 2) {
    const name = (rawHeaders[index] as string).toLowerCase();
    // Node has answered `Expect: 100-continue`.
    if (name === 'expect' && rawHeaders[index + 1]?.toLowerCase() === '100-continue') continue;
    if (CONNECTION_HEADERS.has(name) || named.includes(name) || (rechunked && name === 'transfer-encoding')) continue;
    headers.push(rawHeaders[index] as string, rawHeaders[index + 1] as string);
  }
  return headers;
}

interface Refusal {
  readonly status: number;
  readonly code: ErrorCode;
  readonly detail: string;
  readonly headers?: Readonly<Record<string, string>>;
}

const OVERLOADED: Refusal = {
  status: 503,
  code: 'GATEWAY_OVERLOADED',
  detail: 'too many requests are waiting; nothing was sent',
  headers: { 'Retry-After': '1' },
};

/**
 * Answers like the gateways: with a problem, which an EventSource gets as an event, because it would give up for good on any other
 * status.
 */
function refuseWith(
  incoming: IncomingMessage,
  outgoing: ServerResponse,
  cors: Cors,
  { status, code, detail, headers: own }: Refusal,
): void {
  const { headers } = incoming;
  readRestBeforeClosing(incoming, outgoing);
  incoming.unpipe().resume();
  const instance = traceIdOf(headers);
  const problem = JSON.stringify({
    type: `urn:triptych:error:${code}`,
    title: 'No gateway answered',
    status,
    detail,
    instance,
    code,
  });
  if (acceptsEvents(headers)) {
    outgoing.writeHead(200, { ...cors.headersFor(headers), ...EVENT_STREAM_HEADERS });
    outgoing.end(unavailableStream(problem, Math.round(500 + 1_000 * systemRandom.fraction())));
    return;
  }
  outgoing.writeHead(status, {
    ...cors.headersFor(headers),
    ...own,
    'Content-Type': PROBLEM_JSON,
    'Content-Length': Buffer.byteLength(problem),
  });
  outgoing.end(problem);
}
