/**
 * The client for a service in another process. It is used like a local service:
 *
 *     const films = remoteService(filmsDeclaration, new WireClient({ address, peer: 'films-a1', ... }));
 *     films.lookup({ films: ['heat-1995'] }, context).subscribe(...);
 *
 * A call is sent on subscription, with the deadline, trace id, priority and principal of its context. Unsubscribing tears down
 * the server's Observable. In addition to the service's errors, a call can fail with WIRE_UNREACHABLE or WIRE_OVERLOADED (not
 * executed), or with WIRE_CONNECTION_LOST or WIRE_DEADLINE (outcome unknown). A write that fails with one of the last two has no
 * `pending`, because only the server had that value.
 *
 * Each client connects to one process. To use several, see `overWire`.
 */
import { catchError, map, type Observable } from 'rxjs';
import { type CallContext, TriptychError } from '@app/contracts';
import type { WireClient } from '@app/wire';
import { openEnvelope } from './reply-envelope.js';
import { joinParts } from './reply-parts.js';
import type { ServiceDeclaration } from '../declaration/service-declaration.js';

/** A host that lacks the method, such as an older release, is a server error rather than a client error. */
function notHosted(error: unknown): never {
  if (!(error instanceof TriptychError) || error.code !== 'ROUTE_UNKNOWN') throw error;
  throw new TriptychError('WIRE_UNREACHABLE', error.message, error.details, { cause: error });
}

/** @param client remains owned by the caller, who must close it */
export function remoteService<S>({ name, methods }: ServiceDeclaration<S>, client: Pick<WireClient, 'call'>): S {
  const called = Object.keys(methods).map((method) => {
    const pattern = `${name}.${method}`;
    const call = (request: unknown, context: CallContext): Observable<unknown> =>
      joinParts(pattern, client.call(pattern, request, context)).pipe(catchError(notHosted), map(openEnvelope));
    return [method, call] as const;
  });
  return Object.fromEntries(called) as S;
}
