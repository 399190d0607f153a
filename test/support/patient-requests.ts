/**
 * Requests for tests whose subject is not availability. On a busy machine, a healthy cluster can shed a request or miss its deadline.
 * These functions then repeat the request as a device would, so that a test judges the first response with a definite result.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type supertest from 'supertest';

const PATIENCE_MS = 30_000;
const PAUSE_MS = 100;

/**
 * Repeats a request after a 503 or a 504. Returns the last response if they do not end.
 * @param mayRepeat limits the failures that are repeated
 */
export async function untilServed<Reply extends { readonly status: number }>(
  send: () => PromiseLike<Reply>,
  mayRepeat: (reply: Reply) => boolean = () => true,
): Promise<Reply> {
  const deadlineMs = performance.now() + PATIENCE_MS;
  for (; ; await delay(PAUSE_MS)) {
    const reply = await send();
    if (![503, 504].includes(reply.status) || !mayRepeat(reply) || performance.now() > deadlineMs) return reply;
  }
}

/** Like `untilServed`, but passes the latest retry token to each attempt. */
function untilDefinite<Reply extends { readonly status: number }>(
  send: (retryToken: string | null) => PromiseLike<Reply>,
  retryTokenOf: (reply: Reply) => string | null | undefined,
): Promise<Reply> {
  let retryToken: string | null = null;
  return untilServed(async () => {
    const reply = await send(retryToken);
    retryToken = retryTokenOf(reply) ?? retryToken;
    return reply;
  });
}

export function patientFetch(
  url: string,
  { method = 'GET', headers = {} }: { readonly method?: string; readonly headers?: Readonly<Record<string, string>> } = {},
): Promise<Response> {
  return untilDefinite(
    (token) => fetch(url, { method, headers: { ...headers, ...(token !== null && { 'retry-token': token }) } }),
    (response) => response.headers.get('retry-token'),
  );
}

/**
 * @param request builds each attempt. A batch gets its retry token in the body, and any other request in the header.
 * @throws Error unless the definite response has this status
 */
export async function patientRequest(request: () => supertest.Test, status = 200): Promise<supertest.Response> {
  const send = (retryToken: string | null): supertest.Test => {
    const test = request();
    if (retryToken === null) return test;
    return test.method === 'POST' ? test.send({ retryToken }) : test.set('Retry-Token', retryToken);
  };
  const response = await untilDefinite<supertest.Response>(
    send,
    ({ headers, body }) => body.retryToken ?? headers['retry-token'],
  );
  if (response.status !== status) throw new Error(`expected ${status}, got ${response.status} ${response.text}`);
  return response;
}
