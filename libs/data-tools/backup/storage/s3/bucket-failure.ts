/** Converts the SDK's various errors into one type, and classifies each failure. */
import { REGION } from './bucket-settings.js';

/** S3 error codes that indicate a temporary failure, regardless of the HTTP status. */
const TEMPORARY_CODES = new Set(['RequestTimeout', 'SlowDown', 'XAmzContentSHA256Mismatch', 'BadDigest', 'IncompleteBody']);
const PERMANENT_STATUSES = new Set([501, 505, 507, 511]);
/** Node error codes for a failed or lost connection. Certificate errors are not included. */
const CONNECTION_CODES = /^(ECONN|EHOST|ENET|EPIPE|ETIMEDOUT|ENOTFOUND|EAI_AGAIN|EADDRNOTAVAIL|ERR_STREAM_PREMATURE_CLOSE)/;
const NEEDS_VIRTUAL_HOST = /SecondLevelDomainForbidden|PathStyleDomainForbidden|InvalidPathAccess|virtual[ -]?host/i;

export interface FailureDetails {
  /** Absent without an HTTP response. */
  readonly status?: number | undefined;
  /** An S3 error code such as AccessDenied, or a Node error code such as ECONNRESET. */
  readonly code?: string | undefined;
  /** The bucket's region, if the server rejected the request for using the wrong region. */
  readonly region?: string | undefined;
  /** Whether this failure made the SDK correct its clock to match the server's. */
  readonly isClockCorrected?: boolean | undefined;
}

/** A request to a bucket failed. The message is one line that names the cause. */
export class BucketFailure extends Error {
  override readonly name = 'BucketFailure';

  constructor(
    message: string,
    readonly details: FailureDetails = {},
  ) {
    super(message.replace(/\p{Cc}+/gu, ' '));
  }

  /** Whether the object or upload does not exist. A missing bucket does not count: it is a configuration error. */
  get isNotFound(): boolean {
    return this.details.status === 404 && this.details.code !== 'NoSuchBucket';
  }

  get isStall(): boolean {
    return this.details.code === 'Stalled';
  }

  /** Another request for the same key was in progress. */
  get isConflict(): boolean {
    return this.details.code === 'ConditionalRequestConflict' || this.details.code === 'OperationAborted';
  }

  get isNotImplemented(): boolean {
    return this.details.status === 501 || this.details.code === 'NotImplemented';
  }

  get needsVirtualHost(): boolean {
    return this.details.status !== undefined && NEEDS_VIRTUAL_HOST.test(this.message);
  }

  get isTemporary(): boolean {
    const { status, code = '', isClockCorrected = false } = this.details;
    if (this.isStall || this.isConflict || isClockCorrected || TEMPORARY_CODES.has(code)) return true;
    if (status === undefined) return CONNECTION_CODES.test(code);
    return status === 408 || status === 429 || (status >= 500 && !PERMANENT_STATUSES.has(status));
  }

  withAdvice(advice: string): BucketFailure {
    return new BucketFailure(`${this.message} (${advice})`, this.details);
  }
}

/** @param what the server sent, such as "an HTML page" */
export const notS3 = (what: string, details?: FailureDetails): BucketFailure =>
  new BucketFailure(`the server sent ${what}, which is not an S3 response: check AWS_ENDPOINT_URL and any proxy`, details);

/** A `catch` handler that returns null if the object or upload does not exist, and rethrows any other failure. */
export function unlessNotFound(failure: unknown): null {
  if (failure instanceof BucketFailure && failure.isNotFound) return null;
  throw failure;
}

interface SdkError extends Error {
  readonly code?: string;
  readonly Code?: string;
  readonly Region?: string;
  readonly $metadata?: { readonly httpStatusCode?: number; readonly clockSkewCorrected?: boolean };
  readonly $response?: { readonly headers?: Readonly<Record<string, string>> };
}

/** @param silenceMs the socket timeout of the attempt */
export function failureOf(thrown: unknown, silenceMs: number): BucketFailure {
  if (thrown instanceof BucketFailure) return thrown;
  const { name, message, code, Code, Region, $metadata, $response } = thrown as SdkError;
  const status = $metadata?.httpStatusCode;
  if (status === undefined) {
    const isStall = name === 'TimeoutError' && code === undefined;
    if (isStall) return new BucketFailure(`the server was silent for ${silenceMs / 1_000} s`, { code: 'Stalled' });
    return new BucketFailure(code === undefined || message.includes(code) ? message : `${code}: ${message}`, { code });
  }
  if (status < 300) return notS3(`HTTP ${status} with an unreadable body`);
  const named = $response?.headers?.['x-amz-bucket-region'] ?? Region ?? /expecting '([^']+)'/.exec(message)?.[1];
  const region = status <= 400 && named !== undefined && REGION.test(named) ? named : undefined;
  const text = Code === undefined ? `HTTP ${status}` : `${Code}: ${message}`;
  // While this machine's clock is wrong, the SDK sets the flag on every error, even on that for a missing object.
  const isClockCorrected = status !== 404 && status !== 412 && $metadata?.clockSkewCorrected;
  return new BucketFailure(text, { status, code: Code, region, isClockCorrected });
}
