/** Serves a request for a page of a row: checks access, opens the cursor, and seals the next cursor. */
import type { FastifyReply } from 'fastify';
import type { Observable } from 'rxjs';
import { deferMap } from '@app/circuit';
import type { CallContext, RowKey } from '@app/contracts';
import type { PageReply, PageRequest } from '@app/services';
import type { GatewayPorts } from '../gateway-ports.js';
import { openFor } from '../access/owners.js';
import { requireAccess } from '../access/policy.js';
import { setAnswerHeaders } from './answer-headers.js';
import { openCursor, sealCursor } from './cursor.js';
import { type Call, consistencyFor } from './request-context.js';
import type { Page } from './schemas.js';

export interface RowPage<T> {
  readonly items: T[];
  readonly nextCursor: string | null;
}

/** Cold; unsubscribing cancels the read. Errors: ACCESS_DENIED, CURSOR_INVALID, and those of the service. */
export function readPage<T, V>(
  row: RowKey,
  { limit, cursor }: Page,
  ask: (request: PageRequest, context: CallContext) => Observable<PageReply<T>>,
  viewOf: (item: T) => V,
  call: Call,
  reply: FastifyReply,
  ports: GatewayPorts,
): Observable<RowPage<V>> {
  const { accessPolicy, secrets } = ports;
  const { name } = call.context.principal;
  return deferMap(
    () => {
      requireAccess(accessPolicy, 'read', row, call.context);
      const after = cursor === undefined ? undefined : openFor(reply.request, (owner) => openCursor(cursor, row, owner, secrets));
      const { level, fallback, seen } = consistencyFor(row, call);
      return ask({ level, fallback, seen, limit, after }, call.context);
    },
    (page) => {
      const nextCursor = page.next === null ? null : sealCursor(page.next, row, name, secrets);
      const view = { items: page.items.map(viewOf), nextCursor };
      setAnswerHeaders(reply, page, row, call, ports);
      return view;
    },
  );
}
