import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { s3Error, S3Server, type Fault } from '../../testing/s3-server.js';
import type { RetryPolicy } from './bucket-connection.js';
import { SdkBucket } from './sdk-bucket.js';

const KIB = 1024;
const RETRIES = { firstDelayMs: 1, maxDelayMs: 5, giveUpAfterMs: 60_000, giveUpEarlyMs: 60_000, silenceMs: 5_000 };
const content = Buffer.from(Uint8Array.from({ length: 100 * KIB + 7 }, (_, i) => (i * 31) ^ (i >> 8)));

let server: S3Server;
let bucket: SdkBucket;
let warnings: string[];
let scratch: string;
let file: string;
beforeEach(async () => {
  server = await S3Server.start();
  for (const [name, value] of Object.entries(server.environment)) vi.stubEnv(name, value);
  warnings = [];
  bucket = await open();
  scratch = mkdtempSync(path.join(tmpdir(), 's3-transfer-'));
  file = path.join(scratch, 'file');
  writeFileSync(file, content);
});
afterEach(async () => {
  vi.unstubAllEnvs();
  await server.stop();
  rmSync(scratch, { recursive: true });
});

const open = (policy: Partial<RetryPolicy> = {}, name: string = 'films'): Promise<SdkBucket> =>
  SdkBucket.open(name, (line) => warnings.push(line), { ...RETRIES, ...policy });

/** Makes each request fail with the given faults, in order, before it succeeds. */
function failFirst(...faults: Fault[]): void {
  const seen = new Map<string, number>();
  server.faultFor = (request) => {
    const count = seen.get(request) ?? 0;
    seen.set(request, count + 1);
    return faults[count] ?? null;
  };
}

describe('a file in a bucket', () => {
  it('goes there and back in parts, though requests are throttled, break off, or lose their responses', async () => {
    failFirst('throttle', 'lose', 'break');
    await bucket.upload('a b/&c', file, {}, 16 * KIB);
    expect(server.objects.get('a b/&c')?.bytes.equals(content)).toBe(true);
    failFirst('throttle', 'lose', 'break');
    await bucket.download('a b/&c', content.length, path.join(scratch, 'back'), 16 * KIB);
    expect(readFileSync(path.join(scratch, 'back')).equals(content)).toBe(true);
  });

  it('is whole or not there, and unfinished uploads are removed', async () => {
    server.faultFor = (request) =>
      request === 'PUT key?part' && server.uploads.values().next().value!.parts.size > 2 ? 'refuse' : null;
    await expect(bucket.upload('key', file, {}, 16 * KIB)).rejects.toThrow('AccessDenied');
    expect([server.objects.size, server.uploads.size]).toEqual([0, 0]);

    // Reject the abort too, so that the upload is left behind as if the process had been killed.
    server.faultFor = (request) => (/^(PUT|DELETE) key/.test(request) ? 'refuse' : null);
    await expect(bucket.upload('key', file, {}, 16 * KIB)).rejects.toThrow('AccessDenied');
    expect(server.uploads.size).toBe(1);
    server.faultFor = () => null;
    await bucket.upload('key', file, {}, 16 * KIB);
    expect([server.objects.get('key')?.bytes.length, server.uploads.size]).toEqual([content.length, 0]);
  });

  it('is stored by the first of two overlapping uploads to finish', async () => {
    let second: Promise<unknown> | undefined;
    server.faultFor = (request) => {
      if (request === 'PUT key?part') second ??= bucket.upload('key', file, {}, KIB).catch(() => {});
      return null;
    };
    await bucket.upload('key', file, {}, 16 * KIB);
    await second;
    expect([server.objects.get('key')?.bytes.length, server.uploads.size]).toEqual([content.length, 0]);
  });

  it('is listed with its size, page after page', async () => {
    const keys = Array.from({ length: 8 }, (_, i) => `list/&${i}`);
    for (const key of keys) await bucket.put(key, Buffer.from(key));
    expect([...(await bucket.list('list/'))]).toEqual(keys.map((key) => [key, key.length]));
    expect(await bucket.get('missing')).toBeNull();
  });

  it('is fetched again if its download stalls halfway', async () => {
    await bucket.upload('key', file);
    failFirst('trail-off');
    expect((await (await open({ silenceMs: 300 })).get('key'))?.equals(content)).toBe(true);
  });
});

describe('a request to a bucket', () => {
  it('fails after a while with the last cause', async () => {
    server.faultFor = () => 'throttle';
    await expect((await open({ giveUpAfterMs: 20 })).get('x')).rejects.toThrow('SlowDown: SlowDown of a test');
  });

  it('reports repeated retries once', async () => {
    failFirst('throttle', 'throttle', 'throttle', 'throttle');
    expect(await bucket.get('x')).toBeNull();
    expect(warnings).toEqual(['GET x: SlowDown: SlowDown of a test; retrying']);
  });

  it('fails after three stalls', async () => {
    server.faultFor = () => 'stall';
    await expect((await open({ silenceMs: 100 })).put('x', content)).rejects.toThrow(/silent for 0.1 s \(PUT x, at 127.0.0.1/);
  });

  it('fails early on a conflict that lasts, and names it', async () => {
    server.faultFor = () => s3Error(409, 'ConditionalRequestConflict');
    await expect((await open({ giveUpEarlyMs: 20 })).create('x', content)).rejects.toThrow('ConditionalRequestConflict');
  });

  it('fails early if the server has never responded, as at a wrong address', async () => {
    await server.stop();
    await expect((await open({ giveUpEarlyMs: 20 })).list('')).rejects.toThrow('ECONNREFUSED');
  });

  it('does not take a missing bucket for a missing object', async () => {
    await expect((await open({}, 'other')).get('x')).rejects.toThrow('NoSuchBucket');
  });

  it('does not take a truncated list for a whole one', async () => {
    server.faultFor = () => ({ status: 200, body: '<R><IsTruncated>true</IsTruncated></R>' });
    await expect(bucket.list('')).rejects.toThrow('ListObjectsV2');
  });
});
