/**
 * Reads a request's context from its headers, and writes the resulting headers to its response.
 *
 * `Session-Token` is returned with every successful response, and when the outcome of a write is unknown. Any gateway accepts the
 * token. A client that sends it reads its own writes and never sees an older list, at any consistency level. The client's next
 * write also supersedes an earlier write whose outcome is unknown. If a client sends requests in parallel, the token from one
 * response does not cover the other requests (docs/use/consistency.md). libs/contracts/list-store defines the token.
 */
import type { IncomingMessage } from 'node:http';
import { type ArgumentsHost, Inject, Injectable } from '@nestjs/common';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { cacheStatusHeader } from '@app/cache';
import { type CallContext, type Priority, writeTimeoutMs } from '@app/contracts';
import { type SealSecret, SessionToken } from '@app/list-store';
import { LiveSettings } from '@app/settings';
import type { Clock } from '@app/time';
import type { Caller } from '../access/caller.js';
import { openFor, ownerOf, ownersOf } from '../access/owners.js';
import { AchievedLevels } from '../admin/achieved-levels.js';
import { SECRETS } from '../configuration/gateway-options.js';
import { priorityOf } from '../http/admission.js';
import { consistencyAchieved, DRAINED, levelsOf, servedBy } from '../http/consistency-header.js';
import { echoRetryToken, openRetryTokens, sealRetryTokens } from '../http/retry-token-header.js';
import { StoreConnection } from '../store/store-connection.js';
import { CLOCK, ProcessName } from '../tokens.js';
import { timeLeftMs } from './deadline-header.js';
import { RequestContext } from './request-context.js';
import { RequestScope } from './request-scope.js';

export interface RouteTerms {
  /**
   * Timeout in ms, in (0, 60,000], counted from the request's arrival, after which the response is 504. The `page-time` setting
   * scales it, and a client can shorten it with `Deadline-Ms`. By default, service calls have the general request timeout.
   */
  readonly deadlineMs?: number;
  /**
   * Marks a route that forwards one call and has no fallback. That call skips the service's circuit, and the response reports the
   * consistency that it achieved.
   */
  readonly direct?: true;
}

declare module 'fastify' {
  interface FastifyInstance {
    requestContexts?: RequestContexts;
  }
  interface FastifyRequest {
    /** Undefined if the request is not traced. */
    trace: Required<Pick<CallContext, 'traceId' | 'span'>> | undefined;
    /** Undefined until `contextOf` is first called. */
    requestContext: RequestContext | undefined;
    /** The route's deadline and `direct` option. Undefined if the route has no `@Operation`. */
    terms: RouteTerms | undefined;
  }
}

/** The parts of a request from which its context is made. An existing application supplies them on any HTTP platform. */
export interface ContextSource
  extends
    Pick<FastifyRequest, 'id' | 'raw' | 'headers' | 'params' | 'terms' | 'trace' | 'requestContext'>,
    Partial<Pick<FastifyRequest, 'routeOptions'>> {
  // Other files add these fields to `FastifyRequest`, and the package's declarations do not include all of those files.
  readonly caller: Caller;
  readonly arrivedMs: number;
  readonly write: { readonly expiresMs: number; readonly isAbandoned: () => boolean } | undefined;
}

/** A response whose headers have not been sent. */
export interface ReplyHeaders {
  readonly statusCode: number;
  getHeader(name: string): unknown;
  header(name: string, value: string): void;
}

/** For each request of an existing application, a function that creates its context from the platform's request object. */
export const applicationContexts = new WeakMap<object, (request: object) => RequestContext>();

/**
 * Returns the context that `@Context()` injects, for guards and interceptors that call services.
 * @param request the request object of Fastify or Express
 * @throws TriptychError if a request header is invalid. `Context` lists the codes.
 * @throws Error if the application is not a gateway, and `TriptychModule` has neither `data` nor `secretFile`
 */
export function contextOf(request: FastifyRequest | IncomingMessage): RequestContext {
  const known = request as FastifyRequest;
  return (known.requestContext ??=
    (known.server as FastifyInstance | undefined)?.requestContexts?.create(known) ?? applicationContextOf(known));
}

/** Returns the context of the HTTP request that a controller or a GraphQL resolver is serving. */
export function contextIn(host: ArgumentsHost): RequestContext {
  const type = host.getType<string>();
  if (type === 'http') return contextOf(host.getArgByIndex<FastifyRequest>(0));
  // Nest's GraphQL drivers put the request in the GraphQL context. A subscription has none.
  const { req } = Object(type === 'graphql' ? host.getArgByIndex(2) : null) as { readonly req?: FastifyRequest };
  if (req?.headers === undefined)
    throw new Error('@Context() needs an HTTP request; elsewhere, call services without a context.');
  return contextOf(req);
}

