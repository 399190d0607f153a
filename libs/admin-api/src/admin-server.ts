/**
 * The admin server of a process, on a port of its own. It listens on loopback only, needs a token that only the owner's files contain, and
 * checks `Host` and `Origin`, because a web page on this machine can reach loopback too, through DNS rebinding or from its own origin.
 */
import { createHash, timingSafeEqual } from 'node:crypto';
import { fastify, type FastifyInstance, type FastifyRequest } from 'fastify';
import type { z } from 'zod';
import { type Principal, TriptychError } from '@app/contracts';
import type { Random } from '@app/time';
import { acceptJsonOnly, type ErrorLog, refuse, requestInvalid, traceIds } from '@app/http';

export interface AdminRoute<Body = unknown> {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE';
  /** Relative to /admin/; `:name` is a parameter. */
  readonly path: string;
  readonly body?: z.ZodType<Body>;
  /** Returns the answer, sent as JSON. A `TriptychError` becomes problem+json. */
  handle(body: Body, parameters: Readonly<Record<string, string>>): unknown;
}

/** A file without secrets, served without the token, so that a browser can load the page that then sends it. */
export interface AdminPage {
  /** Absolute: `/`, `/console.js`. */
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer;
}

export interface AdminPorts {
  readonly token: string;
  readonly random: Random;
  readonly log: ErrorLog;
  readonly pages?: readonly AdminPage[];
}

export const ADMIN_HOST = '127.0.0.1';
export const ADMIN: Principal = { kind: 'admin', name: 'admin' };

const BODY_MAX_BYTES = 64 * 1024;
const LOOPBACK = /^(?:127\.0\.0\.1|localhost|\[::1\])(?::\d{1,5})?$/i;

/** Not listening yet: listen on ADMIN_HOST. */
export function adminServer(routes: readonly AdminRoute[], { token, random, log, pages = [] }: AdminPorts): FastifyInstance {
  const expected = sha256(`Bearer ${token}`);
  const traceIdOf = traceIds(random);
  const server = fastify({ logger: false, genReqId: ({ headers }) => traceIdOf(headers), bodyLimit: BODY_MAX_BYTES });
  acceptJsonOnly(server);

  server.addHook('onRequest', (request, reply, done) => {
    void reply.header('trace-id', request.id);
    const denied = accessProblem(request);
    if (denied !== null) return done(denied);
    if (isPage(request)) return done();
    if (timingSafeEqual(sha256(request.headers.authorization ?? ''), expected)) return done();
    void reply.header('www-authenticate', 'Bearer');
    refuse(new TriptychError('AUTHENTICATION_REQUIRED', 'the admin token is missing or wrong'), request, reply, log);
  });
  server.setErrorHandler((error, request, reply) => refuse(error, request, reply, log));
  server.setNotFoundHandler((request, reply) => {
    refuse(new TriptychError('ROUTE_UNKNOWN', 'unknown admin call'), request, reply, log);
  });
  for (const route of routes) {
    server.route({
      method: route.method,
      url: `/admin/${route.path}`,
      handler: async ({ body, params }) => route.handle(validBody(route, body), params as Record<string, string>),
    });
  }
  for (const { path, headers, body } of pages) {
    server.get(path, { config: { isPage: true } }, (_, reply) => void reply.headers(headers).send(body));
  }
  return server;
}

const isPage = ({ is404, routeOptions }: FastifyRequest): boolean =>
  !is404 && (routeOptions.config as { isPage?: true }).isPage === true;

function validBody({ body: schema }: AdminRoute, body: unknown): unknown {
  if (schema === undefined) return body;
  const result = schema.safeParse(body);
  if (result.success) return result.data;
  throw requestInvalid(result.error.issues);
}

function accessProblem({ headers: { host = '', origin } }: FastifyRequest): TriptychError | null {
  if (!LOOPBACK.test(host)) return new TriptychError('ACCESS_DENIED', 'the admin port only answers to loopback names', { host });
  if (origin === undefined || origin === `http://${host}`) return null;
  return new TriptychError('ACCESS_DENIED', 'pages of another origin are not allowed', { origin });
}

const sha256 = (text: string): Buffer => createHash('sha256').update(text).digest();
