/**
 * Hosts a service for other processes, on a WireServer or a WireTransport. Handlers are registered directly, without Nest's
 * dispatch. To use `@MessagePattern` handlers instead, see nest/service-transport.ts.
 *
 * The service's deadline is slightly earlier than its caller's, so that a last-moment reply, such as a write of unknown outcome,
 * still arrives. Requests are not authenticated; the handshake only guards against accidental connections from other clusters.
 * Use the network or TLS to control access. Each service enforces its own limits.
 */
import { catchError, defer, map, type Observable, of, take, throwIfEmpty } from 'rxjs';
import { BACKUP_ROLE, TriptychError, type CallContext } from '@app/contracts';
import type { Clock } from '@app/time';
import type { WireHandler } from '@app/wire';
import type { ServiceCall } from '../service.js';
import { checkHostedRights } from './hosted-rights.js';
import { envelopeOfFailure, type ReplyEnvelope } from './reply-envelope.js';
import { isWatch, sendInParts } from './reply-parts.js';
import { methodsOf, type ServiceDeclaration } from '../declaration/service-declaration.js';

/** Implemented by WireServer and WireTransport. */
export interface HandlerHost {
  handle(pattern: string, handler: WireHandler): unknown;
}

/** Time reserved for sending the reply. It is capped at REPLY_TIME_SHARE of the remaining time. */
const REPLY_TIME_MS = 20;
const REPLY_TIME_SHARE = 0.2;

export function serveService<S>(declaration: ServiceDeclaration<S>, service: S, server: HandlerHost, clock: Clock): void {
  for (const [method, { kind, substitute, isPaged }] of methodsOf(declaration)) {
    if (isPaged || (substitute !== undefined && service[method as keyof S] === undefined)) continue;
    const pattern = `${declaration.name}.${method}`;
    const call = (service[method as keyof S] as ServiceCall<unknown, unknown>).bind(service);
    const handler: WireHandler = (request, context, { rights }) => {
      if (rights) checkHostedRights(rights, pattern, declaration as ServiceDeclaration<unknown>);
      return kind === 'stream' ? call(request, context) : onlyReply(call(request, withTimeToReply(context, clock)), pattern);
    };
    server.handle(pattern, inEnvelopes(pattern, handler));
  }
}

export function withTimeToReply(context: CallContext, clock: Clock): CallContext {
  const leftMs = context.deadlineMs - clock.monotonicMs();
  return { ...context, deadlineMs: context.deadlineMs - Math.max(0, Math.min(REPLY_TIME_MS, leftMs * REPLY_TIME_SHARE)) };
}

/** Callers rely on exactly one reply, but a service might emit several values, emit none, or never complete. */
const onlyReply = (answer$: Observable<unknown>, method: string): Observable<unknown> =>
  answer$.pipe(
    take(1),
    throwIfEmpty(() => new Error(`${method} completed without a reply`)),
  );

/** Puts a handler's replies in envelopes, and rejects calls from backup processes. */
export function inEnvelopes(pattern: string, handler: WireHandler): WireHandler {
  const hasParts = isWatch(pattern);
  return (request, context, peer, demand) => {
    if (peer.role === BACKUP_ROLE)
      throw new TriptychError(
        'ACCESS_DENIED',
        'Backup processes may not send this message.',
        { role: peer.role },
        { reasonCode: 'role-not-allowed' },
      );
    const envelopes = (): Observable<ReplyEnvelope> =>
      handler(request, context, peer, demand).pipe(
        map((reply) => ({ reply })),
        catchError((error: unknown) => {
          const envelope = envelopeOfFailure(error);
          if (envelope === null) throw error;
          return of(envelope);
        }),
      );
    return hasParts ? sendInParts(defer(envelopes), demand) : envelopes();
  };
}
