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
import type { FastifyRequest } from 'fastify';
import { cacheStatusHeader } from '@app/cache';
import type { CallContext } from '@app/contracts';
import { PROBLEM_JSON } from '@app/http';
import { type SealSecret, SessionToken } from '@app/list-store';
import { LiveSettings } from '@app/settings';
import type { Clock } from '@app/time';
import { ANONYMOUS } from '../access/caller.js';
import { namesIn } from '../access/claims.js';
import { openFor, ownerOf } from '../access/owners.js';
import { unverifiedClaims } from '../access/token-authenticator.js';
import { AchievedLevels } from '../admin/achieved-levels.js';
import { SECRETS } from '../configuration/gateway-options.js';
import { priorityOf } from '../http/admission.js';
import { consistencyAchieved, levelsOf } from '../http/consistency-header.js';
import { StoreConnection } from '../store/store-connection.js';
import { CLOCK } from '../tokens.js';
import { timeLeftMs, timeLimitOf } from './deadline-header.js';
import { type Exchange, exchangeOf, type PlatformRequest } from './exchange.js';
import { HeldResponse } from './held-response.js';
import { RequestContext } from './request-context.js';
import { RequestScope } from './request-scope.js';
import type { ResponseHead } from './response-head.js';
import type { TokenSender } from './retried-writes.js';

/**
 * Returns the context that `@Context()` injects, for guards and interceptors that call services.
 * @param request the request object of Fastify or Express
 * @throws TriptychError if a request header is invalid. `Context` lists the codes.
 * @throws Error if the application is not a gateway, and `TriptychModule` has neither `data` nor `secretFile`
 */
export function contextOf(request: FastifyRequest | IncomingMessage): RequestContext {
  const exchange = exchangeOf(request);
  const known = request as PlatformRequest;
  return (known.requestContext = exchange.context ??= exchange.host.createContext(exchange, known));
}

/** Returns the context of the HTTP request that a controller or a GraphQL resolver is serving. */
export function contextIn(host: ArgumentsHost): RequestContext {
  const type = host.getType<string>();
  if (type === 'http') return contextOf(host.getArgByIndex<FastifyRequest>(0));
  // Nest's GraphQL drivers put the request in the GraphQL context. A subscription has none.
  const { req } = Object(type === 'graphql' ? host.getArgByIndex(2) : null) as { readonly req?: FastifyRequest };
  if (req?.headers === undefined) throw new Error('@Context() needs an HTTP request; elsewhere, call services with AS_SERVICE.');
  return contextOf(req);
}

@Injectable()
export class RequestContexts {
  constructor(
    @Inject(CLOCK) private readonly clock: Clock,
    @Inject(SECRETS) private readonly secrets: readonly SealSecret[],
    private readonly settings: LiveSettings,
    private readonly connection: StoreConnection,
    private readonly levels: AchievedLevels,
  ) {}

  create(exchange: Exchange, request: PlatformRequest): RequestContext {
    const { raw, operation, trace, caller, isWrite } = exchange;
    const { headers } = raw;
    const settings = this.settings.current;
    const limitMs = timeLimitOf(exchange, settings);
    const isPage = operation?.deadlineMs !== undefined;
    const timeoutMs = isPage ? timeLeftMs(headers['deadline-ms'], limitMs) : limitMs;
    const context: CallContext = {
      deadlineMs: Math.min(exchange.arrivedMs + timeoutMs, exchange.expiresMs),
      traceId: exchange.traceId!,
      priority: isWrite && operation?.destructive ? 'write' : priorityOf(raw),
      principal: caller.principal,
    };
    const owners = (): Iterable<string> => ownersOf(exchange, request);
    const sender = { caller, owners, headers, raw, request, secrets: this.secrets };
    const scope = new RequestScope({
      levels: levelsOf(headers['consistency']),
      session: this.#sessionOf(sender),
      settings,
      isDirect: operation?.direct === true,
      isPage,
      sender,
      owners,
      isAbandoned: isWrite ? exchange.isAbandoned : undefined,
      response: operation?.direct ? undefined : new HeldResponse(exchange.response, context.traceId),
    });
    const created = new RequestContext(trace === undefined ? context : { ...context, ...trace }, scope, this.clock.monotonicMs());
    return exchange.isUploading ? this.#afterUpload(created, exchange, timeoutMs) : created;
  }

  /** A route that reads its own body has a context before its deadline is known. */
  #afterUpload(context: RequestContext, exchange: Exchange, timeoutMs: number): RequestContext {
    const startMs = { get: (): number => (exchange.isUploading ? this.clock.monotonicMs() : exchange.arrivedMs) };
    const endMs = { get: (): number => Math.min(startMs.get() + timeoutMs, exchange.expiresMs) };
    return Object.defineProperties(context, { startMs, endMs, deadlineMs: endMs });
  }

  /** @throws SESSION_TOKEN_INVALID */
  #sessionOf(request: TokenSender): SessionToken {
    const token = request.headers['session-token'];
    const { sessionMemory } = this.connection;
    // Many clients send an empty header for a value that they do not have yet.
    if (!token) return SessionToken.begin(sessionMemory);
    return openFor(request.owners(), (owner) => SessionToken.open(String(token), owner, this.secrets, sessionMemory));
  }

  /** Adds the tokens and the achieved consistency to a response. */
  report({ raw, context }: Exchange, reply: ResponseHead): void {
    const hasFailed = reply.statusCode >= 400;
    const sent = raw.headers['retry-token'];
    // The outcome of the earlier write is still unknown. Without its token, the client would start a new operation.
    if (sent && hasFailed && context?.scope.isRetryInvalid !== true) reply.header('retry-token', String(sent));
    if (context === undefined) return;
    const { scope, principal } = context;
    const { achieved, cacheStatuses } = scope;
    if (cacheStatuses !== undefined) reply.header('cache-status', [...cacheStatuses.values()].map(cacheStatusHeader).join(', '));
    // The header is empty instead of absent, because some clients copy it from every successful response without checking.
    if (scope.isPublic) reply.header('session-token', '');
    else if (scope.isSessionNeeded || (!scope.isDirect && !hasFailed))
      reply.header('session-token', scope.session.seal(ownerOf(principal), this.secrets));
    if (achieved !== null) {
      this.levels.count(achieved);
      reply.header('consistency-achieved', consistencyAchieved(achieved));
    }
    if (scope.retried === undefined || scope.isRetryInvalid) return;
    const isInBody = scope.isDirect && reply.getHeader('content-type') === PROBLEM_JSON;
    const tokens = scope.retried.header(hasFailed, !isInBody);
    if (tokens !== '') reply.header('retry-token', tokens);
  }
}

/** Yields the owners for which a value in this request may have been sealed, most likely first. */
function* ownersOf({ caller, raw: { headers } }: Exchange, { params = {} }: PlatformRequest): Generator<string> {
  const name = ownerOf(caller.principal);
  yield name;
  if (name !== ANONYMOUS) {
    yield ANONYMOUS;
    return;
  }
  const { userId } = params as { readonly userId?: string };
  if (userId !== undefined) yield userId;
  yield* namesIn(unverifiedClaims(headers.authorization));
}
