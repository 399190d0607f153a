import { gunzipSync, zstdDecompressSync } from 'node:zlib';
import { of } from 'rxjs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { defineEndpoint } from '../../../../apps/gateway/src/endpoint-api/endpoint.js';
import { testGateway, type TestGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';
import { COMPRESSED_FROM_BYTES } from './compression.js';

const LONG = { items: Array.from({ length: 500 }, (_, at) => ({ filmId: `film-${at}`, title: 'Télé' })) };

const endpoint = { method: 'GET', tag: 'test', summary: 'For a test', inputs: {}, output: z.any(), deadlineMs: 300 } as const;
const endpoints = [
  defineEndpoint({ ...endpoint, path: 'v1/long', respond: () => of(LONG) }),
  defineEndpoint({ ...endpoint, path: 'v1/short', respond: () => of({ items: [] }) }),
];

let gateway: TestGateway;
beforeAll(async () => void (gateway = await testGateway({ endpoints, environment: { TRIPTYCH_CORS: 'https://tv.example' } })));
afterAll(() => gateway.close());

async function ask(url: string, encodings: string, method: 'GET' | 'HEAD' = 'GET') {
  const { headers, rawPayload } = await gateway.app.inject({ method, url, headers: { 'accept-encoding': encodings } });
  return { encoding: headers['content-encoding'], vary: headers['vary'], length: headers['content-length'], bytes: rawPayload };
}

describe('a long answer', () => {
  it('is compressed as the client can read it', async () => {
    const cases: [string, string | undefined, (bytes: Buffer) => Buffer][] = [
      ['gzip, deflate, br, zstd', 'zstd', zstdDecompressSync],
      ['gzip, deflate', 'gzip', gunzipSync],
      ['GZIP;q=0.5, identity', 'gzip', gunzipSync],
      ['zstd;q=0, gzip ; q=0.000', undefined, (bytes) => bytes],
      ['', undefined, (bytes) => bytes],
    ];
    for (const [accepted, expected, read] of cases) {
      const { encoding, vary, length, bytes } = await ask('/v1/long', accepted);
      expect([accepted, encoding, vary]).toEqual([accepted, expected, 'Origin, Accept-Encoding']);
      expect(JSON.parse(String(read(bytes)))).toEqual(LONG);
      expect(length).toBe(String(bytes.length));
      if (expected !== undefined) expect(bytes.length).toBeLessThan(JSON.stringify(LONG).length / 4);
    }
  });

  it('has the same headers for HEAD', async () => {
    const [get, head] = [await ask('/v1/long', 'gzip'), await ask('/v1/long', 'gzip', 'HEAD')];
    expect({ ...head, bytes: null }).toEqual({ ...get, bytes: null });
  });
});

it('a short answer is sent as it is', async () => {
  expect(JSON.stringify({ items: [] }).length).toBeLessThan(COMPRESSED_FROM_BYTES);
  expect(await ask('/v1/short', 'gzip')).toMatchObject({ encoding: undefined, vary: 'Origin' });
});
