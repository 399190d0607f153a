/** Serves a request for one item: checks access, reads the item, and responds with 404 if it does not exist. */
import type { FastifyReply } from 'fastify';
import type { Observable } from 'rxjs';
import { deferMap } from '@app/circuit';
import { type CallContext, type RowKey, TriptychError } from '@app/contracts';
import type { ConsistencyOptions, LookupReply } from '@app/services';
import type { GatewayPorts } from '../gateway-ports.js';
import { requireAccess } from '../access/policy.js';
import { setAnswerHeaders } from './answer-headers.js';
import { type Call, consistencyFor } from './request-context.js';

/** Cold; unsubscribing cancels the read. Errors: ACCESS_DENIED, ITEM_NOT_FOUND (message `missing`), and service errors. */
export function readItem<T, V>(
  row: RowKey,
  filmId: string,
  ask: (request: ConsistencyOptions & { readonly films: readonly string[] }, context: CallContext) => Observable<LookupReply<T>>,
  viewOf: (item: T) => V,
  missing: string,
  call: Call,
  reply: FastifyReply,
  ports: GatewayPorts,
): Observable<V> {
  return deferMap(
    () => {
      requireAccess(ports.accessPolicy, 'read', row, call.context);
      return ask({ ...consistencyFor(row, call), films: [filmId] }, call.context);
    },
    ({ found: [item], ...rest }) => {
      // The session must also record a read that found nothing.
      setAnswerHeaders(reply, rest, row, call, ports);
      if (item === undefined || item === null) throw new TriptychError('ITEM_NOT_FOUND', missing, { filmId });
      return viewOf(item);
    },
  );
}
