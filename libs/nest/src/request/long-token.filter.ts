import type { IncomingMessage, ServerResponse } from 'node:http';
import { type ArgumentsHost, Catch, type ExceptionFilter } from '@nestjs/common';
import type { Observable } from 'rxjs';
import { failOutsideHttp } from '@app/circuit/nest';
import { TriptychError } from '@app/contracts';
import { exchangeOf } from './exchange.js';
import { sendProblem } from './response-head.js';
import { BATCH_HEADER_MAX_LENGTH } from './retried-writes.js';

/** Matches an error whose retry token is too long for a header. */
class WithLongToken {
  static [Symbol.hasInstance](error: unknown): boolean {
    return error instanceof TriptychError && String(error.details['retryToken']).length > BATCH_HEADER_MAX_LENGTH;
  }
}

/** Responds to such errors in place of the application's global filters, whose bodies would lack the token. Add it after them. */
@Catch(WithLongToken)
export class LongTokenFilter implements ExceptionFilter {
  catch(error: TriptychError, host: ArgumentsHost): Observable<never> | void {
    if (host.getType() !== 'http') return failOutsideHttp(error, host);
    const { response, traceId } = exchangeOf(host.getArgByIndex<IncomingMessage>(0));
    sendProblem(response, error, traceId!, host.getArgByIndex<ServerResponse>(1).getHeaders());
  }
}
