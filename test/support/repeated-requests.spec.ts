import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import supertest from 'supertest';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { excusedMsOf, expectNoFailures, takeSummary } from './failed-requests.js';
import { patientFetch, patientRequest } from './patient-requests.js';
import { StallWitness, type Period } from './stall-witness.js';
import { strictCall, strictly, strictRequest } from './strict-requests.js';

let stalls: Period[];
beforeEach(() => {
  stalls = [];
  takeSummary();
  const stallsIn = async ({ fromMs, toMs }: Period) => stalls.filter((stall) => stall.fromMs <= toMs && stall.toMs >= fromMs);
  const start = vi.spyOn(StallWitness, 'start').mockResolvedValue({ stallsIn } as unknown as StallWitness);
  return () => start.mockRestore();
});

/** Responds with each status in turn. Only the first response has a retry token. */
async function serve(...statuses: number[]): Promise<{ url: string; seen: string[] }> {
  const seen: string[] = [];
  const server = createServer((request, response) => {
    void text(request).then((body) => {
      const hasToken = seen.push(`${request.headers['retry-token']?.toString() ?? '-'} ${body}`.trim()) === 1;
      response.writeHead(statuses.shift()!, { 'content-type': 'application/json', ...(hasToken && { 'retry-token': 't' }) });
      response.end('{}');
    });
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, seen };
}

it('a write is repeated with its retry token until its result is definite', async () => {
  const { url, seen } = await serve(504, 503, 404);
  expect((await patientFetch(url, { method: 'PUT' })).status).toBe(404);
  expect(seen).toEqual(['-', 't', 't']);
  expect(takeSummary()).toContain('2 repeats of patient requests');
  expect(takeSummary()).toBeNull();
});

it('a batch is repeated with its retry token in the body, and any other failure is not repeated', async () => {
  const { url, seen } = await serve(504, 500);
  await expect(patientRequest(() => supertest(url).post('/').send({ clear: true }))).rejects.toThrow('expected 200, got 500');
  expect(seen).toEqual(['- {"clear":true}', '- {"clear":true,"retryToken":"t"}']);
});

describe('a strict request', () => {
  it('fails on an outage without a stall, however short', async () => {
    const { url, seen } = await serve(503, 504, 200);
    await expect(strictly(() => fetch(url))).rejects.toThrow(/overlap no stall of the machine:\n.* 503 \{\}$/);
    await expect(strictRequest(() => supertest(url).get('/'))).rejects.toThrow('504 {}');
    await expect(strictCall(() => Promise.reject(new Error('no quorum')))).rejects.toThrow(/no stall[^]*no quorum/);
    expect(seen).toHaveLength(2);
  });

  it('is repeated and counted while the machine stalls', async () => {
    stalls = [{ fromMs: 0, toMs: Infinity }];
    const { url, seen } = await serve(504, 503, 200);
    await strictRequest(() => supertest(url).put('/'));
    expect(seen).toEqual(['-', 't', 't']);
    expect(takeSummary()).toContain('2 excused by a stall');
  });

  it('fails on an outage that outlasts the stall', async () => {
    stalls = [{ fromMs: 0, toMs: Infinity }];
    const { url, seen } = await serve(503, 503, 200);
    const send = () => {
      if (seen.length === 1) stalls = [];
      return fetch(url);
    };
    await expect(strictly(send)).rejects.toThrow('no stall');
    expect(takeSummary()).toContain('1 excused by a stall');
  });
});

it.each([
  { fromMs: 9_000, toMs: 9_999, isExcused: false },
  { fromMs: 9_000, toMs: 10_000, isExcused: true },
  { fromMs: 11_200, toMs: 11_201, isExcused: true },
  { fromMs: 0, toMs: 20_000, isExcused: false },
  { fromMs: 11_201, toMs: 20_000, isExcused: false },
])('a stall from 10000 to 10200 excuses a failure from $fromMs to $toMs: $isExcused', async ({ isExcused, ...period }) => {
  stalls = [{ fromMs: 10_000, toMs: 10_200 }];
  const [verdict] = await Promise.allSettled([expectNoFailures([{ ...period, what: '503' }])]);
  expect(verdict.status).toBe(isExcused ? 'fulfilled' : 'rejected');
});

it('the time that stalls cover counts each moment once, and only within the period', () => {
  const covered = [0, 5_000, 5_100, 9_500].map((fromMs) => ({ fromMs, toMs: fromMs + 200 }));
  expect(excusedMsOf(covered, { fromMs: 1_000, toMs: 10_000 })).toBe(200 + 1_300 + 500);
});
