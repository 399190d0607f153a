import { ERRORS, InvariantViolation, TriptychError, type ErrorCode } from '@app/contracts';
import { runInNewContext } from 'node:vm';
import { HttpException, NotFoundException } from '@nestjs/common';
import { judgeByErrorTable } from '../call-outcome.js';
import { describe, expect, it } from 'vitest';
import { isProgrammingError, isTransient, isUnavailable, keepDoubt, mayHaveApplied } from './error-reading.js';

const ofCode = (code: ErrorCode) => new TriptychError(code, code);
/** In the same order as the error table. */
const MISTAKES: readonly ErrorCode[] = [
  'REQUEST_INVALID',
  'LEVEL_UNKNOWN',
  'LEVEL_NOT_ALLOWED',
  'SESSION_TOKEN_INVALID',
  'RETRY_TOKEN_INVALID',
  'CURSOR_INVALID',
  'AUTHENTICATION_REQUIRED',
  'ACCESS_DENIED',
  'BODY_TOO_LARGE',
  'MEDIA_TYPE_UNSUPPORTED',
  'METHOD_NOT_ALLOWED',
  'ROUTE_UNKNOWN',
  'ITEM_NOT_FOUND',
  'REQUEST_CONFLICT',
  'PRECONDITION_FAILED',
  'WRITE_EXPIRED',
  'NEIGHBOUR_NOT_FOUND',
  'LIST_FULL',
  'POSITION_EXHAUSTED',
  'STORE_VALUE_TOO_LARGE',
  'MEMBERSHIP_REFUSED',
  'WIRE_FRAME_TOO_LARGE',
];

const readingOf = (error: unknown) => [isTransient(error), isUnavailable(error), judgeByErrorTable(error)];

function thrownBy(action: () => unknown): unknown {
  try {
    action();
  } catch (error) {
    return error;
  }
  throw new Error('nothing was thrown');
}

describe('an error', () => {
  it('is worth a retry if the table counts it against the dependency, or does not know it', () => {
    for (const [code, { breaker }] of Object.entries(ERRORS)) {
      expect(isTransient(ofCode(code as ErrorCode)), code).toBe(breaker === 'counts');
    }
    expect(isTransient(new Error('from a library'))).toBe(true);
  });

  it('allows a fallback unless it is a mistake', () => {
    const codes = Object.keys(ERRORS) as ErrorCode[];
    expect(codes.filter((code) => !isUnavailable(ofCode(code)))).toEqual(MISTAKES);
  });

  it.each([
    new InvariantViolation('broken'),
    new TypeError('x is not a function'),
    new ReferenceError('x is not defined'),
    new RangeError('Invalid array length'),
    thrownBy(() => new RegExp(['('].join())),
    thrownBy(() => Buffer.from(undefined as never)),
    thrownBy(() => runInNewContext('null.x')),
  ])('that is a bug is not retried, covered by a fallback or counted by a circuit: %s', (bug) => {
    expect(isProgrammingError(bug)).toBe(true);
    expect(readingOf(bug)).toEqual([false, false, 'mistake']);
  });

  it.each([
    new TypeError('fetch failed', { cause: new Error('connect ECONNREFUSED') }),
    thrownBy(() => Buffer.alloc(1).readUInt32BE(0)),
    thrownBy(() => JSON.parse('<html>')),
    thrownBy(() => JSON.parse('')),
    { name: 'TypeError', message: 'sent by another process' },
    new HttpException('down', 500),
    new HttpException('moved', 399),
    { status: 404 },
    null,
  ])('that the dependency may have caused is a failure: %s', (error) => {
    expect(isProgrammingError(error)).toBe(false);
    expect(readingOf(error)).toEqual([true, true, 'failure']);
  });

  it.each([
    new NotFoundException(),
    new HttpException('bad', 400),
    { getStatus: (): number => 499, getResponse: (): string => 'another copy' },
  ])("that is a 4xx HttpException is the caller's mistake: %s", (error) =>
    expect(readingOf(error)).toEqual([false, false, 'mistake']),
  );

  it('may have taken effect if the table says so, or does not know it', () => {
    expect(mayHaveApplied(ofCode('WIRE_UNREACHABLE'))).toBe(false);
    expect(mayHaveApplied(ofCode('CIRCUIT_TIMEOUT'))).toBe(true);
    expect(mayHaveApplied(new Error('from a library'))).toBe(true);
  });

  it('of a later attempt does not hide that an earlier one may have taken effect', () => {
    const [no, unknown] = [ofCode('CIRCUIT_OPEN'), ofCode('CIRCUIT_TIMEOUT')];
    const [laterNo, laterUnknown] = [ofCode('WIRE_UNREACHABLE'), ofCode('WIRE_CONNECTION_LOST')];
    expect(keepDoubt(unknown, laterNo)).toBe(unknown);
    expect(keepDoubt(unknown, laterUnknown)).toBe(laterUnknown);
    expect(keepDoubt(no, laterNo)).toBe(laterNo);
    expect(keepDoubt(no, laterUnknown)).toBe(laterUnknown);
  });
});
