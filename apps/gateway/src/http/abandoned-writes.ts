/**
 * Stops a write that its client has given up, because it could undo a later write that went through another zone. Such a write
 * arrives when a network cut ends, or was waiting when the process was frozen. Any request with an unsafe method counts as a write.
 *
 * The last step before a route's handler checks three things: the connection is still open, the deadline has not passed, and
 * neither has the time in `Write-Expires`. That header works through proxies that do not pass a hang-up on. A client computes it
 * from `Gateway-Time`, so its own clock does not matter.
 */
import type { IncomingMessage } from 'node:http';
import type { FastifyInstance, FastifyReply, FastifyRequest, RouteOptions } from 'fastify';
import { TriptychError } from '@app/contracts';
import { hasHungUp, isSafeMethod, PROBLEM_JSON, unlessHungUp } from '@app/http';
import type { Clock } from '@app/time';
import type { ReplyHeaders } from '../request/request-contexts.js';
import type { Admission } from './admission.js';
import type { LateArrivals } from './late-arrivals.js';
import { preparedProblem, sendRefusal } from './refusal.js';

/** The state of a write request. Times are monotonic, in ms. */
export interface WriteRequest {
  /** When the whole request had arrived. Undefined while the gateway waits for the body. */
  waitingSinceMs: number | undefined;
  /** Infinity without `Write-Expires`. */
  expiresMs: number;
  /** Whether the client hung up before the response was sent. */
  readonly isAbandoned: () => boolean;
}

declare module 'fastify' {
  interface FastifyRequest {
    /** Undefined for a read. */
    write: WriteRequest | undefined;
  }
}

type Done = (error?: Error) => void;

/**
 * Converts the header `Write-Expires` to monotonic ms.
 * @throws REQUEST_INVALID
 */
export function expiryOf(header: string | readonly string[], clock: Clock): number {
  if (!/^\d{1,16}$/.test(String(header)))
    throw new TriptychError('REQUEST_INVALID', 'Write-Expires must be a Unix time in whole milliseconds');
  return clock.monotonicMs() + (Number(header) - clock.wallMs());
}

export const writeExpired = (clock: Clock): TriptychError =>
  new TriptychError('WRITE_EXPIRED', 'the time in Write-Expires has passed', { gatewayTime: Math.floor(clock.wallMs()) });

export function addGatewayTime(reply: ReplyHeaders, clock: Clock): void {
  // A cache would replay the time.
  if (!String(reply.getHeader('cache-control')).includes('max-age'))
    reply.header('gateway-time', String(Math.floor(clock.wallMs())));
}

export class AbandonedWrites {
  readonly #parsedMs = new WeakMap<IncomingMessage, number>();

  constructor(
    private readonly clock: Clock,
    private readonly admission: Admission,
    private readonly lateArrivals: LateArrivals,
  ) {}

  /** Call it after the server's request listeners have been wrapped, because the wrappers delay requests. */
  install(server: FastifyInstance): void {
    server.decorateRequest('write');
    this.lateArrivals.follow(server.server);
    server.server.prependListener('request', (request: IncomingMessage) => {
      if (!isSafeMethod(request.method!)) this.#parsedMs.set(request, this.clock.monotonicMs());
    });
    server.addHook('onSend', (_, reply, payload, done) => {
      addGatewayTime(reply, this.clock);
      done(null, payload);
    });
  }

  /** Adds the checks to a route that can write. Call it when Fastify registers the route, before the other hooks are added. */
  guard(route: RouteOptions): void {
    if ([route.method].flat().every(isSafeMethod)) return;
    route.preParsing = [
      ...[route.preParsing ?? []].flat(),
      (request, reply, payload, done) => {
        if (!isSafeMethod(request.method)) request.write = this.#writeOf(request, reply);
        done(null, payload);
      },
    ];
    route.preValidation = [...[route.preValidation ?? []].flat(), (request, reply, done) => this.#atBody(request, reply, done)];
    route.preHandler = [
      ...[route.preHandler ?? []].flat(),
      (request, reply, done) => {
        if (request.write === undefined) return done();
        unlessHungUp(request.raw.socket, () => {
          if (this.#refuseIfExpired(request, reply) || this.admission.refuseIfLate(route, request, reply)) return;
          done();
        });
      },
    ];
  }

  #writeOf({ raw, arrivedMs }: FastifyRequest, reply: FastifyReply): WriteRequest {
    const { socket } = raw;
    return {
      waitingSinceMs: raw.complete ? (this.#parsedMs.get(raw) ?? arrivedMs) : undefined,
      expiresMs: Infinity,
      isAbandoned: () => hasHungUp(socket) && !reply.raw.writableFinished,
    };
  }

  /**
   * Runs before admission control, because neither a delayed write nor an expired one should occupy a permit. Clients send expired
   * writes on purpose, to learn the gateway's time.
   */
  #atBody(request: FastifyRequest, reply: FastifyReply, done: Done): void {
    const { write, headers } = request;
    const expires = headers['write-expires'];
    if (write === undefined) return done();
    write.waitingSinceMs ??= this.clock.monotonicMs();
    if (!expires) {
      if (!this.lateArrivals.hold(request.raw, () => unlessHungUp(request.raw.socket, done))) done();
      return;
    }
    try {
      write.expiresMs = expiryOf(expires, this.clock);
    } catch (error) {
      return done(error as Error);
    }
    if (!this.#refuseIfExpired(request, reply)) done();
  }

  #refuseIfExpired(request: FastifyRequest, reply: FastifyReply): boolean {
    if (this.clock.monotonicMs() < request.write!.expiresMs) return false;
    const { status, textFor } = preparedProblem(writeExpired(this.clock));
    sendRefusal(request, reply, { status, headers: { 'content-type': PROBLEM_JSON }, bodyFor: textFor });
    return true;
  }
}
