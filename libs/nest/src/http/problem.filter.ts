/** Converts every failure, including Nest's own exceptions, into a problem response (see @app/http). */
import {
  type ArgumentsHost,
  Catch,
  type ExceptionFilter,
  HttpException,
  Inject,
  type OnApplicationShutdown,
} from '@nestjs/common';
import { ApplicationConfig } from '@nestjs/core';
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { Observable } from 'rxjs';
import { failOutsideHttp, retryAfterSeconds } from '@app/circuit/nest';
import { readRestBeforeClosing, refuse } from '@app/http';
import { type ErrorCode, TriptychError } from '@app/contracts';
import type { Clock } from '@app/time';
import { AccessFailureLog } from '../access/access-failures.js';
import { RejectionLog } from '../monitor/rejection-log.js';
import { CLOCK, LOG, type Log } from '../tokens.js';

/** Error codes by status, for the `HttpException`s that controllers and guards throw. `errorOf` handles other statuses. */
const CODES: Readonly<Record<number, ErrorCode>> = {
  403: 'ACCESS_DENIED',
  404: 'ITEM_NOT_FOUND',
  409: 'REQUEST_CONFLICT',
  429: 'TOO_MANY_REQUESTS',
  502: 'SERVICE_FAILED',
  503: 'SERVICE_FAILED',
  504: 'DEADLINE_EXCEEDED',
};

@Catch()
export class ProblemFilter implements ExceptionFilter, OnApplicationShutdown {
  readonly #rejections: RejectionLog;
  readonly #accessFailures: AccessFailureLog;

  constructor(@Inject(LOG) log: Log, @Inject(CLOCK) clock: Clock, application: ApplicationConfig) {
    this.#rejections = new RejectionLog(log, clock);
    this.#accessFailures = new AccessFailureLog(log, clock);
    // Nest tries the last filter first. APP_FILTER providers are added after this one, so they take precedence in any module.
    application.addGlobalFilter(this);
  }

  catch(thrown: unknown, host: ArgumentsHost): Observable<never> | void {
    if (host.getType() !== 'http') return failOutsideHttp(thrown, host);
    const http = host.switchToHttp();
    this.refuse(thrown, http.getRequest<FastifyRequest>(), http.getResponse<FastifyReply>());
  }

  refuse(thrown: unknown, request: FastifyRequest, reply: FastifyReply): void {
    const isOfRoute = thrown instanceof HttpException && !request.is404;
    const error = isOfRoute ? errorOf(thrown) : thrown;
    const mayRetry =
      error instanceof TriptychError && ['CIRCUIT_OPEN', 'CIRCUIT_SATURATED', 'TOO_MANY_REQUESTS'].includes(error.code);
    this.#accessFailures.record(error, request);
    if (mayRetry && !reply.sent && !reply.hasHeader('retry-after')) void reply.header('retry-after', retryAfterSeconds(error));
    if (!request.raw.complete && !reply.sent) {
      // Keep the connection open until the rest of the body is read. If the body is too large, Fastify would otherwise close the
      // connection while the client is still sending.
      void reply.removeHeader('connection');
      readRestBeforeClosing(request.raw, reply.raw);
      request.raw.resume();
    }
    const status = thrown instanceof HttpException ? thrown.getStatus() : undefined;
    refuse(error, request, reply, this.#rejections, { status, members: isOfRoute ? membersOf(thrown) : undefined });
  }

  onApplicationShutdown(): void {
    this.#rejections.flush();
    this.#accessFailures.flush();
  }
}

function errorOf(exception: HttpException): unknown {
  // `withHttpStatus` created this exception, and its cause is the original error.
  if (exception instanceof TriptychError) return exception.cause;
  const status = exception.getStatus();
  const code = CODES[status] ?? (status >= 500 ? 'INTERNAL' : null);
  const { issues } = membersOf(exception);
  if (code === null && status >= 400 && Array.isArray(issues) && issues.every((issue) => typeof issue === 'string'))
    return new TriptychError('REQUEST_INVALID', issues.join('; '));
  return code === null ? exception : new TriptychError(code, exception.message, {}, { cause: exception });
}

/** Returns the fields of an exception's response, except those that Nest adds and that a problem has under other names. */
function membersOf(exception: HttpException): Readonly<Record<string, unknown>> {
  const response: unknown = exception.getResponse();
  if (exception instanceof TriptychError || typeof response !== 'object' || response === null) return {};
  if (Array.isArray(response)) return { issues: response };
  const { statusCode, message, error, ...fields } = response as Record<string, unknown>;
  const isNests = statusCode !== undefined && typeof error === 'string';
  // Nest's ValidationPipe lists the validation errors in `message`.
  return { ...(typeof message === 'object' && { issues: message }), ...(!isNests && { error }), ...fields };
}
