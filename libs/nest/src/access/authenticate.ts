/**
 * Authenticates each request before it reaches a route. Every route except the health checks, the documentation and those with
 * `@Public()` requires a token, so new routes are protected by default.
 *
 * Access to rows is decided by the access policy (policy.ts). In addition, this file checks that the caller may act for the user
 * in the path. That check protects endpoints that read none of the user's rows, and therefore never consult the policy.
 */
import type { FastifyReply, FastifyRequest, onRequestHookHandler, RouteOptions } from 'fastify';
import { TriptychError } from '@app/contracts';
import { preparedProblem, refusalOf, sendRefusal } from '../http/refusal.js';
import { exchangeOf } from '../request/exchange.js';
import { ANYONE, type Authenticator, type Caller, NOBODY } from './caller.js';
import type { FairUse } from './fair-use.js';
import { mayActFor } from './policy.js';
import { SERVES_SHARED_LIST } from './shared-lists.js';
import { ME } from './user-ids.js';

const ME_NEEDS_TOKENS = `the user "${ME}" needs a gateway with access control and TRIPTYCH_AUTH_MAP_USERS=on`;

type Done = (error?: Error) => void;

/** Adds authentication to a route. Call it when Fastify registers the route. */
export function lock(route: RouteOptions, authenticator: Authenticator, fairUse: FairUse): void {
  const controller = route.config?.operation?.controller;
  const isOfGroup = controller !== undefined && Reflect.hasMetadata(SERVES_SHARED_LIST, controller);
  const policy = { isOfGroup, allowsAnonymous: route.config?.allowsAnonymous === true };
  const decide: onRequestHookHandler = (request, reply, done) =>
    authenticate(authenticator, fairUse, policy, request, reply, done);
  route.onRequest = [...[route.onRequest ?? []].flat(), decide];
}

/** Without tokens, all devices that use `me` would share one user's lists. Call it for a gateway without access control. */
export function rejectMe(route: RouteOptions): void {
  if (!route.url.includes(':userId')) return;
  const check: onRequestHookHandler = ({ params }, _, done) =>
    done((params as { userId?: string }).userId === ME ? new TriptychError('REQUEST_INVALID', ME_NEEDS_TOKENS) : undefined);
  route.onRequest = [...[route.onRequest ?? []].flat(), check];
}

interface AccessPolicy {
  /** Whether `userId` names the group of a shared list, whose policy decides instead. */
  readonly isOfGroup: boolean;
  readonly allowsAnonymous: boolean;
}

function authenticate(
  authenticator: Authenticator,
  fairUse: FairUse,
  { isOfGroup, allowsAnonymous }: AccessPolicy,
  request: FastifyRequest,
  reply: FastifyReply,
  done: Done,
): void {
  const admit = (caller: Caller): void => {
    // Stop if the client has already disconnected. The `close` event has fired by then, so an admission permit or a stream slot
    // acquired now would never be released.
    if (request.raw.socket.destroyed) return;
    request.caller = exchangeOf(request).caller = caller;
    const { principal } = caller;
    // Anonymous callers are not one user, so only the per-address rate limit applies to them.
    if (principal === NOBODY) return done();
    const refusal = fairUse.refusalOfUser(principal, request.raw, reply.raw);
    if (refusal !== null) return sendRefusal(request, reply, refusal);
    const params = request.params as { userId?: string };
    // Replace `me`, so that routes, tokens and cursors see only the real user id.
    if (params.userId === ME && caller.me !== undefined) {
      if (caller.me === null)
        return done(new TriptychError('ACCESS_DENIED', `the token of ${principal.name} does not identify a user for "${ME}"`));
      params.userId = caller.me;
    }
    if (params.userId === undefined || isOfGroup || allowsAnonymous || mayActFor(principal, params.userId)) return done();
    done(new TriptychError('ACCESS_DENIED', `${principal.name} may not act for another user`, { principal: principal.name }));
  };
  const retryLater = (error: TriptychError): void =>
    sendRefusal(request, reply, refusalOf(request.raw, preparedProblem(error), 1));
  const refuse = (error: unknown): void => {
    if (error instanceof TriptychError && error.code === 'GATEWAY_OVERLOADED') return retryLater(error);
    // A webhook's Authorization header can hold credentials that only the route's own guard can verify.
    if (allowsAnonymous) return admit({ ...ANYONE, principal: NOBODY });
    if (error instanceof TriptychError && error.code === 'GATEWAY_STARTING') return retryLater(error);
    if (error instanceof TriptychError && error.code === 'AUTHENTICATION_REQUIRED')
      void reply.header('www-authenticate', challengeOf(request, error));
    done(error as Error);
  };
  let caller: Caller | Promise<Caller>;
  try {
    caller = authenticator.identify(request.headers.authorization);
  } catch (error) {
    return refuse(error);
  }
  if (caller instanceof Promise) caller.then(admit, refuse);
  else admit(caller);
}

/**
 * Builds the WWW-Authenticate challenge (RFC 6750, section 3). A request without a token gets no error code, and the description
 * must be printable ASCII without quotes or backslashes.
 */
function challengeOf({ headers }: FastifyRequest, { message }: Error): string {
  const description = message.replaceAll('"', "'").replace(/[^ -~]|\\/g, '?');
  return headers.authorization ? `Bearer error="invalid_token", error_description="${description}"` : 'Bearer';
}
