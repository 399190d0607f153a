/**
 * The admin server of a process. Over plain HTTP, it accepts only loopback connections and requires the admin token. It also
 * checks `Host` and `Origin` on these connections, because a web page on this machine can reach loopback too, directly or through
 * DNS rebinding. Over TLS (admin-listener.ts), it identifies callers by their keys.
 */
import { createHash, timingSafeEqual } from 'node:crypto';
import { type IncomingMessage, maxHeaderSize } from 'node:http';
import { TLSSocket } from 'node:tls';
import { fastify, type FastifyInstance, type FastifyRequest } from 'fastify';
import { type Principal, TriptychError } from '@app/contracts';
import { isLoopback } from '@app/environment';
import type { Random } from '@app/time';
import { acceptJsonOnly, type ErrorLog, refusalOf, refuse, requestInvalid, traceIds } from '@app/http';
import { type Access, accessOf, type AdminHandler, type Caller, isAllowed, TOKEN_CALLER } from './admin-route.js';

/** A public file that is served without the token, so that a browser can load the console before it authenticates. */
export interface AdminPage {
  /** An absolute path, such as `/` or `/console.js`. */
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer;
}

/** A call that changed something, or may have. */
export interface AuditedCall {
  readonly caller: Caller;
  readonly method: string;
  readonly url: string;
  readonly body: unknown;
  /** `unknown` if the call failed in a way that may still have had an effect. */
  readonly outcome: 'done' | 'unknown';
}

export interface AdminPorts {
  /** The admin token, or a function that returns the current one. */
  readonly token: string | (() => string);
  readonly random: Random;
  readonly log: ErrorLog;
  readonly pages?: readonly AdminPage[];
  /** Explains why a process that is not ready yet lacks most routes. */
  readonly unknownCallReason?: () => string;
  /** Identifies the sender of a request that arrived over TLS, or throws a TriptychError. */
  readonly callerOf?: (request: IncomingMessage) => Caller;
  /** Called for each request that is allowed, before it is handled. */
  readonly onCall?: (caller: Caller) => void;
  /** Called before the response is sent. It must not throw. */
  readonly audit?: (call: AuditedCall) => void;
}

export const ADMIN_HOST = '127.0.0.1';
export const ADMIN: Principal = { kind: 'admin', name: 'admin' };

const BODY_MAX_BYTES = 64 * 1024;

interface RouteConfig {
  readonly isPage?: true;
  readonly access?: Access;
}

/** Creates the server. The caller must make it listen, on `ADMIN_HOST` or with `listenAdmin`. */
export function adminServer(routes: readonly AdminHandler[], ports: AdminPorts): FastifyInstance {
  const { random, log, pages = [], audit } = ports;
  const traceIdOf = traceIds(random);
  const server = fastify({
    logger: false,
    genReqId: ({ headers }) => traceIdOf(headers),
    bodyLimit: BODY_MAX_BYTES,
    // Row names can exceed the default of 100 characters.
    routerOptions: { maxParamLength: maxHeaderSize },
  });
  acceptJsonOnly(server);

  const callers = new WeakMap<FastifyRequest, Caller>();
  server.addHook('onRequest', async (request, reply) => {
    void reply.header('trace-id', request.id);
    const { isPage, access = 'read' } = request.is404 ? {} : (request.routeOptions.config as RouteConfig);
    const isTls = request.raw.socket instanceof TLSSocket;
    if (!isTls) requireLoopback(request);
    if (isPage) return;
    if (!isTls && !hasToken(request, ports)) {
      void reply.header('www-authenticate', 'Bearer');
      throw new TriptychError('AUTHENTICATION_REQUIRED', 'the admin token is missing or wrong');
    }
    const caller = isTls ? ports.callerOf!(request.raw) : TOKEN_CALLER;
    requireAccess(caller, access);
    callers.set(request, caller);
    ports.onCall?.(caller);
  });
  server.setErrorHandler((error, request, reply) => refuse(error, request, reply, log, { hasReasonCode: true }));
  server.setNotFoundHandler(() => {
    throw new TriptychError(
      'ROUTE_UNKNOWN',
      ports.unknownCallReason?.() ?? 'unknown admin call',
      {},
      { reasonCode: 'unknown-call' },
    );
  });
  for (const route of routes) {
    const access = accessOf(route);
    const record = (route.isAudited ?? access === 'write') ? audit : undefined;
    server.route({
      method: route.method,
      url: `/admin/${route.path}`,
      config: { access } satisfies RouteConfig,
      bodyLimit: route.bodyMaxBytes,
      async handler(request) {
        const call = { caller: callers.get(request)!, method: route.method, url: request.url, body: request.body };
        try {
          const result = await route.handle(validBody(route, call.body), request.params as Record<string, string>, call.caller);
          record?.({ ...call, outcome: 'done' });
          return result;
        } catch (error) {
          if (refusalOf(error).status >= 500) record?.({ ...call, outcome: 'unknown' });
          throw error;
        }
      },
    });
  }
  for (const { path, headers, body } of pages) {
    server.get(path, { config: { isPage: true } }, (_, reply) => void reply.headers(headers).send(body));
  }
  return server;
}

/** @throws TriptychError AUTHENTICATION_REQUIRED or ACCESS_DENIED */
function requireAccess(caller: Caller, access: Access): void {
  if (isAllowed(caller, access)) return;
  if (caller.role === 'anonymous')
    throw new TriptychError('AUTHENTICATION_REQUIRED', 'the cluster does not know this credential');
  const owners = access === 'region' ? 'the store nodes of linked regions' : 'the processes of the cluster';
  const needed =
    access === 'read' ? 'is only for operators' : access === 'write' ? 'needs the role admin' : `is only for ${owners}`;
  throw new TriptychError(
    'ACCESS_DENIED',
    `${caller.name} has the role ${caller.role}, and this call ${needed}`,
    {},
    { reasonCode: 'role-not-allowed' },
  );
}

function hasToken({ headers: { authorization = '' } }: FastifyRequest, { token }: AdminPorts): boolean {
  return timingSafeEqual(sha256(authorization), sha256(`Bearer ${typeof token === 'string' ? token : token()}`));
}

function validBody({ body: schema }: AdminHandler, body: unknown): unknown {
  if (schema === undefined) return body;
  const result = schema.safeParse(body);
  if (result.success) return result.data;
  throw requestInvalid(result.error.issues);
}

function requireLoopback({ headers: { host = '', origin } }: FastifyRequest): void {
  if (!isLoopback(host.replace(/:\d{1,5}$/, '')))
    throw new TriptychError(
      'ACCESS_DENIED',
      'the Host header must be a loopback name or address',
      { host },
      { reasonCode: 'host-not-allowed' },
    );
  if (origin !== undefined && origin !== `http://${host}`)
    throw new TriptychError(
      'ACCESS_DENIED',
      'cross-origin requests are not allowed',
      { origin },
      { reasonCode: 'origin-not-allowed' },
    );
}

const sha256 = (text: string): Buffer => createHash('sha256').update(text).digest();
