/**
 * Lets callers see a handler's TriptychError, or the status of its 4xx HttpException, on any transport. Nest's default filter
 * replaces both with "Internal server error", so a caller's mistake would count against the circuit. Install it with
 * `useGlobalFilters`.
 */
import { type ArgumentsHost, Catch, type HttpException } from '@nestjs/common';
import { BaseRpcExceptionFilter } from '@nestjs/microservices';
import { type Observable, throwError } from 'rxjs';
import { isHttpClientError } from '@app/circuit';
import { TriptychError } from '@app/contracts';
import { WireContext } from '@app/wire/nest';

@Catch()
export class ServiceExceptionFilter extends BaseRpcExceptionFilter {
  override catch(error: unknown, host: ArgumentsHost): Observable<unknown> {
    if (error instanceof TriptychError) {
      const { name, code, message, details } = error;
      // Other transports send JSON, which would omit the message of an Error.
      return throwError(() =>
        host.switchToRpc().getContext() instanceof WireContext ? error : { name, code, message, details },
      );
    }
    // oxlint-disable-next-line promise/valid-params -- This is the filter's method, not a promise's.
    if (!isHttpClientError(error)) return super.catch(error, host);
    const exception = error as HttpException;
    return throwError(() => ({ statusCode: exception.getStatus(), message: exception.message }));
  }
}
