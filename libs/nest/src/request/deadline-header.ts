/** The `Deadline-Ms` header shortens a page's deadline. It is a duration, because the client's clock may be wrong. */
import type { ParameterObject } from '@nestjs/swagger';
import { TriptychError, writeTimeoutMs } from '@app/contracts';
import type { Settings } from '@app/settings';
import type { Exchange } from './exchange.js';

export const DEADLINE_HEADER: ParameterObject = {
  name: 'Deadline-Ms',
  in: 'header',
  required: false,
  description:
    'Shortens the deadline of this request to this many milliseconds. Parts that are not available by then are omitted and reported as degraded.',
  schema: { type: 'integer', minimum: 1 },
};

/** @throws REQUEST_INVALID */
export function timeLeftMs(header: string | readonly string[] | undefined, longestMs: number): number {
  if (!header) return longestMs;
  if (/^0*[1-9]\d*$/.test(String(header))) return Math.min(longestMs, Number(header));
  throw new TriptychError('REQUEST_INVALID', 'Deadline-Ms must be a whole number of milliseconds, at least 1');
}

export type TimeSettings = Pick<Settings, 'requestTimeoutMs' | 'pageTime'>;

/** Returns the timeout of a request, unless its client shortens it. */
export function timeLimitOf({ operation, isWrite }: Exchange, { requestTimeoutMs, pageTime }: TimeSettings): number {
  if (operation?.deadlineMs !== undefined) return pageTime * operation.deadlineMs;
  return isWrite ? writeTimeoutMs(requestTimeoutMs) : requestTimeoutMs;
}
