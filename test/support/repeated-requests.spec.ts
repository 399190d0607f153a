import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import supertest from 'supertest';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { current, RequestJudge } from './failed-requests.js';
import { patientFetch, patientRequest } from './patient-requests.js';
import type { Stall } from './stall-monitor.js';
import { strictCall, strictly, strictRequest } from './strict-requests.js';

let stalls: Stall[];
beforeEach(() => {
  stalls = [];
  const { judge } = current;
  current.judge = new RequestJudge({ stallsIn: async () => stalls, reportedIn: () => ({ stalls, ownSlowdowns: [] }) });
  return () => void (current.judge = judge);
});

const ENDLESS: Stall = { cause: 'steal', fromMs: 0, toMs: Infinity };
const summary = (): string | null => current.judge.conclude();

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
  expect(summary()).toContain('2 repeats of patient requests');
});

it('a batch is repeated with its retry token in the body, and any other failure is not repeated', async () => {
  const { url, seen } = await serve(504, 500);
  await expect(patientRequest(() => supertest(url).post('/').send({ clear: true }))).rejects.toThrow('expected 200, got 500');
  expect(seen).toEqual(['- {"clear":true}', '- {"clear":true,"retryToken":"t"}']);
});

describe('a strict request', () => {
  it('fails on an outage without a stall, however short', async () => {
    const { url, seen } = await serve(503, 504, 200);
    await expect(strictly(() => fetch(url))).rejects.toThrow(
      /no stall of the machine explains 1 of 1 .*\n.* 503 \{\} \[no stall\]$/,
    );
    await expect(strictRequest(() => supertest(url).get('/'))).rejects.toThrow('504 {}');
    await expect(strictCall(() => Promise.reject(new Error('no quorum')))).rejects.toThrow(/no stall[^]*no quorum/);
    expect(seen).toHaveLength(2);
  });

  it('is repeated and counted while the machine stalls', async () => {
    stalls = [ENDLESS];
    const { url, seen } = await serve(504, 503, 200);
    await strictRequest(() => supertest(url).put('/'));
    expect(seen).toEqual(['-', 't', 't']);
    expect(summary()).toContain('2 excused by a stall');
  });

  it('is not repeated after a 500, a wrong result or a bug, even while the machine stalls', async () => {
    stalls = [ENDLESS];
    const { url, seen } = await serve(500, 200);
    await expect(strictRequest(() => supertest(url).get('/'))).rejects.toThrow('expected 200, got 500');
    expect(seen).toHaveLength(1);
    await expect(strictCall(async () => expect(1).toBe(2))).rejects.toThrow('a 500 is never excused');
  });

  it('fails on an outage that outlasts the stall', async () => {
    stalls = [ENDLESS];
    const { url, seen } = await serve(503, 503, 200);
    const send = () => {
      if (seen.length === 1) stalls = [];
      return fetch(url);
    };
    await expect(strictly(send)).rejects.toThrow('no stall');
    expect(summary()).toContain('1 excused by a stall');
  });
});
