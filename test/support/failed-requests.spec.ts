import { TriptychError } from '@app/contracts';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { coveredMsOf, errorWithStatus, RequestJudge, statusOf, type FailedRequest } from './failed-requests.js';
import type { Period, Stall } from './stall-monitor.js';

beforeEach(() => void vi.useFakeTimers({ now: 0, toFake: ['Date'] }));
afterEach(() => void vi.useRealTimers());

/** Returns the verdict on a test that lasts a minute. */
async function verdictOn(failures: readonly Partial<FailedRequest>[], stall: Period | null): Promise<string> {
  const stallsIn = ({ fromMs, toMs }: Period): Stall[] =>
    stall!.fromMs <= toMs && stall!.toMs >= fromMs ? [{ cause: 'steal', ...stall! }] : [];
  const judge = new RequestJudge(
    stall && {
      stallsIn: async (period) => stallsIn(period),
      reportedIn: (period) => ({ stalls: stallsIn(period), ownSlowdowns: [] }),
    },
  );
  try {
    for (const failure of failures) await judge.judge([{ fromMs: 10_000, toMs: 10_010, status: 503, what: '', ...failure }]);
    await judge.judge([]);
  } catch {
    return 'failed';
  }
  vi.setSystemTime(60_000);
  try {
    judge.conclude();
    return 'passed';
  } catch (error) {
    return (error as Error).name;
  }
}

const BRIEF = { fromMs: 10_000, toMs: 10_200 };
const LONG = { fromMs: 10_000, toMs: 20_000 };
const instantsAt = (...times: number[]): Period[] => times.map((atMs) => ({ fromMs: atMs, toMs: atMs + 5 }));

it.each([
  [9_900, 9_999, 'failed'],
  [9_500, 10_000, 'passed'],
  [9_400, 10_000, 'failed'],
  [11_200, 11_201, 'passed'],
  [11_201, 11_202, 'failed'],
  [10_000, 13_000, 'failed'],
])('with a stall from 10000 to 10200, a failure from %i to %i: %s', async (fromMs, toMs, verdict) => {
  expect(await verdictOn([{ fromMs, toMs }], BRIEF)).toBe(verdict);
});

it.each([
  [503, 'passed'],
  [504, 'passed'],
  [null, 'passed'],
  [500, 'failed'],
  [502, 'failed'],
  [404, 'failed'],
  [200, 'failed'],
])('a failure with the status %s during a stall: %s', async (status, verdict) => {
  expect(await verdictOn([{ status }], LONG)).toBe(verdict);
});

it('without a monitor, nothing is excused', async () => {
  expect(await verdictOn([{}], null)).toBe('failed');
});

describe('a test whose failures all overlap a stall', () => {
  it.each([
    ['five failures', Array.from({ length: 5 }, () => ({})), 'passed'],
    ['six failures, although each is judged alone', Array.from({ length: 6 }, () => ({})), 'Inconclusive'],
    ['one failure that takes three seconds', [{ toMs: 13_000 }], 'Inconclusive'],
    ['an outage of three seconds that four requests notice', instantsAt(10_000, 11_000, 12_000, 13_000), 'Inconclusive'],
    ['two failures that are far apart', instantsAt(10_000, 19_000), 'passed'],
    ['too many failures, and a 500', [...Array.from({ length: 6 }, () => ({})), { status: 500 }], 'failed'],
  ])('with %s', async (_, failures, verdict) => {
    expect(await verdictOn(failures, LONG)).toBe(verdict);
  });

  it('is inconclusive if stalls cover most of it, unless no request failed', async () => {
    const most = { fromMs: 0, toMs: 40_000 };
    expect(await verdictOn([{}], most)).toBe('Inconclusive');
    vi.setSystemTime(0);
    expect(await verdictOn([], most)).toBe('passed');
  });
});

it('the time that stalls cover counts each moment once, and only within the period', () => {
  const covered = [0, 5_000, 5_100, 9_500].map((fromMs) => ({ fromMs, toMs: fromMs + 200 }));
  expect(coveredMsOf(covered, { fromMs: 1_000, toMs: 10_000 })).toBe(200 + 1_300 + 500);
});

it.each([
  [new Error('GET /', { cause: errorWithStatus(504, 'late') }), 504],
  [new TriptychError('CIRCUIT_OPEN', 'open'), 503],
  [new TriptychError('INTERNAL', 'bug', {}, { cause: errorWithStatus(503, '') }), 500],
  [new DOMException('late', 'TimeoutError'), null],
  [new TypeError('fetch failed', { cause: { code: 'ECONNRESET' } }), null],
  [new TypeError('undefined is not a function'), 500],
])('%s stands for the status %s', (error, status) => {
  expect(statusOf(error)).toBe(status);
});
