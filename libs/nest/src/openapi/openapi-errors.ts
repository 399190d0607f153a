/** Describes the errors of a route in OpenAPI: statuses, codes and headers. All routes share one schema. */
import type { ResponseObject, SchemaObject } from '@nestjs/swagger';
import { isSafeMethod, PROBLEM_JSON, PROBLEMS } from '@app/http';
import { isPublic } from '../http/routed-path.js';
import { ANSWER_HEADERS, GATEWAY_HEADERS, RETRY_TOKEN_HEADER, text } from './documented-headers.js';
import type { DocumentedRoute } from './documented-route.js';

/** This schema is written by hand, because `problemOf` builds error responses without a zod schema. */
export const PROBLEM_SCHEMA: SchemaObject = {
  type: 'object',
  required: ['type', 'title', 'status', 'detail', 'instance', 'code'],
  properties: {
    type: { type: 'string', format: 'uri' },
    title: { type: 'string' },
    status: { type: 'integer' },
    detail: { type: 'string' },
    instance: { type: 'string', description: 'The trace id.' },
    // An `enum` would make a generated client fail on the code of an application or a later release.
    code: {
      type: 'string',
      description: 'The cause. Applications and later releases add codes, so handle an unknown one by its status.',
      ...{ 'x-extensible-enum': Object.keys(PROBLEMS) },
    },
    gatewayTime: {
      type: 'integer',
      format: 'int64',
      description: "Sent with WRITE_EXPIRED: the gateway's clock in Unix milliseconds.",
    },
    retryToken: {
      type: 'string',
      description: 'Sent if the outcome of a batch or a clear is unknown. Retry the request with this token.',
    },
  },
  additionalProperties: { description: 'Details of the error, such as the number of replicas needed.' },
};

export const PROBLEM_REFERENCE = { $ref: '#/components/schemas/Problem' };

/**
 * Statuses that are sent with an error code that normally has a different status. They arise outside the routes, so any request
 * can get them.
 */
const OF_HTTP: Readonly<Record<number, string>> = {
  408: 'REQUEST_INVALID: the request did not arrive in time',
  417: 'REQUEST_INVALID: the only supported `Expect` is 100-continue',
  431: 'REQUEST_INVALID: the URL and the headers exceed 32 KiB',
  502: 'WIRE_CONNECTION_LOST: sent only by a load balancer; a write may have been applied',
};

export function errorResponsesOf(route: DocumentedRoute): Record<number, ResponseObject> {
  const { method, url, refusals } = route;
  const statuses = [
    400,
    ...Object.keys(OF_HTTP).map(Number),
    ...(isPublic(url) ? [] : [...(route.allowsAnonymous ? [] : [401]), 429]),
    // These statuses can occur even if the route takes no body, because the gateway reads the body anyway.
    ...(method === 'GET' ? [] : [413, 415]),
    ...(isSafeMethod(method) && route.cache === undefined ? [] : [412]),
    ...(refusals.length === 0 ? [] : [...refusals, 500]),
  ];
  const content = { [PROBLEM_JSON]: { schema: PROBLEM_REFERENCE } };
  return Object.fromEntries(
    statuses.map((status) => [status, { description: codesOf(status), headers: headersOf(status, route), content }]),
  );
}

function codesOf(status: number): string {
  // MEMBERSHIP_REFUSED occurs only on admin ports.
  const codes = Object.entries(PROBLEMS).filter(([code, kind]) => kind.status === status && code !== 'MEMBERSHIP_REFUSED');
  return OF_HTTP[status] ?? codes.map(([code]) => code).join(', ');
}

function headersOf(status: number, { method, headers, direct }: DocumentedRoute): ResponseObject['headers'] {
  const isWrite = headers.includes(RETRY_TOKEN_HEADER);
  const isUncertain = (isWrite || (direct && method !== 'GET')) && (status === 503 || status === 504);
  return {
    ...GATEWAY_HEADERS,
    // This 404 is the result of a successful read, so it has the same headers as a 200.
    ...(status === 404 && !isWrite && direct && ANSWER_HEADERS),
    ...(method !== 'GET' && { 'Retry-Token': text('Repeats the header of the request, which this route ignores.') }),
    ...(isWrite && { 'Retry-Token': text('Sent if the outcome of this write, or of the attempt that it retries, is unknown.') }),
    ...(isUncertain && { 'Session-Token': text('Sent if the outcome of the write is unknown.') }),
    ...(status === 401 && { 'WWW-Authenticate': text('`Bearer`, with the reason if a token was rejected.') }),
    ...(status === 429 && { 'Retry-After': seconds('Seconds to wait before the next request.') }),
    ...(status === 503 && {
      'Retry-After': seconds('Seconds to wait. Sent with GATEWAY_OVERLOADED, and sometimes with GATEWAY_STARTING.'),
    }),
  };
}

const seconds = (description: string) => ({ description, schema: { type: 'integer', minimum: 1 } });
