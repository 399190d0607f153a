/**
 * The gateway's front door: decides who sends a request, before any route sees it. A route is locked unless it is named here, so a new one
 * cannot be forgotten. What a caller may do with a row is up to the access policy; that a user's routes serve only this user is checked
 * here too, for endpoints that read no row of theirs.
 */
import type { FastifyReply, FastifyRequest, onRequestHookHandler, RouteOptions } from 'fastify';
import { TriptychError } from '@app/contracts';
import { preparedProblem, refusalOf, sendRefusal } from '../http/refusal.js';
import type { Authenticator, Caller } from './caller.js';
import type { FairUse } from './fair-use.js';
import { mayActFor } from './policy.js';
import { ME } from './user-ids.js';

/** Health checks and the description of the API, which holds no data. */
const OPEN = /^\/(?:health|docs)(?:\/|$)/;

/** @param route as Fastify names it: `/v1/films/:filmId` */
export const needsToken = (route: string): boolean => !OPEN.test(route);

type Done = (error?: Error) => void;

/** Locks a route, unless it is open to everybody. Call it when Fastify registers the route. */
export function lock(route: RouteOptions, authenticator: Authenticator, fairUse: FairUse): void {
  if (!needsToken(route.url)) return;
  const decide: onRequestHookHandler = (request, reply, done) => authenticate(authenticator, fairUse, request, reply, done);
  route.onRequest = [...[route.onRequest ?? []].flat(), decide];
}

function authenticate(
  authenticator: Authenticator,
  fairUse: FairUse,
  request: FastifyRequest,
  reply: FastifyReply,
  done: Done,
): void {
  const admit = (caller: Caller): void => {
    // If the device hung up meanwhile, `close` has fired, and nothing would give back the permit and the stream that are taken from here on.
    if (request.raw.socket.destroyed) return;
    request.caller = caller;
    const { principal } = caller;
    const refusal = fairUse.refusalOfUser(principal, request.raw, reply.raw);
    if (refusal !== null) return sendRefusal(request, reply, refusal);
    const params = request.params as { userId?: string };
    // Routes, tokens and cursors only ever see the real id.
    if (params.userId === ME && caller.me !== undefined) {
      if (caller.me === null)
        return done(new TriptychError('ACCESS_DENIED', `the token of ${principal.name} names no user for "${ME}"`));
      params.userId = caller.me;
    }
    if (params.userId === undefined || mayActFor(principal, params.userId)) return done();
    done(new TriptychError('ACCESS_DENIED', `${principal.name} may not act for another user`, { principal: principal.name }));
  };
  const refuse = (error: unknown): void => {
    if (error instanceof TriptychError && error.code === 'GATEWAY_STARTING')
      return sendRefusal(request, reply, refusalOf(request.raw, preparedProblem(error), 1));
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
 * RFC 6750, section 3: a request without a token gets no error code. A description is printable ASCII without quotes or
 * backslashes.
 */
function challengeOf({ headers }: FastifyRequest, { message }: Error): string {
  const description = message.replaceAll('"', "'").replace(/[^ -~]|\\/g, '?');
  return headers.authorization ? `Bearer error="invalid_token", error_description="${description}"` : 'Bearer';
}
