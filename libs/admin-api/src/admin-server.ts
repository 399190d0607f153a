/**
 * The admin server of a process. It has its own port, listens only on loopback, and requires the admin token. It also checks
 * `Host` and `Origin`, because a web page on this machine can reach loopback too, directly or through DNS rebinding.
 */
import { createHash, timingSafeEqual } from 'node:crypto';
import { maxHeaderSize } from 'node:http';
import { fastify, type FastifyInstance, type FastifyRequest } from 'fastify';
import type { z } from 'zod';
import { type Principal, TriptychError } from '@app/contracts';
import type { Random } from '@app/time';
import { acceptJsonOnly, type ErrorLog, refuse, requestInvalid, traceIds } from '@app/http';

export interface AdminHandler<Body = unknown> {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE';
  /** Relative to /admin/; `:name` is a parameter. */
  readonly path: string;
  readonly body?: z.ZodType<Body>;
  /** Returns the response, which is sent as JSON. A thrown `TriptychError` becomes problem+json. */
  handle(body: Body, parameters: Readonly<Record<string, string>>): unknown;
}

/** A route of a gateway or a store node. */
export interface AdminRoute<Body = unknown> extends AdminHandler<Body> {
  /** What the route does, with its request body and response. This Markdown appears in docs/reference/admin-api.md. */
  readonly description: string;
}

/** A public file that is served without the token, so that a browser can load the console before it authenticates. */
export interface AdminPage {
  /** An absolute path, such as `/` or `/console.js`. */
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

/** Creates the server. The caller must make it listen on `ADMIN_HOST`. */
export function adminServer(routes: readonly AdminHandler[], { token, random, log, pages = [] }: AdminPorts): FastifyInstance {
  const expected = sha256(`Bearer ${token}`);
  const traceIdOf = traceIds(random);
  const server = fastify({
    logger: false,
    genReqId: ({ headers }) => traceIdOf(headers),
    bodyLimit: BODY_MAX_BYTES,
    // Row names can exceed the default of 100 characters.
    routerOptions: { maxParamLength: maxHeaderSize },
  });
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

function validBody({ body: schema }: AdminHandler, body: unknown): unknown {
  if (schema === undefined) return body;
  const result = schema.safeParse(body);
  if (result.success) return result.data;
  throw requestInvalid(result.error.issues);
}

function accessProblem({ headers: { host = '', origin } }: FastifyRequest): TriptychError | null {
  if (!LOOPBACK.test(host))
    return new TriptychError('ACCESS_DENIED', 'the Host header must be a loopback name or address', { host });
  if (origin === undefined || origin === `http://${host}`) return null;
  return new TriptychError('ACCESS_DENIED', 'cross-origin requests are not allowed', { origin });
}

const sha256 = (text: string): Buffer => createHash('sha256').update(text).digest();
