/** Tests that backups cope with the differences between S3 servers, and with proxies in front of them. */
import dns from 'node:dns';
import fs from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { BackupStorage } from './backup-storage.js';
import { RETRY_POLICY } from './s3/bucket-connection.js';
import { storageAt } from './storage-at.js';
import { s3Error, S3Server, type CannedResponse, type Fault } from '../testing/s3-server.js';

const bytes = Buffer.from('content');
const MULTIPART_BYTES = 8 * 1024 * 1024 + 1;

let server: S3Server;
let storage: BackupStorage;
let warnings: string;
beforeEach(async () => {
  server = await S3Server.start();
  for (const [name, value] of Object.entries(server.environment)) vi.stubEnv(name, value);
  warnings = '';
  vi.spyOn(process.stderr, 'write').mockImplementation((line) => Boolean((warnings += String(line))));
  storage = await storageAt('s3://films/b');
});
afterEach(async () => {
  storage.close();
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
  await server.stop();
});

async function reopenWith(variables: Record<string, string>): Promise<void> {
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
  storage.close();
  storage = await storageAt('s3://films/b');
}

function failOnce(method: string, fault: Fault): void {
  const faults = [fault];
  server.faultFor = (request) => (request.startsWith(method) ? (faults.pop() ?? null) : null);
}

async function publishLargeFile(): Promise<void> {
  const directory = storage.directoryOf('a1-000001');
  fs.mkdirSync(directory);
  fs.writeFileSync(path.join(directory, 'log-1'), Buffer.alloc(MULTIPART_BYTES, 7));
  await storage.publish('a1-000001', 'source');
}

const stored = (name: string): Buffer | undefined => server.objects.get(`b/${name}`)?.bytes;

it('a location names a bucket and a prefix', async () => {
  for (const location of ['s3://films//a/b/', 's3://films']) {
    const other = await storageAt(location);
    await other.write('file', bytes).finally(() => other.close());
  }
  expect([...server.objects.keys()]).toEqual(['a/b/file', 'file']);
});

it.each(['s3://', 's3:///films', 's3://UPPER/x', 's3://films/../x', 's3://host:9000/films'])(
  '%s is rejected',
  async (location) => {
    await expect(storageAt(location)).rejects.toThrow('expected s3://BUCKET/PREFIX');
  },
);

