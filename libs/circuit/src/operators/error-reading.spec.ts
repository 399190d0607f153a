import { ERRORS, InvariantViolation, TriptychError, type ErrorCode } from '@app/contracts';
import { describe, expect, it } from 'vitest';
import { isTransient, isUnavailable, keepDoubt, mayHaveApplied } from './error-reading.js';

const ofCode = (code: ErrorCode) => new TriptychError(code, code);
/** In the same order as the error table. */
const MISTAKES: readonly ErrorCode[] = [
  'REQUEST_INVALID',
  'LEVEL_UNKNOWN',
  'LEVEL_NEEDS_REGIONS',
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
  'NEIGHBOUR_NOT_FOUND',
  'LIST_FULL',
  'POSITION_EXHAUSTED',
  'STORE_VALUE_TOO_LARGE',
  'MEMBERSHIP_REFUSED',
  'WIRE_FRAME_TOO_LARGE',
];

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

  it('that is a bug of ours is neither retried nor covered by a fallback', () => {
    const bug = new InvariantViolation('broken');
    expect([isTransient(bug), isUnavailable(bug)]).toEqual([false, false]);
  });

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
