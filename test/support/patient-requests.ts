/**
 * Requests for setup steps, and for tests whose subject is not availability. They are repeated after every failure but a 500, so that
 * a test judges the first definite result. The repeats are counted. A test that claims availability uses strict-requests.ts instead.
 */
import type supertest from 'supertest';
import { current } from './failed-requests.js';
import { repeatCall, repeatRequest, repeatTest, repeatWithToken, type Reply } from './repeated-requests.js';

const count = (): number => current.judge.counts.repeats++;

export const untilServed = <R extends Reply>(send: () => PromiseLike<R>, mayRepeat?: (reply: R) => boolean): Promise<R> =>
  repeatRequest(count, send, mayRepeat);

export const patientCall = <Result>(call: () => Promise<Result>, patienceMs?: number): Promise<Result> =>
  repeatCall(count, call, patienceMs);

export const patientRequest = (request: () => supertest.Test, status = 200): Promise<supertest.Response> =>
  repeatTest(count, request, status);

export function patientFetch(
  url: string,
  { method = 'GET', headers = {} }: { readonly method?: string; readonly headers?: Readonly<Record<string, string>> } = {},
): Promise<Response> {
  return repeatWithToken(
    count,
    (token) => fetch(url, { method, headers: { ...headers, ...(token !== null && { 'retry-token': token }) } }),
    (response) => response.headers.get('retry-token'),
  );
}
