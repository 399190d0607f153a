/**
 * The server side of a declaration: hosts a service for other processes, on any WireServer or as a Nest microservice:
 *
 *     const strategy = new WireTransport({ identity: processIdentity({ clusterId, name: 'films-a1', role: 'films' }), ... });
 *     serveService(filmsDeclaration, storedFilms(connection.store), strategy, systemClock);
 *     const app = await NestFactory.createMicroservice(AppModule, { strategy });
 *     await app.listen();
 *
 * examples/rows-service.ts is a complete process. Handlers are registered directly (`WireTransport.handle`), without decorators or Nest's
 * dispatch.
 *
 * The service gets slightly less time than its caller has left, so that a late answer, such as a write of unknown outcome, still arrives.
 * Requests are not authenticated: the handshake only rejects other clusters by mistake. Use the network or TLS to control access. Each
 * service checks its own limits.
 */
import { catchError, map, type Observable, of, take, throwIfEmpty } from 'rxjs';
import { BACKUP_ROLE, TriptychError, type CallContext } from '@app/contracts';
import type { Clock } from '@app/time';
import type { WireHandler } from '@app/wire';
import type { ServiceCall } from '../service.js';
import { envelopeOfFailure, type ReplyEnvelope } from './reply-envelope.js';
import type { ServiceDeclaration } from './service-declaration.js';

/** Implemented by WireServer and WireTransport. */
export interface HandlerHost {
  handle(pattern: string, handler: WireHandler): unknown;
}

/** Time reserved for sending the reply, ms, and at most this share of the time left. */
const REPLY_TIME_MS = 20;
const REPLY_TIME_SHARE = 0.2;

export function serveService<S>({ name, methods }: ServiceDeclaration<S>, service: S, server: HandlerHost, clock: Clock): void {
  for (const method of Object.keys(methods) as (keyof S & string)[]) {
    const call = (service[method] as ServiceCall<unknown, unknown>).bind(service);
    const isStream = methods[method] === 'stream';
    server.handle(`${name}.${method}`, (request, context, peer) => {
      if (peer.role === BACKUP_ROLE)
        throw new TriptychError('ACCESS_DENIED', 'Processes that make backups may not send this message.', { role: peer.role });
      return inEnvelopes(
        isStream ? call(request, context) : onlyReply(call(request, withTimeToReply(context, clock)), `${name}.${method}`),
      );
    });
  }
}

function withTimeToReply(context: CallContext, clock: Clock): CallContext {
  const leftMs = context.deadlineMs - clock.monotonicMs();
  return { ...context, deadlineMs: context.deadlineMs - Math.max(0, Math.min(REPLY_TIME_MS, leftMs * REPLY_TIME_SHARE)) };
}

/** Callers rely on exactly one: a cached answer may be followed by a fresh one, an error be turned into nothing, or a subject stay open. */
const onlyReply = (answer$: Observable<unknown>, method: string): Observable<unknown> =>
  answer$.pipe(
    take(1),
    throwIfEmpty(() => new Error(`${method} completed without a reply`)),
  );

function inEnvelopes(answer$: Observable<unknown>): Observable<ReplyEnvelope> {
  return answer$.pipe(
    map((reply) => ({ reply })),
    catchError((error: unknown) => {
      const envelope = envelopeOfFailure(error);
      if (envelope === null) throw error;
      return of(envelope);
    }),
  );
}
