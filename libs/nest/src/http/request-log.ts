/** Logs one line per request if the log level is debug. */
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { Logger } from 'pino';
import type { Clock } from '@app/time';

export function logRequest({ id, method, url }: FastifyRequest, reply: FastifyReply, clock: Clock, log: Logger): void {
  if (!log.isLevelEnabled('debug')) return;
  const beganMs = clock.monotonicMs();
  reply.raw.once('close', () => {
    const status = reply.raw.writableFinished ? reply.statusCode : null;
    log.debug({ traceId: id, method, url, status, durationMs: clock.monotonicMs() - beganMs }, 'request');
  });
}
