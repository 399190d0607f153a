/** Logs failed requests, summarized by method and error code. */
import type { ErrorLog } from '@app/http';
import { type LineLog, SummarizedLog } from '@app/logging';
import type { ErrorCode, TriptychError } from '@app/contracts';
import type { Clock } from '@app/time';
import type { FastifyRequest } from 'fastify';

/** ITEM_NOT_FOUND is an ordinary result. Rejected tokens are already logged by access control. */
const NOT_LOGGED: ReadonlySet<ErrorCode> = new Set(['ITEM_NOT_FOUND', 'AUTHENTICATION_REQUIRED']);
/** Messages are truncated, because they may quote the request. */
const REASON_MAX_CHARACTERS = 300;

export class RejectionLog implements ErrorLog {
  readonly #summaries: SummarizedLog;

  constructor(
    private readonly log: LineLog,
    clock: Clock,
  ) {
    this.#summaries = new SummarizedLog(log, clock);
  }

  error(fields: object, message: string): void {
    this.log.error(fields, message);
  }

  rejected({ code, message }: TriptychError, status: number, { id: traceId, method, routeOptions }: FastifyRequest): void {
    const route = routeOptions.url;
    // Readiness changes are logged separately.
    if (NOT_LOGGED.has(code) || route === '/health/ready' || route === '/health/region') return;
    // The message for an unknown route quotes the URL, whose query string may contain a token.
    const reason = (route === undefined ? message.replace(/\?.*/s, '') : message).slice(0, REASON_MAX_CHARACTERS);
    const fields = { code, status, method, route, reason, traceId };
    this.#summaries.record(`${method} ${code}`, { level: status >= 500 ? 'warn' : 'info', message: 'request rejected', fields });
  }

  /** Logs the pending counts. */
  flush(): void {
    this.#summaries.flush();
  }
}
