/**
 * Serves a request that writes one item: opens the retry token, checks access, and returns the session token. If the outcome is
 * unknown, the response has both a session token and a retry token.
 */
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { Observable } from 'rxjs';
import { deferMap } from '@app/circuit';
import type { CallContext, RowKey } from '@app/contracts';
import type { PendingWrite } from '@app/list-store';
import type { ConsistencyOptions, ReplyMetadata } from '@app/services';
import type { GatewayPorts } from '../gateway-ports.js';
import { requireAccess } from '../access/policy.js';
import { setAnswerHeaders } from './answer-headers.js';
import { callOf, consistencyFor } from './request-context.js';
import { type Failure, pendingOf, setRetryToken } from './retry-token-header.js';
import { setSessionTokenOfFailure } from './session-token-header.js';

export interface WrittenItem extends RowKey {
  readonly item: string;
}

export interface WriteOptions extends ConsistencyOptions {
  readonly pending?: PendingWrite;
}

/**
 * Cold. The write may still take effect after the caller unsubscribes. Errors: ACCESS_DENIED, and those of the service.
 * @throws RETRY_TOKEN_INVALID, and the errors of `callOf`
 */
export function answerWrite<R extends ReplyMetadata, V>(
  request: FastifyRequest,
  reply: FastifyReply,
  target: WrittenItem,
  write: (terms: WriteOptions, context: CallContext) => Observable<R>,
  viewOf: (written: R) => V,
  ports: GatewayPorts,
): Observable<V> {
  const { accessPolicy, secrets } = ports;
  const call = callOf(request, 'write', ports);
  const { context } = call;
  const pending = pendingOf(request, target, secrets);
  return deferMap(
    () => {
      requireAccess(accessPolicy, 'write', target, context);
      const { level, fallback, seen } = consistencyFor(target, call);
      return write({ level, fallback, seen, pending }, context);
    },
    (written) => {
      const view = viewOf(written);
      setAnswerHeaders(reply, written, target, call, ports);
      return view;
    },
    (error) => {
      setSessionTokenOfFailure(reply, error as Failure, target, call, secrets);
      setRetryToken(reply, error as Failure, context, secrets);
      return error;
    },
  );
}
