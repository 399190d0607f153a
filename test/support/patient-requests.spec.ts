import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import supertest from 'supertest';
import { expect, it, onTestFinished } from 'vitest';
import { patientFetch, patientRequest } from './patient-requests.js';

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
});

it('a batch is repeated with its retry token in the body, and any other failure is not repeated', async () => {
  const { url, seen } = await serve(504, 500);
  await expect(patientRequest(() => supertest(url).post('/').send({ clear: true }))).rejects.toThrow('expected 200, got 500');
  expect(seen).toEqual(['- {"clear":true}', '- {"clear":true,"retryToken":"t"}']);
});
