/**
 * A minimal load balancer. It sends each request to the next gateway in rotation, and tries one more gateway if the connection is
 * refused.
 *
 * It balances requests rather than connections, because clients keep their connections open and would otherwise depend on one
 * gateway. A request that has been sent is never retried, because its write may have been applied.
 *
 * An abandoned write must not reach a gateway later. The end of a write is therefore forwarded only if its client is
 * still connected, and an abandoned connection is reset, so that the kernel discards what it has not delivered.
 */
import {
  Agent,
  type ClientRequest,
  createServer,
  request as httpRequest,
  type IncomingMessage,
  type Server,
  type ServerResponse,
} from 'node:http';
import { Transform } from 'node:stream';
import {
  acceptsEvents,
  Cors,
  EVENT_STREAM,
  EVENT_STREAM_HEADERS,
  isSafeMethod,
  keepRequestOrder,
  PROBLEM_JSON,
  ProtocolErrors,
  readRestBeforeClosing,
  respondAfterHalfClose,
  traceIds,
  unavailableStream,
  unlessHungUp,
} from '@app/http';
import type { ErrorCode } from '@app/contracts';
import { systemClock, systemRandom } from '@app/time';
import { Backlog } from './round-robin-backlog.js';

export interface GatewayAddress {
  readonly host: string;
  readonly port: number;
}

