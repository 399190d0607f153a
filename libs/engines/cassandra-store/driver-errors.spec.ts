import { describe, expect, it } from 'vitest';
import { indexError, translateError } from './driver-errors.js';

const noHost = (...why: (string | object)[]) => ({
  name: 'NoHostAvailableError',
  message: 'all hosts failed',
  innerErrors: Object.fromEntries(why.map((inner, at) => [`10.0.0.${at}:9042`, inner])),
});
const DOWN = 'Host considered as DOWN';
const REFUSED = { code: 0x1000, required: 2, alive: 1 };

describe('a failure of the driver', () => {
  it.each([
    ['too few replicas', { code: 0x1000, required: 2, alive: 1 }, 'STORE_QUORUM_UNAVAILABLE', 'STORE_QUORUM_UNAVAILABLE'],
    ['an overloaded coordinator', { code: 0x1001 }, 'STORE_QUORUM_UNAVAILABLE', 'STORE_QUORUM_UNAVAILABLE'],
    [
      'no node that accepts connections',
      noHost({ code: 'ECONNREFUSED' }, REFUSED, DOWN),
      'STORE_QUORUM_UNAVAILABLE',
      'STORE_QUORUM_UNAVAILABLE',
    ],
    [
      'nodes that ended during the call',
      noHost({ code: 'ECONNREFUSED' }, { code: 'ECONNRESET' }),
      'STORE_READ_TIMEOUT',
      'STORE_WRITE_TIMEOUT',
    ],
    [
      'a node that ended during the call, and refusals by the others',
      noHost({ isSocketError: true }, REFUSED),
      'STORE_QUORUM_UNAVAILABLE',
      'STORE_WRITE_TIMEOUT',
    ],
    ['a client that waited too long', { name: 'OperationTimedOutError' }, 'STORE_READ_TIMEOUT', 'STORE_WRITE_TIMEOUT'],
    ['anything else', new Error('line 1:0 no viable alternative'), 'STORE_FAILED', 'STORE_FAILED'],
  ])('after %s is known by what the caller may assume', (_, error, read, write) => {
    expect([translateError(error, 'read').code, translateError(error, 'write').code]).toEqual([read, write]);
  });

  it('keeps the numbers of replicas', () => {
    expect(translateError(noHost(DOWN, REFUSED), 'read').details).toEqual({ needed: 2, alive: 1 });
    expect(translateError({ code: 0x1000, required: 2, alive: 1 }, 'write').details).toEqual({ needed: 2, alive: 1 });
    expect(translateError({ code: 0x1100, blockFor: 2, received: 1 }, 'write')).toMatchObject({
      code: 'STORE_WRITE_TIMEOUT',
      applied: 'unknown',
      details: { required: 2, acknowledged: 1 },
    });
  });
});

it.each([
  [
    'is missing',
    { code: 0x2200, message: 'Cannot execute this query ... use ALLOW FILTERING' },
    /^INDEX_NOT_READY .*run: CREATE INDEX$/,
  ],
  ['has been dropped', noHost({ code: 0x2500 }, DOWN), /^INDEX_NOT_READY .*run: CREATE INDEX$/],
  ['is being built', { code: 0x1300 }, /^INDEX_NOT_READY .*still being built/],
  ['has no reachable node', noHost(DOWN), /^STORE_QUORUM_UNAVAILABLE/],
])('a query says that its index %s', (_, cause, expected) => {
  const { code, message } = indexError(translateError(cause, 'read'), 'CREATE INDEX');
  expect(`${code} ${message}`).toMatch(expected);
});
