/** The driver's failures as ours, so that callers know what they may assume. */
import { TriptychError } from '@app/contracts';

/** Codes of the native protocol. */
const UNAVAILABLE = 0x1000;
const OVERLOADED = 0x1001;
const BOOTSTRAPPING = 0x1002;
const WRITE_TIMEOUT = 0x1100;
const READ_TIMEOUT = 0x1200;
const READ_FAILURE = 0x1300;
const WRITE_FAILURE = 0x1500;

interface DriverError {
  readonly name?: string;
  readonly message?: string;
  readonly code?: number | string;
  readonly required?: number;
  readonly alive?: number;
  readonly received?: number;
  readonly blockFor?: number;
  /** Of a lost connection: it was lost before. */
  readonly requestNotWritten?: boolean;
  /** Of a call that no node has answered: why, for each of them. A text for those that were known to be down. */
  readonly innerErrors?: Readonly<Record<string, DriverError | string>>;
}

/** Refusals, and errors of the network that come before anything was sent. */
const NOT_DONE = new Set<unknown>([
  UNAVAILABLE,
  OVERLOADED,
  BOOTSTRAPPING,
  'ECONNREFUSED',
  'EHOSTUNREACH',
  'ENETUNREACH',
  'ENOTFOUND',
  'EAI_AGAIN',
]);

/** @param kind of the call: a write whose answer is missing may have taken effect */
export function faultOf(cause: unknown, kind: 'read' | 'write'): TriptychError {
  const error = (cause ?? {}) as DriverError;
  const message = `Cassandra: ${error.message ?? String(cause)}`;
  const fail = (code: ConstructorParameters<typeof TriptychError>[0], details = {}): TriptychError =>
    new TriptychError(code, message, details, { cause });
  const answered = { required: error.blockFor ?? 0, acknowledged: error.received ?? 0 };
  switch (error.code) {
    case UNAVAILABLE:
      return fail('STORE_QUORUM_UNAVAILABLE', { needed: error.required ?? 0, alive: error.alive ?? 0 });
    case OVERLOADED:
    case BOOTSTRAPPING:
      return fail('STORE_QUORUM_UNAVAILABLE', { needed: 1, alive: 0 });
    case READ_TIMEOUT:
    case READ_FAILURE:
      return fail('STORE_READ_TIMEOUT', answered);
    case WRITE_TIMEOUT:
    case WRITE_FAILURE:
      return fail('STORE_WRITE_TIMEOUT', answered);
  }
  const unanswered = kind === 'read' ? 'STORE_READ_TIMEOUT' : 'STORE_WRITE_TIMEOUT';
  if (error.name === 'NoHostAvailableError') {
    const tried = Object.values(error.innerErrors ?? {}).filter((inner) => typeof inner !== 'string');
    const refusal = tried.find(({ code }) => code === UNAVAILABLE);
    // A node that was lost may have done what another one refused.
    const isKnown =
      tried.every(({ code, requestNotWritten }) => NOT_DONE.has(code) || requestNotWritten === true) ||
      (kind === 'read' && refusal !== undefined);
    return isKnown
      ? fail('STORE_QUORUM_UNAVAILABLE', { needed: refusal?.required ?? 1, alive: refusal?.alive ?? 0 })
      : fail(unanswered);
  }
  if (error.name === 'OperationTimedOutError') return fail(unanswered);
  // A refused statement (its syntax, the schema, permissions) changes nothing, and a lost connection leaves it open. Both count as a failure.
  return fail('STORE_FAILED');
}