export interface RoundRobinOptions {
  /** How long a gateway may stay silent while a request is waiting. It must exceed the gateway's own deadlines. */
  readonly answerTimeoutMs: number;
  /** Idle timeout of an event stream. A gateway sends a comment every 15 s, unless it is paused or unreachable. */
  readonly streamTimeoutMs: number;
  /** Idle timeout of client connections. */
  readonly keepAliveMs: number;
  /** Applies to the round robin's own error responses. The gateways have the same setting. */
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

/** Matches the gateway's limit. Node's default is too small for the longest retry token, in a request or a response. */
const HEADERS_MAX_BYTES = 32 * 1024;

/** Hop-by-hop headers, which are not forwarded (RFC 9110, 7.6.1). */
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

/** The export and the erasure of a user have a deadline of 30 s, so they get the timeout of a stream. */
const LONG_REQUEST = /^\/v1\/users\/[^/]+\/(?:export|erase)\/?(?:\?|$)/;

const traceIdOf = traceIds(systemRandom);

export function createRoundRobin(gateways: readonly GatewayAddress[], options: Partial<RoundRobinOptions> = {}): Server {
  const { answerTimeoutMs, streamTimeoutMs, keepAliveMs, cors, onOverload } = { ...DEFAULTS, ...options };
  const agent = new Agent({ keepAlive: true, timeout: answerTimeoutMs });
  const backlogs = gateways.map(() => new Backlog(systemClock));
  let rotation = 0;

  function forward(incoming: IncomingMessage, outgoing: ServerResponse, first: number, attempt: number): void {
    const gateway = gateways[(first + attempt) % gateways.length] as GatewayAddress;
    const backlog = backlogs[(first + attempt) % gateways.length] as Backlog;
    if (backlog.isFull && mayBeShed(incoming)) {
      onOverload(incoming.method!);
      return refuseWith(incoming, outgoing, cors, OVERLOADED);
    }
    const timeoutMs = LONG_REQUEST.test(incoming.url!) ? streamTimeoutMs : answerTimeoutMs;
    const upstream = httpRequest({
      agent,
      timeout: timeoutMs,
      host: gateway.host,
      port: gateway.port,
      method: incoming.method,
      path: incoming.url,
      headers: requestHeadersOf(incoming, gateway),
      maxHeaderSize: HEADERS_MAX_BYTES,
    });
    const settle = backlog.add();
    const leave = () => {
      // A gateway may respond before it has read the whole request body. Read and discard the rest of the body, because some
      // clients do not read the response until they have finished sending.
      incoming.unpipe().resume();
      giveUp(upstream);
    };
    outgoing.once('close', leave);
    let timedOut = false;
    upstream.on('timeout', () => {
      timedOut = true;
      giveUp(upstream);
    });
    upstream.on('response', (answer) => {
      settle('response');
      readRestBeforeClosing(incoming, outgoing);
      outgoing.writeHead(
        answer.statusCode as number,
        answer.statusMessage,
        endToEnd(answer.rawHeaders, answer.headers.connection, true),
      );
      if (answer.headers['content-type']?.startsWith(EVENT_STREAM)) answer.socket.setTimeout(streamTimeoutMs);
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
      else if (timedOut)
        refuse(504, 'DEADLINE_EXCEEDED', `no response within ${timeoutMs} ms; the request may still take effect`);
      else if (!upstream.writableFinished)
        refuse(503, 'WIRE_UNREACHABLE', 'the connection was lost before the gateway received the whole request');
      else
        refuse(
          502,
          'WIRE_CONNECTION_LOST',
          'the connection was lost before the gateway responded; the request may have taken effect',
        );
    });
    if (!isSafeMethod(incoming.method!)) whenConnected(upstream, () => sendWrite(incoming, upstream));
    else if (hasBody(incoming)) whenConnected(upstream, () => incoming.pipe(upstream));
    else upstream.end();
  }

  // Forward requests with a missing Host header or an unknown `Expect` value. The gateways reject them with a problem response.
  const serverOptions = { keepAliveTimeout: keepAliveMs, requireHostHeader: false, maxHeaderSize: HEADERS_MAX_BYTES };
  const server = createServer(serverOptions, (incoming, outgoing) => {
    rotation = (rotation + 1) % gateways.length;
    forward(incoming, outgoing, rotation, 0);
  });
  keepRequestOrder(server);
  respondAfterHalfClose(server, systemClock);
  const protocolErrors = new ProtocolErrors(systemClock, () => traceIdOf({}));
  protocolErrors.follow(server);
  server.on('clientError', protocolErrors.answer);
  // Do not destroy the agent on the server's `close` event, which can fire while connections on a shared port are still open. The
  // agent's idle sockets time out by themselves.
  return server;
}

/**
 * Preflights and health checks are never shed. A browser would report a rejected preflight as a network error, and a failed
 * health check could get a busy process restarted.
 */
const mayBeShed = ({ method, url = '' }: IncomingMessage): boolean => method !== 'OPTIONS' && !url.startsWith('/health');

/** Holds back whatever completes the request: its headers, the last piece of its body, or the end of a chunked body. */
function sendWrite(incoming: IncomingMessage, upstream: ClientRequest): void {
  const { socket, headers } = incoming;
  if (!hasBody(incoming)) return unlessHungUp(socket, () => upstream.end());
  let bytesLeft = Number(headers['content-length'] ?? Infinity);
  const gate = new Transform({
    transform(piece: Buffer, _, done) {
      bytesLeft -= piece.length;
      if (bytesLeft > 0) done(null, piece);
      else unlessHungUp(socket, () => done(null, piece));
    },
    flush: (done) => (bytesLeft > 0 ? unlessHungUp(socket, done) : done()),
  });
  incoming.pipe(gate).pipe(upstream);
}

function giveUp(upstream: ClientRequest): void {
  const { socket, destroyed } = upstream;
  // The request counts as destroyed once its connection is back in the pool.
  const isOpen = !destroyed && socket !== null && !socket.connecting && !socket.destroyed;
  // Node cannot reset a socket whose shutdown has begun, and would then never release its file descriptor.
  if (isOpen && !socket.writableEnded) socket.resetAndDestroy();
  upstream.destroy();
}

function whenConnected(upstream: ClientRequest, then: () => void): void {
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
  // A request with one of these methods may have no body, as with `curl -X PUT`. Without a Content-Length, Node would forward it
  // as chunked.
  const bodyExpected = incoming.method === 'PUT' || incoming.method === 'POST' || incoming.method === 'PATCH';
  if (bodyExpected && !hasBody(incoming) && incoming.headers['content-length'] === undefined) headers.push('Content-Length', '0');
  return headers;
}

/**
 * @param rawHeaders alternating names and values
 * @param rechunked whether Node applies its own transfer encoding to the body
 */
function endToEnd(rawHeaders: readonly string[], connection: string | undefined, rechunked: boolean): string[] {
  const named = connection === undefined ? [] : connection.toLowerCase().split(/\s*,\s*/);
  const headers: string[] = [];
  for (let index = 0; index < rawHeaders.length; index += 2) {
    const name = (rawHeaders[index] as string).toLowerCase();
    // Node has already responded to `Expect: 100-continue`.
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
 * Sends a problem response, as a gateway would. An EventSource receives it as an event with status 200, because any other status
 * stops it from reconnecting.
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
    title: 'No gateway responded',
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
