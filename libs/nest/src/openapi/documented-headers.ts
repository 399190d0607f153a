/** OpenAPI descriptions of the request and response headers. */
import type { ParameterObject } from '@nestjs/swagger';
import { CONSISTENCY_LEVELS, LEVEL_ALIASES } from '@app/contracts';
import { SESSION_TOKEN_MAX_LENGTH } from '@app/list-store';

/** ANY is omitted, because no table of this API allows it. */
const LEVEL_NAMES = [...CONSISTENCY_LEVELS, ...LEVEL_ALIASES.keys()]
  .filter((level) => level !== 'ANY')
  .map((level) => level.toLowerCase())
  .join('|');

export const CONSISTENCY_HEADER: ParameterObject = {
  name: 'Consistency',
  in: 'header',
  required: false,
  description:
    'The number of replicas that must respond, or `session` (at least what this session has seen, from one replica if possible), or ' +
    '`linearizable`. `each_quorum` requires a quorum in every region. All other levels involve only the region that serves the ' +
    'request, so `local_one` and `local_quorum` are aliases of `one` and `quorum`. ' +
    'A second level after a comma is the fallback if the first one is unavailable. Without this header, ' +
    'the configured default applies, usually `quorum`. `linearizable` is rejected if the request has a cursor, ' +
    'if sorting takes several reads, or if the store is Cassandra.',
  // The schema has no default, because generated clients would send it and override the level that the operators configured.
  schema: { type: 'string', pattern: `^((${LEVEL_NAMES})( *, *(${LEVEL_NAMES}))?)?$` },
};

export const SESSION_TOKEN_HEADER: ParameterObject = {
  name: 'Session-Token',
  in: 'header',
  required: false,
  description:
    'The `Session-Token` from the last response to this client, from any gateway. The client then reads its own writes and never sees an older state.',
  schema: { type: 'string', maxLength: SESSION_TOKEN_MAX_LENGTH },
};

export const RETRY_TOKEN_HEADER: ParameterObject = {
  name: 'Retry-Token',
  in: 'header',
  required: false,
  description: 'The `Retry-Token` of the failed attempt. The retry then counts as the same operation, on any gateway.',
  schema: { type: 'string' },
};

export const WRITE_EXPIRES_HEADER: ParameterObject = {
  name: 'Write-Expires',
  in: 'header',
  required: false,
  description:
    "The time at which the client gives up this attempt, in Unix milliseconds on the gateway's clock (see `Gateway-Time`). A write " +
    'that has not begun by then is rejected with WRITE_EXPIRED, and has no effect.',
  schema: { type: 'integer', format: 'int64', minimum: 0, maximum: Number.MAX_SAFE_INTEGER },
};

export const text = (description: string) => ({ description, schema: { type: 'string' } });

/** Headers that every gateway response includes. */
export const GATEWAY_HEADERS = {
  'Trace-Id': text('Identifies this request in all logs.'),
  'Served-By': text('zone=<zone of the gateway>; gateway=<id>; and, if one store node responded, node=<its id>'),
  'Gateway-Time': {
    description: "The gateway's clock in Unix milliseconds, for `Write-Expires`. Absent if the response has a `max-age`.",
    schema: { type: 'integer', format: 'int64' },
  },
};

/** Headers that every request may include. */
export const TRACE_HEADERS: readonly ParameterObject[] = [
  { name: 'traceparent', ...text('W3C Trace Context. Its trace id becomes the `Trace-Id`. An invalid value is ignored.') },
  {
    name: 'X-Request-Id',
    ...text('Becomes the `Trace-Id` if it has 1 to 64 characters of A-Z a-z 0-9 . _ ~ - and there is no `traceparent`.'),
  },
].map((header) => ({ ...header, in: 'header', required: false }));

/** Headers of responses that combine several rows. */
export const PAGE_HEADERS = { 'Session-Token': text('Send it with the next request.') };

/** Headers of responses that come from one row. */
export const ANSWER_HEADERS = {
  ...PAGE_HEADERS,
  'Consistency-Achieved': text(
    '<level>; replicas=<responded>/<total>; zones=<responded>; versions=<distinct versions found>; and yes or no for: repaired (the ' +
      'replicas differed and were repaired), hedged (a replica was slow, so another was queried), fallback (the second level was used), ' +
      'token-ahead (no replica has the state that the session has seen), sloppy (a substitute replica was counted)',
  ),
};

/** Applies to every read; admission.ts evaluates it before the route is known. */
export const PRIORITY_HEADER: ParameterObject = {
  name: 'Priority',
  in: 'header',
  required: false,
  description:
    'RFC 9218. Urgency 5 to 7 (`u=5`) marks the request as a prefetch. A busy gateway serves prefetches last and rejects them first. ' +
    'Other values have no effect.',
  schema: { type: 'string' },
};

export const IF_NONE_MATCH_HEADER: ParameterObject = {
  name: 'If-None-Match',
  in: 'header',
  required: false,
  description:
    'One or more `ETag` values, or `*`. The status is 304 if the response, read at the requested consistency level, matches one of them.',
  schema: { type: 'string' },
};

/** For writes to a path whose GET route has an `ETag`. */
export const CONDITION_HEADERS: readonly ParameterObject[] = [
  {
    name: 'If-Match',
    ...text('The write fails with 412 unless a GET of this URL has one of these `ETag` values, or any for `*`.'),
  },
  {
    name: 'If-None-Match',
    ...text('The write fails with 412 if a GET of this URL has one of these `ETag` values, or any for `*`.'),
  },
].map((header) => ({ ...header, in: 'header', required: false }));

/** Headers of the routes that support conditional requests. */
export const CACHE_HEADERS = {
  'Cache-Status': text(
    'RFC 9211. How the cache of the gateways served this request. Absent if the request did not use that cache.',
  ),
  ETag: text('A weak validator of the body, the same on every gateway. A degraded response has none.'),
  'Cache-Control': text('How the response may be cached. `no-store` if it is degraded.'),
};
