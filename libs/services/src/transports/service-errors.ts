/** Converts the failures of remote services to errors that devices may see, without addresses or response bodies. */
import { ERRORS, type ErrorCode, type ErrorDetails, TriptychError } from '@app/contracts';

/** @param happened completes the sentence "the service NAME ..." */
export function serviceError(code: ErrorCode, service: string, happened: string, cause?: unknown): TriptychError {
  const reason = (cause as { code?: unknown } | null | undefined)?.code;
  // The code of a network error, such as ECONNREFUSED, helps to find the cause and reveals no address.
  const suffix = cause instanceof Error && typeof reason === 'string' && /^[A-Z_]+$/.test(reason) ? ` (${reason})` : '';
  return new TriptychError(code, `the service ${service} ${happened}${suffix}`, { service }, { cause });
}

/** Returns whether a call failed because its host has no handler for the method. The transports keep ROUTE_UNKNOWN as the cause. */
export const isUnhandled = (error: unknown): boolean =>
  error instanceof TriptychError && error.cause instanceof TriptychError && error.cause.code === 'ROUTE_UNKNOWN';

type CodesByStatus = Readonly<Record<number, ErrorCode>>;

const MISTAKES: CodesByStatus = {
  404: 'ITEM_NOT_FOUND',
  409: 'REQUEST_CONFLICT',
  410: 'ITEM_NOT_FOUND',
  412: 'REQUEST_CONFLICT',
  413: 'BODY_TOO_LARGE',
};
/** An HTTP service sends these statuses because of the gateway's credentials or load, not because of the device's request. */
const HTTP_CODES: CodesByStatus = {
  ...MISTAKES,
  401: 'SERVICE_REJECTED',
  403: 'SERVICE_REJECTED',
  408: 'SERVICE_REJECTED',
  429: 'SERVICE_REJECTED',
};
/** A 4xx exception of a Nest handler never opens a circuit, whether the handler runs in this process or in another. */
const NEST_CODES: CodesByStatus = { ...MISTAKES, 401: 'AUTHENTICATION_REQUIRED', 403: 'ACCESS_DENIED', 429: 'TOO_MANY_REQUESTS' };

/** Returns the error for a status other than 2xx. */
export function statusError(service: string, status: number, codes: CodesByStatus = HTTP_CODES): TriptychError {
  const code = codes[status] ?? (status >= 400 && status < 500 ? 'REQUEST_INVALID' : 'SERVICE_FAILED');
  return new TriptychError(code, `the service ${service} responded with status ${status}`, { service, serviceStatus: status });
}

/** The fields that a Nest microservice may send as an error. */
interface SentError {
  readonly name?: unknown;
  readonly code?: unknown;
  readonly message?: unknown;
  readonly details?: ErrorDetails;
  readonly status?: unknown;
  readonly statusCode?: unknown;
}

/** Converts the output of a Nest microservice's exception filter, or a connection error of a ClientProxy. */
export function microserviceError(service: string, sent: unknown): TriptychError {
  if (sent instanceof TriptychError) return sent;
  const { name, code, message, details, status, statusCode } = (sent ?? {}) as SentError;
  if (name === 'TriptychError' && typeof code === 'string' && Object.hasOwn(ERRORS, code) && typeof message === 'string')
    return new TriptychError(code as ErrorCode, message, details ?? {});
  const number = [statusCode, status].find((value) => typeof value === 'number');
  return number === undefined
    ? serviceError('SERVICE_FAILED', service, 'failed', sent)
    : statusError(service, number, NEST_CODES);
}
