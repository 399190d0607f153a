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
import { retryAfterSeconds } from '@app/circuit/nest';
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

  catch(thrown: unknown, host: ArgumentsHost): void {
    const http = host.switchToHttp();
    this.refuse(thrown, http.getRequest<FastifyRequest>(), http.getResponse<FastifyReply>());
  }

  refuse(thrown: unknown, request: FastifyRequest, reply: FastifyReply): void {
    const error = thrown instanceof HttpException && !request.is404 ? errorOf(thrown) : thrown;
    const isCircuitError =
      error instanceof TriptychError && (error.code === 'CIRCUIT_OPEN' || error.code === 'CIRCUIT_SATURATED');
    this.#accessFailures.record(error, request);
    if (isCircuitError && !reply.sent) void reply.header('retry-after', retryAfterSeconds(error));
    if (!request.raw.complete && !reply.sent) {
      // Keep the connection open until the rest of the body is read. If the body is too large, Fastify would otherwise close the
      // connection while the client is still sending.
      void reply.removeHeader('connection');
      readRestBeforeClosing(request.raw, reply.raw);
      request.raw.resume();
    }
    refuse(error, request, reply, this.#rejections, { status: thrown instanceof HttpException ? thrown.getStatus() : undefined });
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
  // Nest's ValidationPipe lists the validation errors in the exception's response, not in its message.
  const { message: findings } = exception.getResponse() as { readonly message?: unknown };
  if (status === 400 && Array.isArray(findings)) return new TriptychError('REQUEST_INVALID', findings.join('; '));
  return code === null ? exception : new TriptychError(code, exception.message, {}, { cause: exception });
}
