/** The state of one HTTP request. It is kept on Node's own request, so it is the same on Express and Fastify. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Http2ServerRequest } from 'node:http2';
import type { CallContext } from '@app/contracts';
import { hasHungUp, isSafeMethod } from '@app/http';
import type { Clock } from '@app/time';
import { ANYONE, type Caller } from '../access/caller.js';
import type { RequestContext } from './request-context.js';

/** A request or response of Fastify, or Node's own, which Express uses. */
export type Wrapped<Raw> = Raw | { readonly raw: Raw };

/** The fields that the requests of Express and Fastify share. */
export interface PlatformRequest {
  readonly params?: unknown;
  readonly body?: unknown;
  /** Undefined until `contextOf` is first called. */
  requestContext?: RequestContext | undefined;
}

/** The steps in which a gateway and an existing application differ. */
export interface RequestHost {
  createContext(exchange: Exchange, request: PlatformRequest): RequestContext;
  /** Resolves when the handler of a write may run. A gateway has made these checks before Nest gets the request. */
  admitWrite?(exchange: Exchange, context: RequestContext): Promise<RequestContext>;
}

export interface RoutePolicy {
  /**
   * Timeout in ms, in (0, 60,000], counted from the arrival of the request's body, after which the response is 504. The `page-time` setting
   * scales it, and a client can shorten it with `Deadline-Ms`. By default, service calls have the general request timeout.
   */
  readonly deadlineMs?: number;
  /**
   * Marks a route that forwards one call and has no fallback. That call skips the service's circuit, and the response reports the
   * consistency that it achieved.
   */
  readonly direct?: true;
}

const EXCHANGE = Symbol.for('triptych.exchange');

/** Times are monotonic, in ms. */
export class Exchange {
  readonly isWrite: boolean;
  /** Whether the body of a write is still arriving. */
  isUploading = false;
  /** Whether the headers may have been sent during a partition (late-arrivals.ts). */
  hasLateHeaders = false;
  /** The time in `Write-Expires`, once it has been read. */
  expiresMs = Infinity;
  /** An existing application sets it only for a request that has a context. */
  traceId: string | undefined;
  /** Undefined if the request is not traced. */
  trace: Required<Pick<CallContext, 'traceId' | 'span'>> | undefined;
  caller: Caller = ANYONE;
  /** Undefined if the route has no `@Operation`. */
  operation: (RoutePolicy & { readonly destructive?: true }) | undefined;
  context: RequestContext | undefined;
  /** The result of `RequestHost.admitWrite`. */
  admitted: Promise<RequestContext> | undefined;
  /** The start of the deadline. The time that a device needs to send its body does not count, but a wait in this process does. */
  arrivedMs: number;

  constructor(
    readonly raw: IncomingMessage,
    readonly response: ServerResponse,
    readonly host: RequestHost,
    clock: Clock,
  ) {
    (raw as Carrier)[EXCHANGE] = this;
    this.isWrite = !isSafeMethod(raw.method!);
    this.arrivedMs = clock.monotonicMs();
    if (
      this.isWrite &&
      !raw.complete &&
      !raw.readableEnded &&
      (Number(raw.headers['content-length']) > 0 || raw.headers['transfer-encoding'] || this.#stream?.endAfterHeaders === false)
    )
      this.#followUpload(clock);
  }

  /** Whether the client hung up, or reset its HTTP/2 stream, before the response was sent. */
  readonly isAbandoned = (): boolean => this.#stream?.aborted ?? (hasHungUp(this.raw.socket) && !this.response.writableFinished);

  get #stream(): Http2ServerRequest['stream'] | undefined {
    return this.raw.httpVersionMajor === 2 ? (this.raw as unknown as Http2ServerRequest).stream : undefined;
  }

  /** The `end` event would tell when the application has read the body, not when the body arrived. */
  #followUpload(clock: Clock): void {
    const { raw } = this;
    const push = raw.push.bind(raw);
    this.isUploading = true;
    // Not assigned directly: see `beforeHead`.
    const pushAndNote: typeof push = (chunk, encoding) => {
      if (chunk === null) {
        this.isUploading = false;
        this.arrivedMs = clock.monotonicMs();
      }
      return push(chunk, encoding);
    };
    raw.push = pushAndNote;
  }
}

interface Carrier {
  [EXCHANGE]?: Exchange;
  readonly raw?: Carrier;
}

/** Returns undefined if the request did not pass through a `RequestLayer`. */
export const findExchange = (request: object): Exchange | undefined =>
  (request as Carrier)[EXCHANGE] ?? (request as Carrier).raw?.[EXCHANGE];

export const NO_CONTEXTS =
  '@Context() needs the secrets that seal session and retry tokens: import GatewayModule, or give TriptychModule the option data or secretFile.';

export function exchangeOf(request: Wrapped<IncomingMessage>): Exchange {
  const exchange = findExchange(request);
  if (exchange === undefined) throw new Error(NO_CONTEXTS);
  return exchange;
}
