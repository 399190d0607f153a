/** Translates the driver's errors into TriptychErrors, which tell the caller whether a write may have been applied. */
import { TriptychError } from '@app/contracts';

/** Error codes of the native protocol. */
const UNAVAILABLE = 0x1000;
const OVERLOADED = 0x1001;
const BOOTSTRAPPING = 0x1002;
const WRITE_TIMEOUT = 0x1100;
const READ_TIMEOUT = 0x1200;
const READ_FAILURE = 0x1300;
const WRITE_FAILURE = 0x1500;
const INVALID = 0x2200;
const UNPREPARED = 0x2500;
/** The protocol has no code for a missing table or column. Cassandra 4 and later use the first wording. */
const NO_TABLE = /^table \S+ does not exist|^unconfigured table|^Undefined column name fields/;

/** The driver's protocol version does not say why a replica failed a read. */
const READ_FAILURE_ADVICE = "if Cassandra's log reports tombstones, the list has had too many removals, so clear the list";

interface DriverError {
  readonly name?: string;
  readonly message?: string;
  readonly code?: number | string;
  readonly required?: number;
  readonly alive?: number;
  readonly received?: number;
  readonly blockFor?: number;
  /** Set if the connection was lost before the request was sent. */
  readonly requestNotWritten?: boolean;
  /** If all nodes failed, the error for each node. The value is a string for nodes that were already known to be down. */
  readonly innerErrors?: Readonly<Record<string, DriverError | string>>;
}

/** Errors which guarantee that nothing was applied: rejections, and network errors that occur before sending. */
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

/** @param kind the kind of request, because a write without a response may have been applied */
export function translateError(cause: unknown, kind: 'read' | 'write'): TriptychError {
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
      return fail('STORE_READ_TIMEOUT', answered);
    case READ_FAILURE:
      return new TriptychError('STORE_READ_TIMEOUT', `${message}: ${READ_FAILURE_ADVICE}`, answered, { cause });
    case WRITE_TIMEOUT:
    case WRITE_FAILURE:
      return fail('STORE_WRITE_TIMEOUT', answered);
  }
  if (error.code === INVALID && NO_TABLE.test(error.message ?? ''))
    return new TriptychError(
      'STORE_TABLE_UNKNOWN',
      `${message}: start one gateway with TRIPTYCH_CASSANDRA_SCHEMA=create`,
      {},
      { cause },
    );
  const unanswered = kind === 'read' ? 'STORE_READ_TIMEOUT' : 'STORE_WRITE_TIMEOUT';
  if (error.name === 'NoHostAvailableError') {
    const tried = Object.values(error.innerErrors ?? {}).filter((inner) => typeof inner !== 'string');
    const refusal = tried.find(({ code }) => code === UNAVAILABLE);
    // Even if one node rejected a write, another node may have applied it before losing its connection.
    const isKnown =
      tried.every(({ code, requestNotWritten }) => NOT_DONE.has(code) || requestNotWritten === true) ||
      (kind === 'read' && refusal !== undefined);
    return isKnown
      ? fail('STORE_QUORUM_UNAVAILABLE', { needed: refusal?.required ?? 1, alive: refusal?.alive ?? 0 })
      : fail(unanswered);
  }
  if (error.name === 'OperationTimedOutError') return fail(unanswered);
  // Two kinds of error remain. A rejected statement (syntax, schema, permissions) changes nothing. After a lost connection, the
  // outcome is unknown.
  return fail('STORE_FAILED');
}

/**
 * Recognizes the errors of a query whose index is missing or incomplete.
 * @param error from `translateError`
 * @param statement creates the index
 */
export function indexError(error: TriptychError, statement: string): TriptychError {
  const { code, message = '', innerErrors = {} } = (error.cause ?? {}) as DriverError;
  const notReady = (text: string): TriptychError =>
    new TriptychError('INDEX_NOT_READY', `Cassandra: ${text}`, {}, { cause: error.cause });
  // Once the index is dropped, the driver cannot prepare the query again, but reports only that it is unprepared.
  const tried = Object.values(innerErrors).filter((inner) => typeof inner !== 'string');
  const isDropped = tried.length > 0 && tried.every((inner) => inner.code === UNPREPARED);
  if (isDropped || (code === INVALID && message.includes('ALLOW FILTERING')))
    return notReady(`the table has no index. An operator must run: ${statement}`);
  if (code !== READ_FAILURE) return error;
  return notReady("the index is still being built, or the replicas cannot read it. If this lasts, see Cassandra's log");
}
