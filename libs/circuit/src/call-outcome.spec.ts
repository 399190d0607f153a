import { ERRORS, TriptychError, type ErrorCode } from '@app/contracts';
import { describe, expect, it } from 'vitest';
import { type ErrorVerdict, evidenceOf, judgeByErrorTable, judgeCoordinator } from './call-outcome.js';

describe('an error', () => {
  it.each(Object.keys(ERRORS) as ErrorCode[])('%s means what the error table says', (code) => {
    const verdict = ERRORS[code].breaker === 'ignores' ? 'mistake' : 'failure';
    expect(judgeByErrorTable(new TriptychError(code, 'text'))).toBe(verdict);
  });

  it('unknown to the table is a failure', () => {
    expect(judgeByErrorTable(new Error('text'))).toBe('failure');
    expect(judgeByErrorTable({ breaker: 'ignores' })).toBe('failure');
    expect(judgeByErrorTable(undefined)).toBe('failure');
  });

  it('of another circuit further back proves nothing, except its timeout', () => {
    const verdicts = (['CIRCUIT_OPEN', 'CIRCUIT_SATURATED', 'CIRCUIT_TIMEOUT'] as const).map((code) =>
      judgeByErrorTable(new TriptychError(code, 'text')),
    );
    expect(verdicts).toEqual(['mistake', 'mistake', 'failure']);
  });
});

describe('an error of a coordinator', () => {
  it("means what the table says, except that timeouts are the replicas' or the caller's", () => {
    const ofTime: Partial<Record<ErrorCode, ErrorVerdict>> = {
      STORE_READ_TIMEOUT: 'mistake',
      STORE_WRITE_TIMEOUT: 'mistake',
      DEADLINE_EXCEEDED: 'late',
      WIRE_DEADLINE: 'late',
    };
    for (const code of Object.keys(ERRORS) as ErrorCode[]) {
      const error = new TriptychError(code, 'text');
      expect(judgeCoordinator(error), code).toBe(ofTime[code] ?? judgeByErrorTable(error));
    }
    expect(judgeCoordinator(new Error('text'))).toBe('failure');
  });
});

describe('evidence', () => {
  it('follows from the outcome, and a slow success is bad', () => {
    const outcomes = ['success', 'failure', 'timeout', 'mistake', 'cancelled', 'rejected'] as const;
    expect(outcomes.map((outcome) => evidenceOf(outcome, false))).toEqual(['good', 'bad', 'bad', 'none', 'none', 'none']);
    expect(outcomes.map((outcome) => evidenceOf(outcome, true))).toEqual(['bad', 'bad', 'bad', 'none', 'none', 'none']);
  });
});