export const NO_CONTEXTS =
  '@Context() needs the secrets that seal session and retry tokens: import GatewayModule, or give TriptychModule the option data or secretFile.';

function applicationContextOf(request: FastifyRequest): RequestContext {
  const create = applicationContexts.get(request) ?? applicationContexts.get(request.raw);
  if (create === undefined) throw new Error(NO_CONTEXTS);
  return create(request);
}

@Injectable()
export class RequestContexts {
  constructor(
    @Inject(CLOCK) private readonly clock: Clock,
    @Inject(SECRETS) private readonly secrets: readonly SealSecret[],
    private readonly process: ProcessName,
    private readonly settings: LiveSettings,
    private readonly connection: StoreConnection,
    private readonly levels: AchievedLevels,
  ) {}

  install(server: FastifyInstance): void {
    server.decorate<RequestContexts>('requestContexts', this);
    server.decorateRequest('requestContext');
    server.decorateRequest('terms');
    server.addHook('onSend', (request, reply, payload, done) => {
      // The headers are set in a hook, because a custom exception filter may have written the response.
      this.report(request, reply);
      done(null, payload);
    });
  }

  /** Adds the tokens and the achieved consistency to a response. */
  report(request: Pick<ContextSource, 'headers' | 'requestContext'>, reply: ReplyHeaders): void {
    const { requestContext } = request;
    if (reply.statusCode >= 400 && requestContext?.scope.isRetryInvalid !== true) {
      const { 'retry-token': sent } = echoRetryToken(request);
      if (sent !== undefined) reply.header('retry-token', sent);
    }
    if (requestContext !== undefined) this.#setHeaders(reply, requestContext);
  }

  create(request: ContextSource): RequestContext {
    const { headers, terms, trace, write } = request;
    const settings = this.settings.current;
    const deadlineMs = terms?.deadlineMs;
    const defaultMs = write === undefined ? settings.requestTimeoutMs : writeTimeoutMs(settings.requestTimeoutMs);
    const timeoutMs = deadlineMs === undefined ? defaultMs : timeLeftMs(headers['deadline-ms'], settings.pageTime * deadlineMs);
    const priority: Priority =
      request.raw.method === 'POST' && request.routeOptions?.config.operation?.destructive ? 'write' : priorityOf(request.raw);
    const context: CallContext = {
      deadlineMs: Math.min(request.arrivedMs + timeoutMs, write?.expiresMs ?? Infinity),
      traceId: request.id,
      priority,
      principal: request.caller.principal,
    };
    const scope = new RequestScope({
      levels: levelsOf(headers['consistency']),
      session: this.#sessionOf(request),
      settings,
      isDirect: terms?.direct === true,
      retries: () => openRetryTokens(request, this.secrets),
      owners: () => ownersOf(request),
      isAbandoned: write?.isAbandoned,
    });
    return new RequestContext(trace === undefined ? context : { ...context, ...trace }, scope, this.clock.monotonicMs());
  }

  /** @throws SESSION_TOKEN_INVALID */
  #sessionOf(request: ContextSource): SessionToken {
    const token = request.headers['session-token'];
    const { sessionMemory } = this.connection;
    // Many clients send an empty header for a value that they do not have yet.
    if (!token) return SessionToken.begin(sessionMemory);
    return openFor(ownersOf(request), (owner) => SessionToken.open(String(token), owner, this.secrets, sessionMemory));
  }

  #setHeaders(reply: ReplyHeaders, { scope, principal }: RequestContext): void {
    const { achieved, cacheStatuses } = scope;
    if (cacheStatuses !== undefined) reply.header('cache-status', [...cacheStatuses.values()].map(cacheStatusHeader).join(', '));
    // The header is empty instead of absent, because some clients copy it from every successful response without checking.
    if (scope.isPublic) reply.header('session-token', '');
    else if (scope.isSessionNeeded || (!scope.isDirect && reply.statusCode < 400))
      reply.header('session-token', scope.session.seal(ownerOf(principal), this.secrets));
    if (achieved !== null) {
      this.levels.count(achieved);
      reply.header('served-by', servedBy(this.process, achieved) + (this.settings.current.isDrained ? DRAINED : ''));
      reply.header('consistency-achieved', consistencyAchieved(achieved));
    }
    if (scope.retried === undefined || scope.isRetryInvalid) return;
    const retryTokens = sealRetryTokens(scope.retried.toSend(reply.statusCode >= 400), ownerOf(principal), this.secrets);
    if (retryTokens !== '') reply.header('retry-token', retryTokens);
  }
}
