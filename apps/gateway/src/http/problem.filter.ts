/** Converts every failure, including Nest's own exceptions, into a problem response (see @app/http). */
import { type ArgumentsHost, Catch, type ExceptionFilter, HttpException } from '@nestjs/common';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { type ErrorLog, readRestBeforeClosing, refuse } from '@app/http';
import { TriptychError } from '@app/contracts';
import type { AccessFailureLog } from '../access/access-failures.js';
import { echoRetryToken } from './retry-token-header.js';

@Catch()
export class ProblemFilter implements ExceptionFilter {
  constructor(
    private readonly log: ErrorLog,
    private readonly rejections: AccessFailureLog,
  ) {}

  catch(thrown: unknown, host: ArgumentsHost): void {
    const http = host.switchToHttp();
    this.refuse(thrown, http.getRequest<FastifyRequest>(), http.getResponse<FastifyReply>());
  }

  refuse(thrown: unknown, request: FastifyRequest, reply: FastifyReply): void {
    this.rejections.record(thrown, request);
    const isTokenWrong = thrown instanceof TriptychError && thrown.code === 'RETRY_TOKEN_INVALID';
    if (!isTokenWrong && !reply.sent && !reply.hasHeader('retry-token')) void reply.headers(echoRetryToken(request));
    if (!request.raw.complete && !reply.sent) {
      // Keep the connection open until the rest of the body is read. If the body is too large, Fastify would otherwise close the
      // connection while the client is still sending.
      void reply.removeHeader('connection');
      readRestBeforeClosing(request.raw, reply.raw);
      request.raw.resume();
    }
    refuse(thrown, request, reply, this.log, thrown instanceof HttpException ? thrown.getStatus() : undefined);
  }
}