describe('a backup in a bucket', { timeout: 20_000 }, () => {
  it('retries a stalled upload within seconds, and says so', async () => {
    expect(RETRY_POLICY.silenceMs).toBeLessThanOrEqual(5_000);
    vi.spyOn(RETRY_POLICY, 'silenceMs', 'get').mockReturnValue(500);
    failOnce('PUT', 'stall');
    await storage.write('file', bytes);
    expect(stored('file')).toEqual(bytes);
    expect(warnings).toMatch(/s3:\/\/films: PUT b\/file: the server was silent for 0.5 s; retrying/);
  });

  it('sends the checksum that Object Lock requires, with objects and with parts', async () => {
    const unchecked = s3Error(400, 'InvalidRequest', 'Object Lock needs Content-MD5');
    server.faultFor = (request, headers) => (request.startsWith('PUT') && !headers['content-md5'] ? unchecked : null);
    await storage.write('file', bytes);
    await publishLargeFile();
    expect([stored('file'), stored('a1-000001/log-1')?.length]).toEqual([bytes, MULTIPART_BYTES]);
  });

  it('works without conditional writes, warns once, and still does not overwrite what another run wrote', async () => {
    let conditionalCount = 0;
    server.faultFor = (_, headers) => (headers['if-none-match'] && ++conditionalCount ? s3Error(501, 'NotImplemented') : null);
    await storage.write('one', bytes, { isNew: true });
    await storage.write('two', bytes, { isNew: true });
    await expect(storage.write('one', Buffer.from('other'), { isNew: true })).rejects.toThrow('another backup');
    expect([stored('one'), stored('two'), conditionalCount]).toEqual([bytes, bytes, 1]);
    expect(warnings.match(/If-None-Match/g)).toHaveLength(1);
  });

  it('detects a server that ignores If-None-Match, warns once, and does not overwrite what another run wrote', async () => {
    server.ignoresConditions = true;
    for (const name of ['first', 'later']) server.objects.set(`b/${name}`, { bytes, metadata: {} });
    await expect(storage.write('first', Buffer.from('other'), { isNew: true })).rejects.toThrow('another backup');
    await storage.write('one', bytes, { isNew: true });
    await storage.write('two', bytes, { isNew: true });
    await expect(storage.write('later', Buffer.from('other'), { isNew: true })).rejects.toThrow('another backup');
    expect(['first', 'one', 'two', 'later'].map(stored)).toEqual([bytes, bytes, bytes, bytes]);
    expect(warnings.match(/If-None-Match/g)).toHaveLength(1);
  });

  it('probes a server that supports If-None-Match only once, and does not warn', async () => {
    await storage.write('one', bytes, { isNew: true });
    server.requests.length = 0;
    await storage.write('two', bytes, { isNew: true });
    expect([server.requests, warnings]).toEqual([['PUT b/two'], '']);
  });

  it('does not retry what the server has not implemented', async () => {
    server.faultFor = () => s3Error(501, 'NotImplemented');
    await expect(storage.list('')).rejects.toThrow('NotImplemented');
    expect(server.requests).toHaveLength(1);
  });

  it('uploads in parts although it may not list unfinished uploads', async () => {
    server.faultFor = (request) => (request === 'GET ?uploads' ? 'refuse' : null);
    await publishLargeFile();
    expect(stored('a1-000001/log-1')).toHaveLength(MULTIPART_BYTES);
  });

  it('retries a conditional write that met a conflict', async () => {
    failOnce('PUT', s3Error(409, 'ConditionalRequestConflict'));
    await storage.write('file', bytes, { isNew: true });
    expect(stored('file')).toEqual(bytes);
  });

  it('takes 404 for a successful removal, unless the bucket is missing', async () => {
    server.faultFor = () => s3Error(404, 'NoSuchKey');
    await storage.remove(['gone']);
    server.faultFor = () => s3Error(404, 'NoSuchBucket');
    await expect(storage.remove(['gone'])).rejects.toThrow('NoSuchBucket');
  });

  it('ignores folder markers and the files of operating systems', async () => {
    const keys = ['', 'a1-000001/', 'a1-000001_$folder$', 'a1-000001/.DS_Store', 'a1-000001/@eaDir/log-1', '._a1-000001'];
    for (const key of [...keys, 'a1-000001/log-1']) server.objects.set(`b/${key}`, { bytes, metadata: {} });
    for (const prefix of ['', 'a1-000001/']) expect([...(await storage.list(prefix)).keys()]).toEqual(['a1-000001/log-1']);
  });

  describe('behind something that is not S3', () => {
    const body = '<!DOCTYPE html>\n<html><head><title>Sign in</title></head><body></body></html>';

    it.each<[string, CannedResponse]>([
      ['200', { status: 200, body, headers: { 'content-type': 'text/html', etag: '"page"' } }],
      ['200 without a content type', { status: 200, body }],
      ['404', { status: 404, body, headers: { 'content-type': 'text/html' } }],
    ])('fails on a web page with %s', async (_, page) => {
      server.faultFor = () => page;
      const calls = [storage.list(''), storage.read('file'), storage.write('file', bytes), storage.remove(['file'])];
      const failure = { reason: { message: expect.stringMatching(/an HTML page \("Sign in"\).*AWS_ENDPOINT_URL/) as unknown } };
      expect(await Promise.allSettled(calls)).toMatchObject(calls.map(() => failure));
    });

    it.each(['', 'OK', '{"status":"ok"}', '<ok/>'])('does not take 200 with %j for success', async (text) => {
      server.faultFor = () => ({ status: 200, body: text });
      await expect(storage.list('')).rejects.toThrow('not an S3 response');
      await expect(storage.write('file', bytes)).rejects.toThrow('not an S3 response');
    });
  });

  describe('in another region', () => {
    it.each<[string, CannedResponse]>([
      ['a redirect', { ...s3Error(301, 'PermanentRedirect'), headers: { 'x-amz-bucket-region': 'eu-test-2' } }],
      ['a rejected signature', s3Error(400, 'AuthorizationHeaderMalformed', 'wrong region', '<Region>eu-test-2</Region>')],
    ])('follows %s, and names the region', async (_, elsewhere) => {
      server.faultFor = (_request, { authorization }) => (authorization?.includes('/eu-test-2/') ? null : elsewhere);
      await Promise.all([storage.write('one', bytes), storage.write('two', bytes)]);
      expect([stored('one'), stored('two')]).toEqual([bytes, bytes]);
      expect(warnings.match(/set AWS_REGION=eu-test-2/g)).toHaveLength(1);

      server.faultFor = () => elsewhere;
      await expect(storage.list('')).rejects.toThrow('the bucket is in region eu-test-2');
    });
  });

  describe('on a server that needs virtual-host addresses', () => {
    const rejectPaths = (response: CannedResponse): void => {
      server.faultFor = (_, { host }) => (host?.startsWith('films.') ? null : response);
    };
    beforeEach(async () => {
      const lookup = (_: string, __: unknown, done: (error: null, found: dns.LookupAddress[]) => void): void =>
        done(null, [{ address: '127.0.0.1', family: 4 }]);
      vi.spyOn(dns, 'lookup').mockImplementation(lookup as unknown as typeof dns.lookup);
      await reopenWith({ AWS_ENDPOINT_URL: server.environment['AWS_ENDPOINT_URL']!.replace('127.0.0.1', 's3.localhost') });
    });

    it.each(['SecondLevelDomainForbidden', 'PathStyleDomainForbidden'])('switches to them after %s', async (code) => {
      rejectPaths(s3Error(403, code));
      await storage.write('file', bytes);
      expect(await storage.read('file')).toEqual(bytes);
      expect(server.requests).toHaveLength(3);
    });

    it('names the setting if the server gives no reason', async () => {
      rejectPaths(s3Error(403, 'AccessDenied'));
      await expect(storage.list('')).rejects.toThrow(/AccessDenied.*TRIPTYCH_S3_ADDRESSING=virtual/);
      await reopenWith({ TRIPTYCH_S3_ADDRESSING: 'virtual' });
      await storage.write('file', bytes);
      expect(stored('file')).toEqual(bytes);
    });

    it('says that an IP address cannot have them', async () => {
      await reopenWith(server.environment);
      rejectPaths(s3Error(403, 'SecondLevelDomainForbidden'));
      await expect(storage.list('')).rejects.toThrow('need a host name in AWS_ENDPOINT_URL');
    });
  });
});
