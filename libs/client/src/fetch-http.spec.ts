import { SimClock } from '@app/time';
import { describe, expect, it } from 'vitest';
import type { HttpResult } from './core/index.js';
import { fetchHttp } from './fetch-http.js';
import type { TokenSource } from './token-holder.js';
import type { FetchInit } from './platform.js';

const GET = { method: 'GET', path: '/v1/films', headers: { consistency: 'one' } } as const;

function scene(reply: (init: FetchInit, count: number) => Response | Promise<Response>, token?: TokenSource) {
  const sent: (FetchInit & { readonly url: string })[] = [];
  const clock = new SimClock();
  const http = fetchHttp(
    ['http://a', 'http://b/triptych'],
    async (url, init) => {
      sent.push({ ...init, url });
      return reply(init, sent.length);
    },
    clock,
    token,
  );
  const ask = (request: Parameters<typeof http.send>[1] = GET) =>
    new Promise<HttpResult>((resolve) => void http.send(1, request, resolve));
  return { http, sent, ask, clock };
}

describe('a request over fetch', () => {
  it('goes to its gateway, with JSON if it has a body, and gives status, headers and text', async () => {
    const { sent, ask } = scene(() => new Response('{"id":"ä"}', { status: 201, headers: { 'Session-Token': 't' } }));
    expect(await ask()).toMatchObject({ kind: 'answer', status: 201, headers: { 'session-token': 't' }, body: '{"id":"ä"}' });
    await ask({ ...GET, method: 'PUT', body: '{}' });
    expect(sent).toMatchObject([
      { url: 'http://b/triptych/v1/films', method: 'GET', headers: { consistency: 'one' } },
      { method: 'PUT', headers: { 'content-type': 'application/json' }, body: '{}' },
    ]);
    expect(sent[0]!.headers).not.toHaveProperty('content-type');
  });

  it('says whether it was certainly not sent', async () => {
    const failing = (error: Error) => scene(() => Promise.reject(error)).ask();
    expect(await failing(new TypeError('Failed to fetch'))).toEqual({ kind: 'lost', reason: 'Failed to fetch' });
    expect(await failing(Object.assign(new TypeError('fetch failed'), { cause: { code: 'ECONNREFUSED' } }))).toMatchObject({
      kind: 'not-sent',
    });
  });

  it('can be cancelled', async () => {
    const { http, sent } = scene(
      ({ signal }) =>
        new Promise((_, reject) => (signal as AbortSignal).addEventListener('abort', () => reject(new Error('aborted')))),
    );
    const cancel = http.send(0, GET, () => expect.unreachable('it was cancelled'));
    await new Promise(setImmediate);
    cancel();
    expect(sent[0]!.signal.aborted).toBe(true);
    await new Promise(setImmediate);
  });
});

describe('a bearer token', () => {
  const accepts =
    (token: string) =>
    ({ headers }: FetchInit) =>
      new Response('{}', { status: headers['authorization'] === `Bearer ${token}` ? 200 : 401 });

  it('is asked for once, and again when it is refused', async () => {
    const tokens = ['first', 'second', 'third'];
    let valid = 'first';
    const { sent, ask } = scene(
      (init) => accepts(valid)(init),
      async () => tokens.shift(),
    );
    await Promise.all([ask(), ask()]);
    expect([sent.length, tokens.length]).toEqual([2, 2]);
    valid = 'second';
    // Both requests share the new token.
    expect(await Promise.all([ask(), ask()])).toMatchObject([{ status: 200 }, { status: 200 }]);
    expect(tokens).toEqual(['third']);
    // If the new one is refused too, the caller hears of it.
    valid = 'none';
    expect(await ask()).toMatchObject({ status: 401 });
    expect(sent).toHaveLength(8);
  });

  it.each([
    ['GET', [200, 200], 4],
    ['POST', [403, 200], 3],
  ] as const)('is asked for again after a 403, with which a guard rejects a custom %s', async (method, statuses, count) => {
    let valid = 'first';
    const { http, sent } = scene(
      ({ headers }) => new Response('{}', { status: headers['authorization'] === `Bearer ${valid}` ? 200 : 403 }),
      () => valid,
    );
    const ask = () => new Promise((resolve) => http.send(0, { ...GET, method, redirect: 'manual' }, resolve));
    await ask();
    valid = 'second';
    expect([await ask(), await ask()]).toMatchObject(statuses.map((status) => ({ status })));
    expect(sent).toHaveLength(count);
  });

  it('that cannot be had means that nothing was sent, and is asked for again', async () => {
    let attempts = 0;
    const { sent, ask } = scene(accepts('t'), () => {
      if (++attempts === 1) throw new Error('sign-in needed');
      return 't';
    });
    expect(await ask()).toEqual({ kind: 'not-sent', reason: 'the token function failed: sign-in needed' });
    expect(sent).toEqual([]);
    expect(await ask()).toMatchObject({ status: 200 });
  });

  it('that does not come within 5 seconds is asked for again, and by nobody twice', async () => {
    let attempts = 0;
    const { sent, ask, clock } = scene(accepts('t'), () => (++attempts === 1 ? new Promise(() => {}) : 't'));
    void ask();
    await new Promise(setImmediate);
    clock.advance(4_999);
    void ask();
    await new Promise(setImmediate);
    expect([attempts, sent.length]).toEqual([1, 0]);
    clock.advance(1);
    expect(await Promise.all([ask(), ask()])).toMatchObject([{ status: 200 }, { status: 200 }]);
    // One that came in time is kept.
    clock.advance(60_000);
    expect(await ask()).toMatchObject({ status: 200 });
    expect([attempts, clock.pending]).toEqual([2, 0]);
  });
});

describe('a stream over fetch', () => {
  const open = (reply: () => Response) =>
    new Promise<unknown[]>((resolve) => {
      const heard: unknown[] = [];
      scene(reply).http.open(0, GET, {
        opened: ({ zone }) => void heard.push(`opened ${zone}`),
        text: (piece) => void heard.push(piece),
        ended: (result) => resolve([...heard, result]),
      });
    });

  it('gives its text in pieces, with characters that are split between them', async () => {
    const bytes = new TextEncoder().encode('aäb');
    const body = () =>
      new ReadableStream({
        start(stream) {
          stream.enqueue(bytes.slice(0, 2));
          stream.enqueue(bytes.slice(2));
          stream.close();
        },
      });
    expect(await open(() => new Response(body(), { headers: { zone: 'a' } }))).toEqual(['opened a', 'a', 'äb', null]);
  });

  it('that is refused gives the answer, and one that cannot be read says so', async () => {
    expect(await open(() => new Response('busy', { status: 503 }))).toMatchObject([
      { kind: 'answer', status: 503, body: 'busy' },
    ]);
    const old = Object.defineProperty(new Response('x'), 'body', { value: undefined });
    expect(await open(() => old)).toEqual(['unreadable']);
  });
});
