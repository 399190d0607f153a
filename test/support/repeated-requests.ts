/** Repeats a failed request as a device would. patient-requests.ts and strict-requests.ts decide whether that is allowed. */
import { setTimeout as delay } from 'node:timers/promises';
import type supertest from 'supertest';
import { statusOf, type FailedRequest } from './failed-requests.js';

const PATIENCE_MS = 30_000;
const PAUSE_MS = 100;

export interface Reply {
  readonly status: number;
  /** The body, if this is a string. */
  readonly text?: unknown;
}

/** Called before each repeat. Throws to forbid it. */
export type BeforeRepeat = (failure: FailedRequest) => unknown;

type Failure = Pick<FailedRequest, 'status' | 'what'>;

/** Returns the first result that is not a failure, or the last one if the failures do not end. */
async function repeat<Result>(
  beforeRepeat: BeforeRepeat,
  attempt: () => PromiseLike<Result>,
  failureOf: (result: Result) => Promise<Failure | null> | Failure | null,
  patienceMs = PATIENCE_MS,
): Promise<Result> {
  const deadlineMs = performance.now() + patienceMs;
  for (; ; await delay(PAUSE_MS)) {
    const fromMs = Date.now();
    const result = await attempt();
    const failure = await failureOf(result);
    if (failure === null || performance.now() > deadlineMs) return result;
    await beforeRepeat({ fromMs, toMs: Date.now(), ...failure });
  }
}

/**
 * Repeats a request after a 503 or a 504. Returns the last response if they do not end.
 * @param mayRepeat limits the failures that are repeated
 */
export function repeatRequest<R extends Reply>(
  beforeRepeat: BeforeRepeat,
  send: () => PromiseLike<R>,
  mayRepeat: (reply: R) => boolean = () => true,
): Promise<R> {
  return repeat(beforeRepeat, send, async (reply) => {
    if (![503, 504].includes(reply.status) || !mayRepeat(reply)) return null;
    const body = reply instanceof Response ? await reply.clone().text() : reply.text;
    return { status: reply.status, what: `${reply.status} ${typeof body === 'string' ? body : ''}` };
  });
}

const isBug = ({ code, status }: { code?: unknown; status?: unknown }): boolean => code === 'INTERNAL' || status === 500;

/** Repeats a call that rejects, unless the product reports a bug. Rejects with the last error if the errors do not end. */
export async function repeatCall<Result>(
  beforeRepeat: BeforeRepeat,
  call: () => Promise<Result>,
  patienceMs?: number,
): Promise<Result> {
  const [outcome] = await repeat(
    beforeRepeat,
    () => Promise.allSettled([call()]),
    ([settled]) =>
      settled.status === 'rejected' && !isBug(settled.reason)
        ? { status: statusOf(settled.reason), what: String(settled.reason) }
        : null,
    patienceMs,
  );
  if (outcome.status === 'rejected') throw outcome.reason;
  return outcome.value;
}

/** Like `repeatRequest`, but passes the latest retry token to each attempt. */
export function repeatWithToken<R extends Reply>(
  beforeRepeat: BeforeRepeat,
  send: (retryToken: string | null) => PromiseLike<R>,
  retryTokenOf: (reply: R) => string | null | undefined,
): Promise<R> {
  let retryToken: string | null = null;
  return repeatRequest(beforeRepeat, async () => {
    const reply = await send(retryToken);
    retryToken = retryTokenOf(reply) ?? retryToken;
    return reply;
  });
}

/**
 * @param request builds each attempt. A batch gets its retry token in the body, and any other request in the header.
 * @throws Error unless the definite response has this status
 */
export async function repeatTest(
  beforeRepeat: BeforeRepeat,
  request: () => supertest.Test,
  status: number,
): Promise<supertest.Response> {
  const send = (retryToken: string | null): supertest.Test => {
    const test = request();
    if (retryToken === null) return test;
    return test.method === 'POST' ? test.send({ retryToken }) : test.set('Retry-Token', retryToken);
  };
  const response = await repeatWithToken<supertest.Response>(
    beforeRepeat,
    send,
    ({ headers, body }) => body.retryToken ?? headers['retry-token'],
  );
  if (response.status !== status) throw new Error(`expected ${status}, got ${response.status} ${response.text}`);
  return response;
}
