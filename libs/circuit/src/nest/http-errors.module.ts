/**
 * Gives each TriptychError its HTTP status in any Nest application. The application's own filters take precedence.
 *
 * An interceptor converts the errors of handlers and pipes to `HttpException`s, so that a catch-all filter responds with the
 * correct status. Guards and middleware run outside interceptors, so a filter converts their errors if no other filter matches.
 */
import type { ServerResponse } from 'node:http';
import {
  type ArgumentsHost,
  type CallHandler,
  Catch,
  type ExecutionContext,
  HttpException,
  Inject,
  Module,
  type NestInterceptor,
  Optional,
} from '@nestjs/common';
import { ApplicationConfig, BaseExceptionFilter } from '@nestjs/core';
import { TriptychError } from '@app/contracts';
import { PROBLEMS } from '@app/http';
import { catchError, type Observable, throwError } from 'rxjs';
import { failOutsideHttp } from './outside-http.js';

/** Provide this token globally to disable the conversion, if the application handles every TriptychError as a gateway does. */
export const OWN_ERROR_RESPONSES = Symbol.for('triptych.own-error-responses');

@Catch(TriptychError)
export class HttpErrors extends BaseExceptionFilter implements NestInterceptor {
  constructor(@Inject(ApplicationConfig) config: ApplicationConfig, @Optional() @Inject(OWN_ERROR_RESPONSES) isHandled?: true) {
    super();
    if (isHandled) return;
    // Nest adds APP_FILTER providers later, and prefers the filter that was added last. This filter is therefore the last resort.
    config.addGlobalFilter(this);
    config.addGlobalInterceptor(this);
  }

  intercept(context: ExecutionContext, next: CallHandler): Observable<unknown> {
    if (context.getType() !== 'http') return next.handle();
    return next.handle().pipe(catchError((error: unknown) => throwError(() => asHttpException(error, context))));
  }

  override catch(error: TriptychError, host: ArgumentsHost): Observable<never> | void {
    // oxlint-disable-next-line promise/valid-params -- This is the filter's method, not a promise's.
    if (host.getType() === 'http') return super.catch(asHttpException(error, host), host);
    return failOutsideHttp(error, host);
  }
}

@Module({ providers: [HttpErrors] })
export class HttpErrorsModule {}

/** Converts an error with `withHttpStatus`, and sets Retry-After. Outside HTTP, it returns the error unchanged. */
export function asHttpException(error: unknown, host: ArgumentsHost): unknown {
  const converted = host.getType() === 'http' ? withHttpStatus(error) : error;
  if (converted === error) return error;
  const reply = host.switchToHttp().getResponse<ServerResponse & { raw?: ServerResponse }>();
  const response = reply.raw ?? reply;
  const { code } = error as TriptychError;
  // Without a request context, the response to an uncertain write has no retry token. A retry could then undo a later write.
  const isRetryUnsafe =
    'pending' in (error as object) && host.switchToHttp().getRequest<{ requestContext?: object }>().requestContext === undefined;
  if ([503, 429].includes(PROBLEMS[code].status) && !isRetryUnsafe && !response.headersSent)
    response.setHeader('Retry-After', retryAfterSeconds(error as TriptychError));
  return converted;
}

/**
 * Returns an `HttpException` that is also a TriptychError, so that filters for either class match it. Its cause is the original
 * error. Errors of other classes are returned unchanged, as are errors with status 500, so that Nest logs them.
 */
export function withHttpStatus(error: unknown): unknown {
  if (!(error instanceof TriptychError) || error instanceof HttpException) return error;
  const { name, message, code, details, applied, breaker, about } = error;
  const { status, title } = PROBLEMS[code];
  if (status === 500) return error;
  // The message of a server error can name internal services and addresses.
  const body = {
    statusCode: status,
    code,
    message: status < 500 ? message : title,
    ...(details['action'] && { action: details['action'] }),
    ...(details['retryToken'] && { retryToken: details['retryToken'] }),
  };
  const fields = { name, message, code, details, applied, breaker, about };
  return Object.assign(new HttpException(body, status, { cause: error }), fields);
}

/** Returns the value of Retry-After: the time until the error's circuit admits calls again, and at least one second. */
export const retryAfterSeconds = ({ details }: TriptychError): number =>
  Math.max(1, Math.ceil(Number(details['retryAfterMs'] ?? 0) / 1_000));
