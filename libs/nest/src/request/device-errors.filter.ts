/** Responds in place of the application's global filters if a device needs the error's body in order to recover. Add these filters last. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { type ArgumentsHost, Catch, type ExceptionFilter, type ExecutionContext, HttpException } from '@nestjs/common';
import type { Observable } from 'rxjs';
import { asHttpException, failOutsideHttp } from '@app/circuit/nest';
import { TriptychError } from '@app/contracts';
import { servesRows } from '../access/route-access.js';
import { exchangeOf } from './exchange.js';
import { sendProblem } from './response-head.js';
import { BATCH_HEADER_MAX_LENGTH } from './retried-writes.js';

/** Matches an error whose retry token is too long for a header. */
class WithLongToken {
  static [Symbol.hasInstance](error: unknown): boolean {
    return error instanceof TriptychError && String(error.details['retryToken']).length > BATCH_HEADER_MAX_LENGTH;
  }
}

@Catch(WithLongToken)
export class LongTokenFilter implements ExceptionFilter {
  catch(error: TriptychError, host: ArgumentsHost): Observable<never> | void {
    if (host.getType() !== 'http') return failOutsideHttp(error, host);
    const { response, traceId } = exchangeOf(host.getArgByIndex<IncomingMessage>(0));
    const nestFields = error instanceof HttpException ? (error.getResponse() as object) : undefined;
    sendProblem(response, error, traceId!, host.getArgByIndex<ServerResponse>(1).getHeaders(), nestFields);
  }
}

const ofBuiltInRoutes = new WeakSet<object>();

/** Converts the error of a route for the filters. */
export function exceptionFor(error: unknown, execution: ExecutionContext): unknown {
  const exception = asHttpException(error, execution);
  if (exception instanceof TriptychError && servesRows(execution.getClass())) ofBuiltInRoutes.add(exception);
  return exception;
}

/** Matches an error after which the device client corrects its request and sends it again. The status alone does not tell it how. */
class Correctable {
  static [Symbol.hasInstance](error: unknown): boolean {
    if (!(error instanceof TriptychError)) return false;
    if (error.code === 'NEIGHBOUR_NOT_FOUND') return ofBuiltInRoutes.has(error);
    return ['SESSION_TOKEN_INVALID', 'RETRY_TOKEN_INVALID', 'WRITE_EXPIRED'].includes(error.code);
  }
}

/** Only an application that has its own filters needs this one. */
@Catch(WithLongToken, Correctable)
export class DeviceErrorsFilter extends LongTokenFilter {}
