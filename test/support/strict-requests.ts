/** Requests for tests that claim availability. A failure is repeated only if a stall explains it, and otherwise throws. */
import type supertest from 'supertest';
import { current, expectNoFailures, type FailedRequest } from './failed-requests.js';
import { type BeforeRepeat, repeatCall, repeatRequest, repeatTest, type Reply } from './repeated-requests.js';

function onlyAfterStall(): BeforeRepeat {
  current.judge.counts.claims++;
  return (failure: FailedRequest) => expectNoFailures([failure]);
}

export const strictly = <R extends Reply>(send: () => PromiseLike<R>): Promise<R> => repeatRequest(onlyAfterStall(), send);

export const strictCall = <Result>(call: () => Promise<Result>): Promise<Result> => repeatCall(onlyAfterStall(), call);

export const strictRequest = (request: () => supertest.Test, status = 200): Promise<supertest.Response> =>
  repeatTest(onlyAfterStall(), request, status);
