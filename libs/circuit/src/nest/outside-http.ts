/**
 * Handles an error of a GraphQL resolver or a message handler that a global filter has caught. A filter cannot pass an error on to
 * the next filter, so this file repeats Nest's default behavior, except that it hides the messages of server errors. It recognizes
 * errors by shape, because @nestjs/microservices and graphql are optional.
 */
import { type ArgumentsHost, HttpException, Logger } from '@nestjs/common';
import { TriptychError } from '@app/contracts';
import { PROBLEMS, refusalOf } from '@app/http';
import { type Observable, throwError } from 'rxjs';

const logger = new Logger('ExceptionsHandler');

/** Returns the reply of a message handler. In any other context, it throws the error that the client may see. */
export function failOutsideHttp(thrown: unknown, host: ArgumentsHost): Observable<never> {
  if (host.getType() === 'rpc') return throwError(() => rpcErrorOf(thrown));
  if (host.getType<string>() === 'graphql') throw graphqlErrorOf(thrown);
  logger.error(thrown);
  throw thrown;
}

function rpcErrorOf(thrown: unknown): unknown {
  const exception = Object(thrown) as { getError?: () => unknown };
  const isRpcException = typeof exception.getError === 'function';
  if (!isRpcException) logger.error(thrown);
  const error = isRpcException ? exception.getError!() : 'Internal server error';
  return typeof error === 'object' && error !== null ? error : { status: 'error', message: error };
}

function graphqlErrorOf(thrown: unknown): unknown {
  const isForClient = thrown instanceof HttpException || (thrown instanceof Error && 'extensions' in thrown);
  if (isForClient && !(thrown instanceof TriptychError)) return thrown;
  const { error, status } = refusalOf(thrown);
  if (status >= 500) logger.error(thrown);
  // This is a new error, because a GraphQL server can send the stack, which repeats the message.
  const shown = new Error(status < 500 ? error.message : PROBLEMS[error.code].title);
  return Object.assign(shown, { extensions: { code: error.code, status } });
}
